/** Honest payments beside a limit, in a network of four members. */
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { Agent } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { SOON } from '../cli/members.ts';
import { jsonFile } from '../records/policy-node.ts';

const APPROVE = { otherwise: 'approve' };
const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const limitOf = (verdict) => ({
  windows: [jsonFile({ kind: 'card', time: 'time', late: '10min', windows: { spent } })],
  rules: {
    card: [
      { name: 'daily', when: 'spent + amount > 1000', verdict },
      { name: 'odd', when: 'amount == 990', verdict: 'reject' },
      APPROVE,
    ],
  },
});
const DECLARED = {
  limits: { card: [{ name: 'daily', by: 'card', sum: 'amount', max: 1000, over: '1d' }] },
  rules: { card: [APPROVE] },
};
let serial = 0;
const payment = (amount, card = 'A') => ({
  kind: 'card',
  key: `P-${++serial}`,
  data: { card, amount, time: new Date().toISOString() },
});

async function start(policy, agent = () => new Agent()) {
  const network = await startTestNetwork({ api: true, agent, log: () => {}, openMs: 20_000, ...policy });
  onTestFinished(() => network.stop());
  const call = (method, request = {}) => new HttpNode(network.urls[0]).call(method, request, 30_000);
  const send = async (records) =>
    (await call('ProposeMany', { records, wait: '30s' })).results.map((each) => each.proposal ?? each);
  // A new validator puts few records into its first blocks.
  for (const length of [2, 8]) await send(Array.from({ length }, (_, i) => payment(1, `warm-${serial}-${i}`)));
  return { network, call, send };
}

test('payments beside an impossible one get their YES, and the impossible one stays rejected', async () => {
  const { send } = await start(limitOf('reject'));
  const records = [5000, 20, 20].map((amount) => payment(amount));
  const first = await send(records);
  expect(first).toMatchObject([{ act: 'NO', cause: { code: 'RULE_REJECTS' } }, { act: 'YES' }, { act: 'YES' }]);
  expect(await send(records)).toMatchObject(first.map(({ id }) => ({ id })));
});

test('a NO that comes only from a record in flight does not stand, unless the record then breaks the limit', async () => {
  const { send } = await start(limitOf('reject'));
  const records = [payment(990), payment(600), payment(600, 'B'), payment(600, 'B')];
  const competing = { act: 'NO', cause: { code: 'COMPETING', rule: 'daily' } };
  expect(await send(records)).toMatchObject([{ cause: { rule: 'odd' } }, competing, { act: 'YES' }, competing]);
  const causes = async () => (await send(records)).map(({ act, cause }) => cause?.code ?? act);
  await expect.poll(causes, SOON).toEqual(['RULE_REJECTS', 'YES', 'YES', 'RULE_REJECTS']);
});

test('a record that has competed at one member is judged again at another one', async () => {
  const { network, send } = await start(limitOf('reject'));
  const records = [payment(990), payment(600)];
  expect(await send(records)).toMatchObject([{ cause: { rule: 'odd' } }, { cause: { code: 'COMPETING' } }]);
  const other = await connect(network.urls[1], { genesis: network.genesis });
  expect(await other.propose(records[1])).toMatchObject({ act: 'YES' });
  expect(await other.propose(records[0])).toMatchObject({ act: 'NO' });
});

test.for([
  ['a declared limit', () => DECLARED, 'VETO'],
  ['a rule', () => limitOf('reject'), 'RULE_REJECTS'],
])('of eight payments of 300 that clients send at once against %s, three are paid', async ([, policy, code]) => {
  const { network } = await start(policy());
  const clients = await Promise.all(network.urls.map((url) => connect(url, { genesis: network.genesis })));
  const outcomes = await Promise.all([...clients, ...clients].map((client) => client.propose(payment(300))));
  const ends = outcomes.map(({ act, cause }) => cause?.code ?? act);
  expect(ends.toSorted()).toEqual([...Array(5).fill(code), 'YES', 'YES', 'YES']);
});

/** The record with `isSlow` stays in flight until the test ends, because only the first member votes on it. */
async function startWithSlowRecord() {
  const release = Promise.withResolvers();
  const seen = Promise.withResolvers();
  function agent(member) {
    const made = new Agent();
    made.configure({ timeoutPhase: 15_000 });
    async function check({ data }) {
      if (data.isSlow && member === 0) seen.resolve();
      if (data.isSlow && member > 0) await release.promise;
      return true;
    }
    made.addCheck('slow', check, ['card'], { windows: [] });
    return made;
  }
  const started = await start({ ...limitOf('veto'), openMs: 60_000 }, agent);
  onTestFinished(release.resolve);
  const slow = payment(990);
  await started.network.node(3).submit({ ...slow, data: { ...slow.data, isSlow: true } });
  await seen.promise;
  return started;
}

test('refusals for a lack of room count once for each record, and the warning names the limit and the member', async () => {
  const { network, call, send } = await startWithSlowRecord();
  const records = Array.from({ length: 25 }, () => payment(20));
  for (const _ of [1, 2])
    expect(await send(records)).toMatchObject(
      records.map(() => ({ code: 'VETO_UNKNOWN', status: 503, rule: 'daily' })),
    );
  const { message } = (await call('Status')).problems.find(({ code }) => code === 'RECORDS_STOPPED');
  expect(message).toContain(`COMPETING daily, while records of ${network.genesis.validators[3].name} take the room`);
  const metrics = await (await fetch(`${network.urls[0]}/metrics`)).text();
  expect(metrics).toMatch(/^pq_causes_total\{.*"COMPETING".*"daily".*\} 25$/m);
});
