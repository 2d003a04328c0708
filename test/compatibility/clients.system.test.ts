/** The clients of the last release work with today's nodes. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, connect } from '../../src/index.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { call, SOON } from '../api/calls.ts';
import { jsonFile, minutesAgo } from '../records/policy-node.ts';
import { releasedProgram } from '../support/released-program.ts';
import { LAST_RELEASE } from './release.ts';

const YES = { act: 'YES', verified: true };
const card = (key: string, minutes = 0, items: unknown = 1) => {
  return { kind: 'card', key, data: { card: 'A', time: minutesAgo(minutes), items } };
};
const released = (name: string, skip) => createRequire(releasedProgram(LAST_RELEASE, skip))(`../${name}.js`);

test('a lacking window is 503 and a late record 400, and no client fails over past the veto', async ({ skip }) => {
  const connects = [released('connect', skip).connect, connect];
  const setOf = (value: string) => {
    return { kind: 'card', time: 'time', late: '1h', windows: { uses: { by: 'card', over: '1d', value } } };
  };
  const agents = [new Agent(), new Agent()];
  for (const agent of agents)
    agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }), ['card'], { windows: [] });
  const windows = [jsonFile(setOf('count'))];
  const network = await startTestNetwork({ validators: 2, api: true, agent: (i) => agents[i], windows });
  onTestFinished(() => network.stop());
  const first = { url: network.urls[0] };
  const asked = new Set<string>();
  const noting = (url, init) => {
    asked.add(new URL(url).origin);
    return fetch(url, init);
  };
  // The clients connect before the veto exists, so only its refusals can tell them of it.
  const options = { genesis: network.genesis, failover: true, fetch: noting };
  const clients = await Promise.all(connects.map((each) => each(network.urls, options)));
  for (const [i, client] of clients.entries()) expect(await client.propose(card(`good ${i}`))).toMatchObject(YES);
  agents[0].use({
    rulebook: await Rulebook.of([{ kind: 'card', name: 'few', when: 'uses > 50', verdict: 'veto' }], new Map()),
  });
  const late = await call(first, 'ProposeMany', { records: [card('late', 600)] });
  expect(late.json.results).toMatchObject([{ code: 'VETO_UNKNOWN', status: 400 }]);

  await call(first, 'ImportWindows', { kind: 'card', rows: [{ record: card('old', 120, 'many') }] });
  // The new window cannot use the imported row, so it cannot fill itself.
  agents[0].use({ windows: [parseWindowSet(setOf('sum(items)'))] });
  const records = [card('x'), card('y')];
  asked.clear();
  for (const client of clients) {
    const refusals = await Promise.all(
      records.map((record) => client.propose(record, { timeout: 1 }).catch((error) => error)),
    );
    for (const refusal of refusals) expect(refusal).toMatchObject({ code: 'VETO_UNKNOWN', data: { status: 503 } });
  }
  expect([...asked]).toEqual([first.url]);
  agents[0].use({ windows: [parseWindowSet(setOf('count'))] });
  await expect.poll(() => clients[0].propose(records[0]), SOON).toMatchObject(YES);
}, 240_000);
