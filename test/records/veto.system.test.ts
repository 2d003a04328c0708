/** Only the first of four members has a veto or a schema. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, connect } from '../../src/index.ts';
import { ImportLog } from '../../src/member/windows/import-log.ts';
import { NodeCore } from '../../src/node/core.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { rowsOf, runPq, SOON } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { IS_FULL_RUN } from '../support/seeds.ts';
import { jsonFile, minutesAgo } from './policy-node.ts';

const SET = { kind: 'card', windows: { spent: { by: 'card', over: '1d', value: 'sum(amount)' } } };
const REFUSED = { act: 'NO', cause: { code: 'VETO' } };
const VETOED = { code: 'RECORD_VETOED' };
const card = (key, data) => ({ kind: 'card', key, data: { card: 'A', amount: 900, ...data } });
const vetoOn = (when) => Rulebook.of([{ kind: 'card', name: 'mine', when, verdict: 'veto' }], new Map());

async function start(options = {}) {
  const [agents, logs] = [[], []];
  const agent = (i) => {
    agents[i] = new Agent();
    agents[i].addModule('all', ({ data }) => ({ verdict: data.doubt ? 'abstain' : 'approve', weight: 1 }), ['card'], {
      windows: [],
    });
    return agents[i];
  };
  const network = await startTestNetwork({
    consensus: 3,
    agent,
    api: true,
    windows: [jsonFile(SET)],
    log: (entry) => logs.push(entry),
    ...options,
  });
  onTestFinished(() => network.stop());
  return {
    network,
    agents,
    logs,
    first: (method, request) => new HttpNode(network.urls[0]).call(method, request, 30_000),
  };
}

test.runIf(IS_FULL_RUN)(
  'the log warns of an approval against a veto, or against a rejection of an own record',
  async () => {
    const { network, agents, logs } = await start();
    const rules = [
      { kind: 'card', name: 'never', when: 'card == "V"', verdict: 'veto' },
      { kind: 'card', name: 'rather not', when: 'card == "R"', verdict: 'reject' },
    ];
    for (const i of [0, 2]) {
      const common = { kind: 'card', name: 'common', when: 'card == "C"', verdict: 'reject' };
      agents[i].use({ rulebook: await Rulebook.of(i === 0 ? [...rules, common] : [common], new Map()) });
    }
    const send = (at, name) => network.node(at).propose(card(`${at}-${name}`, { card: name }));
    const warned = () => logs.flatMap(({ code, data }) => (code === 'RULE_OUTVOTED' ? [[data.verdict, data.id]] : []));
    const quiet = [await send(0, 'A'), await send(1, 'R'), await send(0, 'C')];
    const [own, foreign] = [await send(0, 'R'), await send(1, 'V')];
    expect([...quiet, own, foreign].map(({ act }) => act)).toEqual(['YES', 'YES', 'NO', 'YES', 'YES']);
    await expect.poll(warned, SOON).toEqual([
      ['reject', own.id],
      ['veto', foreign.id],
    ]);
  },
);

test.runIf(IS_FULL_RUN)(
  'the log warns if a ruling approves against a rule, also against a veto that came after the vote',
  async () => {
    const { network, agents, logs } = await start({ review: { card: { sender: false } } });
    const rejecting = { kind: 'card', name: 'rather not', when: 'card == "R"', verdict: 'reject' };
    agents[0].use({ rulebook: await Rulebook.of([rejecting], new Map()) });
    const open = async (at, key, name) => {
      const { id, act } = await network.node(at).propose(card(key, { card: name, doubt: true }));
      expect(act).toBe('NOT_YET');
      return id;
    };
    const quiet = [await open(0, 'plain', 'A'), await open(1, 'foreign', 'R'), await open(0, 'overruled', 'R')];
    const [keyed, keyless, late] = [await open(0, 'r', 'R'), await open(0, undefined, 'R'), await open(0, 'v', 'V')];
    agents[0].use({
      rulebook: await Rulebook.of(
        [rejecting, { ...rejecting, name: 'new', when: 'card == "V"', verdict: 'veto' }],
        new Map(),
      ),
    });
    await network.node(0).answerReview(quiet[2], 'APPROVE');
    for (const id of [...quiet, keyed, keyless, late]) {
      for (const at of [1, 2, 3])
        await expect
          .poll(
            () =>
              network
                .node(at)
                .answerReview(id, 'APPROVE')
                .then(
                  () => true,
                  ({ code }) => code === 'REVIEW_ENDED',
                ),
            SOON,
          )
          .toBe(true);
      await expect.poll(async () => (await network.node(0).get(id)).review?.answer, SOON).toBe('APPROVE');
    }
    const warned = () => logs.flatMap(({ code, data }) => (code === 'RULE_OUTVOTED' ? [[data.verdict, data.id]] : []));
    const yesOf = async (id) => (await network.node(0).get(id)).copyOf;
    await expect.poll(() => warned().length, SOON).toBe(3);
    expect(warned()).toEqual([
      ['reject', await yesOf(keyed)],
      ['reject', keyless],
      ['veto', await yesOf(late)],
    ]);
  },
);

test.runIf(IS_FULL_RUN)('the log warns of an approval against a veto that did not fire at the vote', async () => {
  const { network, agents, logs } = await start();
  const slow = Promise.withResolvers();
  const waiting = () => slow.promise.then(() => ({ verdict: 'approve', weight: 1 }));
  const reached = Promise.withResolvers();
  for (const i of [1, 2, 3]) agents[i].addModule('waiting', waiting, ['card'], { windows: [] });
  const noting = () => {
    reached.resolve();
    return { verdict: 'approve', weight: 1 };
  };
  agents[0].addModule('noting', noting, ['card'], { windows: [] });
  const rulebook = await vetoOn('card == "A"');
  const answer = network.node(0).propose(card('pending'));
  await reached.promise;
  agents[0].use({ rulebook });
  slow.resolve();
  const { id, act } = await answer;
  const warned = logs.flatMap(({ code, data }) => (code === 'RULE_OUTVOTED' ? [data] : []));
  expect([act, warned]).toEqual(['YES', [{ id, verdict: 'veto' }]]);
});

test("neither a review, a repeated call nor a failover gets past a member's veto", async () => {
  const { network, agents } = await start({ review: { card: {} } });
  const [own, other] = [network.node(0), network.node(1)];
  const beforeVeto = await connect(network.urls, { failover: true });
  await own.propose(card('before'));
  const { id } = await own.propose(card('case', { doubt: true }));
  await own.answerReview(id, 'APPROVE');
  agents[0].use({ rulebook: await vetoOn('card == "A"') });
  expect(JSON.stringify((await own.getReview(id)).finding)).toContain('REJECT');
  await expect(own.answerReview(id, 'APPROVE')).rejects.toMatchObject(VETOED);

  const outvoted = await other.propose(card('other'));
  expect((await own.get(outvoted.id, { timeout: 30_000 })).act).toBe('YES');
  await expect(own.propose(card('other'))).resolves.toMatchObject(REFUSED);
  const keyless = { kind: 'card', data: { card: 'A' } };
  const { id: copied, salt, expiryMs } = await other.propose(keyless);
  await own.get(copied, { timeout: 30_000 });
  await expect(beforeVeto.propose(keyless, { salt, expiryMs })).resolves.toMatchObject(REFUSED);
  expect((await own.propose(card('before'))).act).toBe('YES');

  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'a.csv'), 'card,amount\nA,1\n');
  const { stdout, stderr } = await runPq(
    folder,
    `propose a.csv --kind card --no-key --failover --api ${network.urls[0]} --api ${network.urls[1]}`,
  );
  expect(rowsOf(stdout)[0].reason).toBe('RECORD_VETOED');
  expect(stderr).toContain('its member has a veto');
  const early = await connect(network.urls, { failover: true });
  await network.stop(0);
  const connections = [early, beforeVeto, await connect(network.urls)];
  const ends = connections.map((each) =>
    each.propose(card('down'), { signal: AbortSignal.timeout(1500) }).then(
      ({ act }) => act,
      () => 'unsent',
    ),
  );
  expect(await Promise.all(ends)).toEqual(['unsent', 'unsent', 'unsent']);
  await expect(other.get({ kind: 'card', key: 'down' })).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });

  const late = `propose a.csv --kind card --key card --wait 2 --api ${network.urls[0]} --api ${network.urls[1]}`;
  expect(await runPq(folder, late)).toMatchObject({ code: 2, stderr: expect.stringContaining('API_UNREACHABLE') });
  await expect(other.get({ kind: 'card', key: 'A' })).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });
  expect((await (await connect(network.urls)).get({ kind: 'card', key: 'before' })).act).toBe('YES');

  // This connection cannot know of the veto.
  const chosen = await (await connect(network.urls, { failover: true })).submit(card('chosen'));
  expect(await other.get(chosen)).toMatchObject({ id: chosen });
});

test('a veto on a case counts the history and the labels that came after the vote, and the case itself once', async () => {
  const windows = { ...SET.windows, reported: { by: 'card', over: '1d', value: 'reported' } };
  const { network, agents, first } = await start({
    review: { card: {} },
    windows: [jsonFile({ ...SET, time: 'time', late: 'any', windows })],
  });
  const own = network.node(0);
  agents[0].use({ rulebook: await vetoOn('spent > 1000 || reported > 0') });
  const [now, earlier] = [minutesAgo(0), minutesAgo(120)];
  const cases = await Promise.all(
    ['spent', 'reported', 'approved', 'plain'].map((name) =>
      own.propose(card(name, { card: name, time: now, doubt: true })),
    ),
  );
  for (const { id } of cases) for (const i of [1, 2, 3]) await network.node(i).get(id, { timeout: 30_000 });
  await own.answerReview(cases[2].id, 'APPROVE');
  const row = (name, amount, label) => ({ record: card(`old ${name}`, { card: name, amount, time: earlier }), label });
  const rows = [row('spent', 200), row('reported', 1, 'REJECT'), row('approved', 200), row('plain', 100)];
  await first('ImportWindows', { kind: 'card', rows });
  for (const { id } of cases.slice(0, 2)) await expect(own.answerReview(id, 'APPROVE')).rejects.toMatchObject(VETOED);
  await own.answerReview(cases[3].id, 'APPROVE');
  for (const { id } of cases.slice(2)) for (const i of [1, 2]) await network.node(i).answerReview(id, 'APPROVE');
  await network.node(3).answerReview(cases[2].id, 'REJECT');
  const rulings = () => Promise.all(cases.slice(2).map(async ({ id }) => (await own.getReview(id)).review.answer));
  await expect.poll(rulings, SOON).toEqual(['REJECT', 'APPROVE']);
});

test('an approval counts neither while the window of a veto is unknown, nor after a restart', async () => {
  const windows = { mean: { by: 'card', over: '1d', value: 'mean(amount)' } };
  const { network, agents, first } = await start({
    review: { card: {} },
    windows: [jsonFile({ ...SET, time: 'time', late: 'any', windows })],
    rules: { card: [{ when: 'mean > 1000', verdict: 'veto' }] },
  });
  const { id } = await network.node(0).propose(card('case', { time: minutesAgo(30), doubt: true }));
  for (const i of [1, 2]) await network.node(i).get(id, { timeout: 30_000 });
  for (const i of [0, 1]) await network.node(i).answerReview(id, 'APPROVE');
  const row = (key, amount) => ({ record: card(key, { amount, time: minutesAgo(120) }) });
  await first('ImportWindows', { kind: 'card', rows: [row('old', 5000)] });
  await network.node(2).answerReview(id, 'APPROVE');
  const findingAtFirst = async () => (await network.node(0).getReview(id)).finding;
  expect(await findingAtFirst()).toMatchObject({ answer: 'REJECT', note: expect.stringContaining('forbids') });
  // A look stores nothing, and the other member's notice may still be on its way.
  await expect(network.node(0).answerReview(id, 'APPROVE')).rejects.toMatchObject(VETOED);
  await network.restart(0);
  await expect.poll(findingAtFirst, SOON).toMatchObject({ answer: 'REJECT' });

  const waiting = await network.node(0).propose(card('other', { card: 'B', time: minutesAgo(0), doubt: true }));
  await network.node(0).answerReview(waiting.id, 'APPROVE');
  // A new window lacks the imported row, because its file is lost.
  const lost = vi.spyOn(ImportLog.prototype, 'rowsOf').mockReturnValue(undefined);
  onTestFinished(() => lost.mockRestore());
  agents[0].use({
    windows: [
      parseWindowSet({ ...SET, time: 'time', late: 'any', windows: { mean: { ...windows.mean, over: '2d' } } }),
    ],
  });
  await expect(network.node(0).answerReview(id, 'APPROVE')).rejects.toMatchObject({ code: 'VETO_UNKNOWN' });
  const { finding, causes } = await network.node(0).getReview(waiting.id);
  expect(finding).toBeUndefined();
  expect(causes[0]).toEqual({ type: 'FAILURE', text: expect.stringContaining('may forbid the record') });
  agents[0].use({ rulebook: Rulebook.EMPTY });
  expect(await findingAtFirst()).toMatchObject({ answer: 'REJECT' });
  expect((await network.node(0).getReview(waiting.id)).finding).toMatchObject({ answer: 'APPROVE' });
  expect((await network.node(1).getReview(id)).review.state).toBe('OPEN');
});

test('a record that broke the schema is reported, and counts once when it is approved or a later attempt fits', async () => {
  const { network, agents, logs, first } = await start();
  const strict = await schemaOf({ properties: { card: {}, amount: {}, doubt: false, channel: false } });
  agents[0].use({ schemas: new Map([['card', strict]]) });
  const spent = async () => (await first('ShowWindows', { kind: 'card', data: { card: 'A' } })).windows[0].value;
  await network.node(1).propose(card('k', { doubt: true }));
  await network.node(0).propose(card('plain'));
  await expect.poll(() => logs.map(({ data }) => data?.cause), SOON).toContain('schema');
  expect(await spent()).toBe(900);
  await network.node(1).propose(card('new field', { amount: 300, channel: 'web' }));
  await expect.poll(spent, SOON).toBe(1200);
  agents[0].use({ schemas: new Map() });
  for (const _ of [1, 2]) await network.node(0).propose(card('k', { doubt: true }));
  await network.node(0).propose(card('last', { amount: 1 }));
  expect(await spent()).toBe(2101);
});

test('a veto on a window counts the records that were taken before a restart', async () => {
  // A client waits for the windows as long as a record is open, and the restart must fit into that time.
  const rules = { card: [{ when: 'spent > 1000', verdict: 'veto' }] };
  const { network, agents } = await start({ openMs: 10_000, rules });
  await network.propose(card('first'));
  // The node has not noticed yet that its peers are gone.
  const unaware = vi.spyOn(NodeCore.prototype, 'mayLackCommits', 'get').mockReturnValue(false);
  onTestFinished(() => unaware.mockRestore());
  for (const index of [2, 3]) await network.stop(index);
  const submitAll = async () => {
    const codes = [];
    for (const id of 'BCDE')
      codes.push(
        await network
          .node(0)
          .submit({ kind: 'card', data: { card: id, amount: 900 } })
          .then(
            () => 'taken',
            ({ code }) => code,
          ),
      );
    return codes;
  };
  expect(await submitAll()).toEqual(Array(4).fill('taken'));
  await network.stop(0);
  unaware.mockRestore();
  const whileDown = await connect(network.urls);
  const restarted = network.restart(0);
  await expect.poll(() => network.node(0), SOON).toBeDefined();
  const [codes] = await Promise.all([submitAll(), restarted, network.restart(2)]);
  expect(codes).toEqual(Array(4).fill('RECORD_VETOED'));
  // The connection was made while the first member was down, and returns to it.
  agents[1].use({ rulebook: Rulebook.EMPTY });
  await expect(whileDown.propose(card('late', { amount: 5000 }))).resolves.toMatchObject(REFUSED);
});

test('a member that has been away checks its vetoes only after it has caught up', async () => {
  const { network } = await start({
    review: { card: {} },
    rules: { card: [{ when: 'spent > 1000', verdict: 'veto' }] },
  });
  const { id } = await network.node(0).propose(card('case', { card: 'C', doubt: true }));
  await network.node(0).answerReview(id, 'APPROVE');
  await network.stop(0);
  await network.node(1).propose(card('away'));
  for (const index of [1, 2, 3]) await network.stop(index);

  const restarted = network.restart(0);
  await expect.poll(() => network.node(0), SOON).toBeDefined();
  const own = network.node(0);
  await expect.poll(async () => (await own.getReview(id)).review.state, SOON).toBe('OPEN');
  expect((await own.getReview(id)).finding).toBeUndefined();
  await expect(own.answerReview(id, 'APPROVE')).rejects.toMatchObject({ code: 'VETO_UNKNOWN' });
  const endOf = (name) =>
    own.propose(card(`back ${name}`, { card: name })).then(
      ({ act, cause }) => cause?.code ?? act,
      ({ code }) => code !== 'NODE_STARTING' && code,
    );
  const ends = ['A', 'B'].map((name) => vi.waitUntil(() => endOf(name), SOON));
  await Promise.all([restarted, network.restart(1), network.restart(2)]);
  expect(await Promise.all(ends)).toEqual(['VETO', 'YES']);
  await expect.poll(async () => (await own.getReview(id)).finding, SOON).toMatchObject({ answer: 'APPROVE' });
});

test.runIf(IS_FULL_RUN)(
  'a member does not warn of its rules when it reviews a record that was decided in its absence',
  async () => {
    const { network, logs } = await start({
      review: { card: {} },
      rules: { card: [{ when: 'spent > 1000', verdict: 'reject' }] },
    });
    await network.stop(0);
    const { id } = await network.node(1).propose(card('missed', { doubt: true }));
    await network.restart(0);
    const isForPerson = async () =>
      (await network.node(0).listReviews({ unanswered: true })).cases.map((each) => each.id);
    await expect.poll(isForPerson, SOON).toEqual([id]);
    expect(logs.filter(({ code }) => code === 'MODEL_PROBLEM')).toEqual([]);
  },
);

test('a member without a quorum refuses a record whose veto reads windows, and takes it again afterwards', async () => {
  const { network } = await start({ rules: { card: [{ when: 'spent > 1000', verdict: 'veto' }] } });
  for (const index of [2, 3]) await network.stop(index);
  await expect.poll(async () => (await network.node(0).status()).ready, SOON).toBe(false);
  await expect(network.node(0).submit(card('alone'))).rejects.toMatchObject({
    code: 'NODE_STARTING',
    message: expect.stringContaining('no quorum'),
  });
  await network.restart(2);
  await expect.poll(() => network.node(0).submit(card('alone')), SOON).toBeDefined();
});

test('a connection that has failed over learns of a later veto of its first node', async () => {
  const { network, agents } = await start();
  const connection = await connect(network.urls, { failover: true });
  await network.stop(0);
  expect((await connection.propose(card('away'))).act).toBe('YES');
  await network.restart(0);
  agents[0].use({ rulebook: await vetoOn('card == "A"') });
  await expect(connection.propose(card('back'))).resolves.toMatchObject(REFUSED);
});

test('a connection does not fail over from a first node that waits to apply a new veto', async () => {
  const { network, agents } = await start();
  const connection = await connect(network.urls.slice(0, 2), { failover: true });
  await connection.propose(card('first'));
  agents[0].use({ rulebook: await vetoOn('spent > 1000') });
  for (const index of [2, 3]) await network.stop(index);
  await expect.poll(async () => (await network.node(0).status()).ready, SOON).toBe(false);
  const end = connection.propose(card('second')).catch((error) => error);
  for (const key of ['one', 'two'])
    await expect(network.node(0).submit(card(key, { card: key }))).rejects.toMatchObject({ code: 'NODE_STARTING' });
  await network.restart(2);
  expect(await end).toMatchObject(REFUSED);
});
