import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import type { SharedModelSpec } from '../../src/app/learning/model-spec.ts';
import { toHex } from '../../src/common/bytes.ts';
import { initHome } from '../../src/home/home.ts';
import { withConsensus } from '../../src/home/new-genesis.ts';
import { bytesOf } from '../../src/protocol/proofs/model-state.ts';
import { devnetGenesis, devnetSeed, ORIGINS } from '../../src/validator/devnet.ts';
import { temporaryDirectory } from '../node/temporary.ts';

interface Head {
  readonly model: string;
  readonly hash: string;
  readonly round: number;
  readonly contributors: readonly number[];
}

/** What the network decided on the first learned state that could come into force. */
interface Adoption {
  readonly model: string;
  /** The decision on a proposal to adopt it; null if it came into force before that. */
  readonly decision: string | null;
  readonly learned: string;
  readonly inForce: string;
}

/** Learns which web addresses are bad, from right labels. */
const SITES: SharedModelSpec = {
  ...ORIGINS,
  kind: 'transaction',
  features: { type: 'ngrams', field: 'origin', size: 256, lengths: [2, 4] },
  intervalMs: 50,
};
/** Rejects great amounts from the beginning. The members learn wrong labels, so it becomes worse. */
const LOANS: SharedModelSpec = {
  name: 'loans',
  kind: 'loan',
  features: { type: 'bins', fields: [{ name: 'amount', edges: [0, 100] }] },
  intervalMs: 50,
  ratePerMille: 4000,
  rejectPercent: 50,
  weights: toHex(bytesOf(Float32Array.of(4, 0))),
};
const MODELS = [SITES, LOANS];

test('three processes adopt one good model and refuse a bad one, while a fourth sends each of them other gradients', async () => {
  const genesis = withConsensus(devnetGenesis(4, MODELS), 3);
  const children: ChildProcess[] = [];
  const addresses: string[] = [];
  const heads: Head[][] = [[], [], [], []];
  const adoptions: Adoption[][] = [[], [], [], []];
  for (const index of [0, 1, 2, 3]) {
    const home = temporaryDirectory();
    await initHome(home, { genesis, seed: devnetSeed(index) });
    const options = { index, home, peers: addresses, models: MODELS, lies: index === 3 };
    const child = fork(fileURLToPath(new URL('pupil.ts', import.meta.url)), [JSON.stringify(options)]);
    onTestFinished(() => void child.kill('SIGKILL'));
    children.push(child);
    const [{ address }] = (await once(child, 'message')) as [{ readonly address: string }];
    addresses.push(address);
    child.on('message', (said: Head | Adoption) => {
      if ('inForce' in said) adoptions[index]!.push(said);
      else heads[index]!.push(said);
    });
  }
  for (const child of children) child.send('learn');
  const honest = [0, 1, 2];
  const decided = () => honest.map((index) => adoptions[index]!.length);
  await expect.poll(decided, { timeout: 240_000, interval: 100 }).toEqual([2, 2, 2]);

  const hashes = new Map<string, string>();
  for (const { model, round, hash } of heads.flat()) {
    const key = `${model} ${round}`;
    expect([key, hash]).toEqual([key, hashes.get(key) ?? hash]);
    hashes.set(key, hash);
  }
  // Some lies are gradients in form. They count, and the rule of aggregation copes with them.
  for (const index of honest) {
    const lies = () => heads[index]!.filter(({ contributors }) => contributors.includes(3)).length;
    await expect.poll(lies, { timeout: 30_000 }).toBeGreaterThan(5);
    const [origins, loans] = MODELS.map(({ name }) => adoptions[index]!.find(({ model }) => model === name)!);
    const learned = hashes.get('origins 100');
    expect(origins).toMatchObject({ learned, inForce: learned });
    expect(loans).toMatchObject({
      decision: 'REJECTED',
      learned: hashes.get('loans 100'),
      inForce: hashes.get('loans 0'),
    });
  }
});
