import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/cli/devnet/ports.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';

const NODES = [0, 1, 2, 3];
const POLL = { timeout: 90_000, interval: 100 };
/** It approves the risk -1, rejects 1, and abstains on 0. */
const MODEL = { kind: 'loan', input: ['risk'], weights: [10], bias: 0 };

test('validators of release 0.1.0-c are upgraded one by one, rule on cases together, and keep findings', async ({
  skip,
}) => {
  const old = releasedProgram('4606d6c0', skip);
  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'loan.json'), JSON.stringify(MODEL));
  const ports = await freePorts(2 * NODES.length);
  const urlOf = (i) => `http://127.0.0.1:${ports[NODES.length + i]}`;
  const runs = [];
  const start = (i, program?) => {
    const peers = NODES.filter((other) => other !== i).flatMap((other) => ['--peer', `127.0.0.1:${ports[other]}`]);
    const place = ['--validators', '4', '--node', `${i + 1}`, '--home', `home-${i}`, '--port', `${ports[i]}`, ...peers];
    const work = ['--api', new URL(urlOf(i)).port, '--model', 'loan.json', '--review', '{loan: {within: 24h}}'];
    const run = new Running(['node', ...place, ...work, '--quiet'], folder, program);
    onTestFinished(() => run.stop('SIGKILL'));
    runs.push(run);
    return run;
  };
  const ready = (i) => expect.poll(async () => (await fetch(`${urlOf(i)}/readyz`)).status, POLL).toBe(200);
  const nodes = NODES.map((i) => start(i, old));
  await Promise.all(NODES.map(ready));
  const genesis = JSON.parse(readFileSync(join(folder, 'home-0/genesis.json'), 'utf8'));
  const clients = await Promise.all(NODES.map((i) => connect(urlOf(i), { genesis })));
  for (const client of clients) await expect.poll(() => client.listReviews(), POLL).toMatchObject({ kinds: ['loan'] });

  const upgrade = async (i) => {
    await nodes[i].stop();
    nodes[i] = start(i);
    await ready(i);
  };
  /** On a busy machine, a model may be late. The record then expires, and is sent again. */
  const decide = async (i, key, risk, expected) => {
    let outcome = { id: '' };
    const propose = async () => (outcome = await clients[i].propose({ kind: 'loan', key, data: { risk } }));
    await expect.poll(propose, POLL).toMatchObject({ verified: true, ...expected });
    return outcome.id;
  };
  const open = (i, key?) => decide(i, key, 0, { act: 'NOT_YET', verified: false, review: { state: 'OPEN' } });
  const answer = async (id, said, members) => {
    for (const i of members)
      await expect.poll(async () => (await clients[i].listReviews()).cases.map((each) => each.id), POLL).toContain(id);
    // Two rejections of four may end a case before the third one is given.
    for (const i of members)
      await clients[i].answerReview(id, said).catch((error) => expect(error.code).toBe('REVIEW_ENDED'));
  };
  const everywhere = (id, expected) =>
    Promise.all(clients.map((client) => expect.poll(() => client.get(id), POLL).toMatchObject(expected)));
  const rule = async (id, said, members, key?) => {
    await answer(id, said, members);
    await everywhere(id, { review: { state: 'RULED', answer: said, verified: true } });
    if (key !== undefined) await everywhere({ kind: 'loan', key }, { accepted: true, verified: true });
  };
  /** `members` is a quorum with validators of both releases, so a ruling needs the votes of both. */
  const workTogether = (stage, members) => {
    const [newer, older] = [members[0], members.at(-1)];
    const ruled = async (i, said, key?) =>
      rule(await open(i, key), said, members, said === 'APPROVE' ? key : undefined);
    return Promise.all([
      decide(newer, `${stage}/good`, -1, { accepted: true }),
      decide(older, `${stage}/bad`, 1, { decision: 'REJECTED' }),
      ruled(newer, 'APPROVE', `${stage}/approved`),
      ruled(older, 'APPROVE'),
      ruled(older, 'REJECT', `${stage}/rejected`),
    ]);
  };

  const kept = await open(0, 'kept');
  await answer(kept, 'APPROVE', [0]);
  const unchanged = { review: { state: 'OPEN' }, finding: { answer: 'APPROVE', source: 'PERSON' } };

  await upgrade(0);
  await workTogether('one new', [0, 2, 3]);
  expect(await clients[0].getReview(kept)).toMatchObject(unchanged);

  await upgrade(1);
  await upgrade(2);
  await workTogether('three new', [1, 2, 3]);
  expect(await clients[0].getReview(kept)).toMatchObject(unchanged);

  const publish = () =>
    new HttpNode(urlOf(0), undefined).call('Report', { id: kept, label: 'REJECT', publish: true }, 30_000);
  await expect(publish()).rejects.toMatchObject({
    code: 'REPORT_MEMBERS_MISSING',
    message: expect.stringContaining(`later: ${genesis.validators[3].name}.`),
  });

  await upgrade(3);
  await expect.poll(publish, POLL).toMatchObject({ published: [expect.any(String)] });
  // The finding from before the upgrade is the third one that a quorum needs.
  await rule(kept, 'APPROVE', [1, 3], 'kept');

  await Promise.all(nodes.map((node) => node.stop()));
  expect(await Promise.all(runs.map((run) => run.code()))).toEqual(runs.map(() => 0));
  expect(runs.map(({ output }) => output).join()).not.toMatch(/signed two blocks|EQUIVOCATION/);
}, 600_000);

