import { expect, test } from 'vitest';
import { Followed, type Part } from '../../src/client/followed.ts';
import { type Certified, RefusedError } from '../../src/client/followed-proposal.ts';
import { concatBytes } from '../../src/common/bytes.ts';
import { PqError } from '../../src/common/errors.ts';
import { decisionLeaf } from '../../src/protocol/blocks/commit.ts';
import { seeded } from '../support/random.ts';

/** Few different proposals, so that many are submitted again. The number of a proposal tells its id, its commit, and its end. */
const DIFFERENT = 40;
const COMMITS = 9;
const isRefused = (n: number) => n % 7 === 0;
const isDecided = (n: number) => n % 11 !== 0;
const commitOf = (n: number) => 1 + (n % COMMITS);
const idOf = (n: number) => new Uint8Array(32).fill(n + 1);
const leafOf = (n: number) =>
  decisionLeaf({ id: idOf(n), decision: 'APPROVED', reason: 'QUORUM', confidence: 100 * n }, 0);

function expectedEnd(n: number): string {
  if (isRefused(n)) return 'refused RATE_LIMITED';
  return isDecided(n) ? `${100 * n} in ${commitOf(n)}, id ${n + 1}` : 'lost CLIENT_CLOSED';
}

function endText(end: Certified | PqError): string {
  if (end instanceof PqError) return `${end instanceof RefusedError ? 'refused' : 'lost'} ${end.code}`;
  expect(end.decision.id).toEqual(end.id);
  return `${end.decision.confidence} in ${end.index}, id ${end.id[31]}`;
}

function answer(followed: Followed, parts: readonly Part[]): void {
  const numbers = parts.flatMap(({ proposals }) => proposals.map((proposal) => proposal[0]!));
  const refused = [...numbers.entries()].filter(([, n]) => isRefused(n));
  const refusals = new Map(refused.map(([i]) => [i, { code: 'RATE_LIMITED', message: '' }]));
  followed.acknowledge(parts, { ids: concatBytes(...numbers.map(idOf)), refusals });
}

test('each submitted proposal ends once and as it should, whatever is submitted, decided or certified again', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = seeded(seed);
    const followed = new Followed();
    const ends: [end: string, expected: string][] = [];
    const sent: Part[] = [];
    let submitted = 0;
    const tell = (numbers: readonly number[]) => {
      for (const n of numbers) if (isDecided(n)) followed.decided(commitOf(n), leafOf(n));
    };
    for (let step = 0; step < 40; step++) {
      const numbers = Array.from({ length: random.below(12) }, () => random.below(DIFFERENT));
      const action = random.below(4);
      if (action === 0) {
        submitted += numbers.length;
        const onEnd = (place: number, end: Certified | PqError) => {
          ends.push([endText(end), expectedEnd(numbers[place]!)]);
        };
        const proposals = numbers.map((n) => Uint8Array.of(n));
        sent.push(...followed.add(proposals, { onEnd }));
      } else if (action === 1) answer(followed, sent.splice(0, 1 + random.below(2)));
      else if (action === 2) tell(numbers);
      else followed.certified(random.below(COMMITS));
    }
    answer(followed, sent);
    expect(followed.pending).toBe(submitted - ends.length);
    // The node tells each decision after the answer to the submit.
    tell([...Array(DIFFERENT).keys()]);
    followed.certified(COMMITS);
    followed.rejectAll(new PqError('CLIENT_CLOSED', ''));
    expect([ends.length, followed.pending]).toEqual([submitted, 0]);
    for (const [end, expected] of ends) expect(end).toBe(expected);
  }
});

test('a decision that a node repeats is reported to the program once', () => {
  const followed = new Followed();
  const decided: number[] = [];
  const ends: number[] = [];
  const watcher = { onDecided: (place: number) => decided.push(place), onEnd: (place: number) => ends.push(place) };
  answer(followed, followed.add([Uint8Array.of(1)], watcher));
  for (let i = 0; i < 3; i++) followed.decided(commitOf(1) + i, leafOf(1));
  followed.certified(COMMITS);
  expect([decided, ends]).toEqual([[0], [0]]);
});
