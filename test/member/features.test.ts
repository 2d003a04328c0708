import { expect, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { Labeller } from '../../src/member/labels/labeller.ts';
import { Policies } from '../../src/member/policies/policies.ts';
import { Windows } from '../../src/member/windows/windows.ts';
import { Archivist } from '../../src/node/archive/archivist.ts';
import { Sessions } from '../../src/node/sessions/sessions.ts';
import { Store } from '../../src/store/store.ts';
import { makeNetwork } from '../node/network.ts';

test('a node closes each part once, after the parts that use it', async () => {
  const node = await (await makeNetwork(1)).start(0);
  const parts = [Windows, Archivist, Sessions, Labeller, Agent, Policies, Store];
  const spies = parts.map((part) => vi.spyOn(part.prototype, part === Archivist ? 'stop' : 'close'));
  await node.stop();
  const calls = spies.flatMap((spy, i) => spy.mock.invocationCallOrder.map((order) => [order, parts[i].name]));
  expect(calls.sort(([a], [b]) => a - b).map(([, name]) => name)).toEqual(parts.map(({ name }) => name));
});
