import { expect, onTestFinished, test } from 'vitest';
import type { NodeEvent } from '../../src/client/events.ts';
import type { Execution } from '../../src/consensus/io.ts';
import { identityFromSeed } from '../../src/crypto/identity.ts';
import type { LogLine } from '../../src/node/log.ts';
import { certified, makeNetwork, submit } from './network.ts';
import { proposalOf, seedOf, startTestValidator } from './test-validator.ts';

const codesOf = (lines: readonly LogLine[], level: LogLine['level']): string[] =>
  lines.filter((line) => line.level === level).map(({ code }) => code);

test('a validator that executed another state than the quorum reports it once and ends with exit code 1', async () => {
  const network = await makeNetwork(4);
  const nodes = await network.startAll(0, 1, 2, 3);
  const odd = nodes[3]!;
  const alarms: NodeEvent[] = [];
  odd.service.events.subscribe(['alarm'], (event) => alarms.push(event));
  Object.assign(network.applications[3]!, {
    execute: ({ decisions }: Execution) => ({
      stateRoot: new Uint8Array(32).fill(9),
      receipts: new Uint32Array(decisions.length),
    }),
  });
  await certified(nodes[0]!, await submit(nodes[0]!, [proposalOf(1)]));
  expect(await odd.exited).toBe(1);
  expect(codesOf(network.logs[3]!, 'error')).toEqual(['DIVERGENT_QUORUM']);
  expect(alarms).toMatchObject([{ fatal: true, code: 'DIVERGENT_QUORUM' }]);
  expect(odd.status()).toMatchObject({ ready: false, signing: false });
  // The others are a quorum without it.
  const decided = await certified(nodes[1]!, await submit(nodes[1]!, [proposalOf(2)]));
  expect(decided[0]!.decision).toBe('APPROVED');
});

test('a validator whose signer fails is not ready, and retries the same block', async () => {
  const { genesis, homes } = await makeNetwork(1);
  const identity = identityFromSeed(seedOf(0));
  const { publicKey } = identity.signing;
  let isGone = false;
  const asked = new Set<string>();
  const sign: typeof identity.signing.sign = async (...args) => {
    if (isGone) asked.add(String(args[0]));
    if (isGone) throw new Error('the device is gone');
    return identity.signing.sign(...args);
  };
  const lines: LogLine[] = [];
  const log = (line: LogLine) => void lines.push(line);
  const home = homes[0]!;
  const signing = { publicKey, sign };
  const node = await startTestValidator({
    index: 0,
    genesis,
    home,
    peers: [],
    identity: { ...identity, signing },
    log,
  });
  onTestFinished(() => node.stop());
  isGone = true;
  const ids = await submit(node, [proposalOf(1)]);
  await expect.poll(() => node.stats().signer!.failures, { timeout: 20_000 }).toBeGreaterThan(1);
  expect(node.status()).toMatchObject({ ready: false, problem: 'SIGNER_UNREACHABLE' });
  isGone = false;
  expect(await certified(node, ids)).toMatchObject([{ decision: 'APPROVED' }]);
  expect([asked.size, node.status().ready, codesOf(lines, 'warn')]).toEqual([1, true, ['SIGNER_UNREACHABLE']]);
});

test('a node says on its log and in events that the quorum is lost, and that there is one again', async () => {
  const network = await makeNetwork(3);
  const nodes = await network.startAll(0, 1, 2);
  const [first, , third] = nodes;
  await expect
    .poll(() => first!.status(), { timeout: 20_000 })
    .toMatchObject({ ready: true, signing: true, quorum: 3 });
  const events: boolean[] = [];
  first!.service.events.subscribe(
    ['quorum'],
    (event) => void (event.type === 'quorum' && events.push(event.isReached)),
  );
  await third!.stop();
  await expect.poll(() => codesOf(network.logs[0]!, 'warn')).toEqual(['QUORUM_LOST']);
  expect(first!.status().ready).toBe(false);
  await network.start(2);
  await expect.poll(() => codesOf(network.logs[0]!, 'warn'), { timeout: 20_000 }).toEqual(['QUORUM_LOST', 'QUORUM']);
  await expect.poll(() => first!.status().ready).toBe(true);
  expect(events).toEqual([false, true]);
});
