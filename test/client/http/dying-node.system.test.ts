import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { connect, createGenesis, initHome, validatorEntry } from '../../../src/index.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { seedOf } from '../../node/test-validator.ts';

interface Member {
  readonly address: string;
  readonly api: string;
  /** `kill -9`. */
  kill(): Promise<void>;
}

test('a client whose node is killed while it waits gets its answer from another node, and one decision exists', async () => {
  const numbers = [0, 1, 2, 3];
  const validators = numbers.map((i) => validatorEntry(seedOf(i), { name: `validator-${i}` }));
  const genesis = createGenesis({ consensus: 3, chainName: 'orders', validators });
  const homes = numbers.map(() => temporaryDirectory());
  for (const [i, home] of homes.entries()) await initHome(home, { genesis, seed: seedOf(i) });

  /** Starts validator `index` in a process of its own. */
  async function start(index: number, peers: readonly Member[], port = 0): Promise<Member> {
    const options = { home: homes[index], seed: toHex(seedOf(index)), api: port, openApi: true };
    const script = fileURLToPath(new URL('member.ts', import.meta.url));
    const child = fork(script, [JSON.stringify({ ...options, peers: peers.map(({ address }) => address) })]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const [started] = (await once(child, 'message')) as [Omit<Member, 'kill'>];
    const kill = async (): Promise<void> => {
      child.kill('SIGKILL');
      await once(child, 'exit');
    };
    return { ...started, kill };
  }

  const victim = await start(0, []);
  const survivor = await start(1, [victim]);
  // A validator signs only after it has heard from a quorum.
  const third = await start(2, [victim, survivor]);
  await expect.poll(async () => (await fetch(`${victim.api}/readyz`)).ok, { timeout: 30_000 }).toBe(true);
  // Two of four cannot decide: the client waits as long as we want.
  await third.kill();
  const network = await connect([victim.api, survivor.api], { genesis, failover: true });
  const decided: string[] = [];
  const listening = (async () => {
    for await (const event of (await connect(survivor.api)).watch(['prism'])) {
      if (event.type === 'prism') decided.push(...event.decisions.map(({ id }) => id));
    }
  })().catch(() => undefined);
  const waiting = network.propose({ kind: 'order', data: { amount: 50 } }, { timeout: 60_000 });
  const metrics = async () => (await fetch(`${victim.api}/metrics`)).text();
  await expect.poll(metrics, { timeout: 30_000 }).toMatch(/^pq_blocks_emitted_total 1$/m);
  await victim.kill();

  const others = await Promise.all([start(2, [survivor]), start(3, [survivor])]);
  const outcome = await waiting;
  expect(outcome).toMatchObject({ state: 'FINAL', accepted: true, verified: true });

  // The dead node still has the record in its log, and proposes it again.
  const back = await start(0, [survivor, ...others]);
  const known = await (await connect(back.api)).get(outcome.id, { timeout: 30_000 });
  expect(known).toMatchObject({ state: 'FINAL', accepted: true, commit: outcome.commit });
  const next = await network.propose({ kind: 'order', data: { amount: 51 } });
  await expect.poll(() => decided).toContain(next.id);
  expect(decided).toEqual([outcome.id, next.id]);
  await survivor.kill();
  await listening;
});
