import { cpSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { homePaths } from '../../src/disk/home-layout.ts';
import { certified, makeNetwork, submit } from './network.ts';
import { temporaryDirectory } from './temporary.ts';
import { proposalOf } from './test-validator.ts';

const POLL = { timeout: 30_000 };

test('a validator with an old copy of its data stops before it signs, and only follows from then on', async () => {
  const network = await makeNetwork(4);
  const [first, , , last] = await network.startAll(0, 1, 2, 3);
  await certified(last!, await submit(last!, [proposalOf(1)]));
  await last!.stop();
  const [{ data }, copy] = [homePaths(network.homes[3]!), temporaryDirectory()];
  cpSync(data, copy, { recursive: true });
  const second = await network.start(3);
  await certified(second, await submit(second, [proposalOf(2)]));
  await second.stop();
  rmSync(data, { recursive: true });
  cpSync(copy, data, { recursive: true });

  const restored = await network.start(3);
  void restored.service.proposals.submit([proposalOf(3)]).catch(() => undefined);
  expect(await restored.exited).toBe(1);
  expect(restored.service.stats().blocksEmitted).toBe(0);

  network.logs[3]!.length = 0;
  const follower = await network.start(3);
  expect(network.logs[3]!.filter(({ level }) => level === 'error')).toMatchObject([{ code: 'OWN_BLOCK_UNKNOWN' }]);
  expect(follower.service.status()).toMatchObject({ signing: false, problem: 'NODE_NOT_SIGNING' });
  const ids = await submit(first!, [proposalOf(4)]);
  await expect.poll(() => follower.service.proposals.answer(ids[0]!).state, POLL).toBe('certified');
  expect(first!.service.evidence.all()).toEqual([]);
});

test('a validator that starts with a wrong clock in an idle network blames its clock, not the caller', async () => {
  const network = await makeNetwork(4);
  await network.startAll(0, 1, 2);
  const node = await network.start(3, -90_000);
  await expect.poll(() => String(node.service.status().problem), POLL).not.toMatch(/NO_QUORUM|STARTING/);
  await expect(submit(node, [proposalOf(1)])).rejects.toThrow('CLOCK_SKEW');
  expect(node.service.status().problem).toBe('CLOCK_SKEW');
});
