/** A process that restarts the validator of an old home, and calls its service. It prints its figures as JSON. */
import { randomInt } from 'node:crypto';
import { toHex } from '../../src/common/bytes.ts';
import { isPqError } from '../../src/common/errors.ts';
import { cursorText } from '../../src/protocol/cursor.ts';
import { commitOf, HASH, hashOf, KIND, NAMED_EVERY, PER_SEGMENT } from './filled.ts';
import { decideOne, decideUntilSnapshot, startHome } from './old-home.ts';

export interface ReadingFigures {
  /** From the start of the process until a new record is final. */
  readonly restartMs: number;
  /** Microseconds for one call. */
  readonly calls: Readonly<Record<string, number>>;
  /** The most memory of the whole run, in which the validator also writes a snapshot. */
  readonly rssBytes: number;
}

const PAGE = 100;
const [home = '', ...numbers] = process.argv.slice(2);
const [count = 0, repetitions = 0] = numbers.map(Number);
const node = await startHome(home);
await decideOne(node);
const restartMs = performance.now();
const { service } = node;

/** `call` gets the number of a random decision, and says whether its answer is right. The first half of the calls warms the code up. */
async function microseconds(times: number, call: (number: number) => Promise<boolean> | boolean): Promise<number> {
  let beginMs = 0;
  for (let i = -times; i < times; i++) {
    if (i === 0) beginMs = performance.now();
    if (!(await call(randomInt(count - 2 * PAGE)))) throw new Error('A call gave a wrong answer.');
  }
  return (1000 * (performance.now() - beginMs)) / times;
}

const idOf = (number: number, kind: number = HASH.id): string => toHex(hashOf(kind, number));
const isUnknown = (outcome: Promise<unknown>): Promise<boolean> =>
  outcome.then(
    () => false,
    (error: unknown) => isPqError(error, 'PROPOSAL_UNKNOWN'),
  );
const calls = {
  '`Get` by id': await microseconds(repetitions, async (number) => (await service.records.get(idOf(number))).accepted),
  '`Get` with a proof': await microseconds(repetitions / 10, async (number) => {
    return (await service.records.get(idOf(number), { proof: true })).proof !== undefined;
  }),
  '`Get` by key': await microseconds(repetitions, async (number) => {
    const named = number - (number % NAMED_EVERY);
    return (await service.records.get({ kind: KIND, key: `${named}` })).id === idOf(named);
  }),
  '`Get` by an unknown id': await microseconds(repetitions, (n) =>
    isUnknown(service.records.get(idOf(n, HASH.unknown))),
  ),
  '`Get` by an unknown key': await microseconds(repetitions, (n) =>
    isUnknown(service.records.get({ kind: KIND, key: `-${n}` })),
  ),
  'a page of 100 of `List`': await microseconds(repetitions / 10, (number) => {
    const after = cursorText({ commit: commitOf(number, PER_SEGMENT[50]), position: 0 });
    return service.finder.page({ after }, PAGE, '').outcomes.length === PAGE;
  }),
};
await decideUntilSnapshot(node, home);
await node.stop();
const figures: ReadingFigures = { restartMs, calls, rssBytes: 1024 * process.resourceUsage().maxRSS };
console.log(JSON.stringify(figures));