test('cases that are open during the upgrade from 0.8.0 end by the present lists, and both releases agree on the rulings', async ({
  skip,
}) => {
  const old = releasedProgram('82788192', skip);
  const folder = temporaryDirectory();
  const write = (name, text) => writeFileSync(join(folder, name), text);
  const rules = (listed) => [
    { when: 'amount > 100', verdict: 'review' },
    { when: `payee == "${listed}"`, verdict: 'reject' },
  ];
  write('loan.json', JSON.stringify(MODEL));
  write('before.json', JSON.stringify({ rules: { loan: rules('Nobody') } }));
  write('after.json', JSON.stringify({ rules: { loan: rules('Birch') } }));
  write('check.mjs', "export default ({ agent }) => agent.addCheck('names', async () => true, ['loan']);");
  const ports = await freePorts(2 * NODES.length);
  const urlOf = (i) => `http://127.0.0.1:${ports[NODES.length + i]}`;
  const nodes = [];
  const start = async (i, program?) => {
    await nodes[i]?.stop();
    const peers = NODES.filter((other) => other !== i).flatMap((other) => ['--peer', `127.0.0.1:${ports[other]}`]);
    const place = ['--validators', '4', '--node', `${i + 1}`, '--home', `home-${i}`, '--port', `${ports[i]}`, ...peers];
    const policy = ['--model', 'loan.json', '--plugin', 'check.mjs', '--rules', program ? 'before.json' : 'after.json'];
    const work = ['--api', new URL(urlOf(i)).port, '--review', '{loan: {}}', '--open-ms', '8000', '--quiet'];
    const run = new Running(['node', ...place, ...policy, ...work], folder, program);
    onTestFinished(() => run.stop('SIGKILL'));
    nodes[i] = run;
    await expect.poll(async () => (await fetch(`${urlOf(i)}/readyz`)).status, POLL).toBe(200);
  };
  await Promise.all(NODES.map((i) => start(i, old)));
  const genesis = JSON.parse(readFileSync(join(folder, 'home-0/genesis.json'), 'utf8'));
  const clients = await Promise.all(NODES.map((i) => connect(urlOf(i), { genesis })));
  for (const client of clients) await expect.poll(() => client.listReviews(), POLL).toMatchObject({ kinds: ['loan'] });
  const open = async (payee) => (await clients[0].propose({ kind: 'loan', data: { risk: -1, amount: 500, payee } })).id;
  const [clean, byOld, listed] = [await open('Gum'), await open('Elm'), await open('Birch')];
  for (const client of clients) await expect.poll(() => client.listReviews(), POLL).toMatchObject({ open: 3 });
  const everywhere = (id, expected) =>
    Promise.all(clients.map((client) => expect.poll(() => client.get(id), POLL).toMatchObject(expected)));
  for (const id of [clean, byOld, listed]) for (const i of [0, 1]) await clients[i].answerReview(id, 'APPROVE');

  await start(0);
  await start(1);
  await expect.poll(() => clients[0].listReviews(), POLL).toMatchObject({ open: 3, unanswered: 1 });
  await clients[2].answerReview(listed, 'APPROVE');
  await clients[2].answerReview(byOld, 'APPROVE');
  await everywhere(byOld, { act: 'YES', verified: true });
  await start(2);
  await expect.poll(() => clients[2].answerReview(clean, 'APPROVE'), POLL).toBeDefined();
  await everywhere(clean, { act: 'YES', verified: true });
  await everywhere(listed, { act: 'NOT_YET' });
  await expect(clients[0].answerReview(listed, 'APPROVE')).rejects.toMatchObject({ code: 'REVIEW_OBJECTION' });
  for (const i of [0, 1, 3]) await clients[i].answerReview(listed, 'REJECT');
  await everywhere(listed, { act: 'NO', verified: true });
}, 600_000);
