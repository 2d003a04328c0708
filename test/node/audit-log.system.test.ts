import { appendFileSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, startNode } from '../../src/index.ts';
import {
  AUDIT_SUBJECTS,
  auditOf,
  type Change,
  expireAudit,
  processUser,
  readAudit,
  searchAudit,
} from '../../src/node/audit-log.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from './temporary.ts';

const changeOf = (number: number, subject: Change['subject'] = 'labels'): Change => {
  return { subject, action: 'reported', via: 'client', by: 'shop', details: { number } };
};
const fail = (line: object) => expect.unreachable(JSON.stringify(line));

async function read(home: string) {
  const gaps: string[] = [];
  const entries = await Array.fromAsync(readAudit(home, AUDIT_SUBJECTS, (gap) => gaps.push(gap)));
  return { gaps, entries, numbers: entries.map(({ details }) => details.number) };
}

async function pq(home: string, ...args: string[]): Promise<string> {
  const running = new Running([...args, '--home', home], home);
  expect(await running.code(), running.output).toBe(0);
  return running.output;
}

test('a search gives the entries with a whole text, the newest first, and says where it has stopped', async () => {
  const home = temporaryDirectory();
  const audit = auditOf(home, fail, Date.now, 1);
  const key = 'K"\u202e\n1';
  const search = async () =>
    (await Array.fromAsync(searchAudit(home, 'vetoes', [key]))).map((entry) => entry?.details.number);
  expect(await search()).toEqual([]);
  const add = (number, given) => audit({ ...changeOf(number, 'vetoes'), details: { number, key: given } });
  for (let number = 0; number < 16; number++) await add(number, number % 7 === 0 ? key : `${key}0`);
  expect(await search()).toEqual([14, 7, 0]);
  await add(16, key);
  expect(await search()).toEqual([16, 14, 7, undefined]);
});

test('the log names who gave a finding, a label, a client and an approval, and has no content and no token', async () => {
  const home = join(temporaryDirectory(), 'home');
  const agent = new Agent();
  agent.addModule('unsure', () => ({ verdict: 'abstain', weight: 1 }));
  const node = await startNode({ agent, home, api: 0, review: { loan: { within: '1h' } }, log: () => {} });
  onTestFinished(() => node.stop());
  const token = /pq_\w+/.exec(await pq(home, 'clients', 'add', 'eve', '--role', 'review,report'))![0];
  const call = (method: string, request: object) => new HttpNode(node.api!, token).call(method, request, 30_000);
  const soon = { timeout: 30_000 };
  await expect.poll(async () => (await node.listReviews()).waitingKinds, soon).toEqual([]);
  const { id } = await node.propose({ kind: 'loan', key: 'secret-key', data: { name: 'secret-name' } });
  await expect.poll(async () => (await node.listReviews()).open, soon).toBe(1);
  await call('AnswerReview', { id, answer: 'REJECT', note: 'secret-note' });
  for (const _ of [1, 2]) await call('ReportMany', { labels: [{ kind: 'loan', key: 'secret-key', label: 'APPROVE' }] });
  await addApproval(home, 'a\u001b[2J\nb leaves, ends epoch 0');
  await pq(home, 'clients', 'remove', 'eve');

  const [user, eve] = [processUser(), { via: 'client', by: 'eve' }];
  expect((await read(home)).entries).toMatchObject([
    { subject: 'clients', action: 'added', ...user, details: { name: 'eve', roles: ['report', 'review'] } },
    { subject: 'findings', ...eve, details: { case: id, answer: 'REJECT', hasNote: true } },
    { subject: 'labels', ...eve, details: { id, approve: 1, corrected: 1 } },
    { subject: 'approvals', ...user, time: expect.stringMatching(/^\d{4}-.*Z$/) },
    { subject: 'clients', action: 'removed', ...user },
  ]);
  const files = ['audit', 'labels'].flatMap((folder) =>
    readdirSync(join(home, folder)).map((name) => join(home, folder, name)),
  );
  expect(files.map((file) => readFileSync(file, 'utf8')).join()).not.toMatch(/secret|pq_/);
  const printed = await pq(home, 'audit');
  expect([printed.trimEnd().split('\n').length, printed.includes('\u001b')]).toEqual([5, false]);
});

test('writers that share a home lose no entry while the files rotate', async () => {
  const home = temporaryDirectory();
  const writers = [0, 1, 2].map(() => auditOf(home, fail, Date.now, 1000));
  const numbers = Array.from({ length: 90 }, (_, i) => i);
  await Promise.all(numbers.map((number) => writers[number % 3]!(changeOf(number))));
  const found = await read(home);
  expect([found.numbers.toSorted((a, b) => a - b), found.gaps]).toEqual([numbers, []]);
  expect(readdirSync(join(home, 'audit')).length).toBeGreaterThan(5);
});

test('a flood pushes out no entry, and only full files of a given age are deleted', async () => {
  const home = temporaryDirectory();
  let timeMs = 0;
  const audit = auditOf(home, fail, () => timeMs++, 1000);
  const all = Array.from({ length: 120 }, (_, i) => i);
  for (const number of all) await audit(changeOf(number, number === 0 ? 'clients' : 'labels'));
  expect(readdirSync(join(home, 'audit')).length).toBeGreaterThan(12);
  expect(await read(home)).toMatchObject({ numbers: all, gaps: [] });
  appendFileSync(join(home, 'audit', 'labels-000001.jsonl'), '{"format":1,"ti');
  await expireAudit(home, 60, fail);
  const { numbers, gaps } = await read(home);
  expect(numbers).toEqual([0, ...all.slice(numbers[1])]);
  expect(numbers[1]).toBeGreaterThan(50);
  expect(numbers[1]).toBeLessThanOrEqual(60);
  expect(gaps).toEqual([expect.stringContaining('deleted')]);
});

test('a node deletes old files of its audit log only with keepDecisions', async () => {
  const home = join(temporaryDirectory(), 'home');
  const start = async (options) => {
    const rules = { pay: [{ otherwise: 'approve' }] };
    const node = await startNode({ agent: new Agent(), home, rules, log: () => {}, ...options });
    onTestFinished(() => node.stop());
    await node.propose({ kind: 'pay', data: { at: Math.random() } });
    return node;
  };
  await (await start({})).stop();
  const hoursAgo = [50, 49, 2, 1];
  for (const hours of hoursAgo) await auditOf(home, fail, () => Date.now() - hours * 3_600_000, 1)(changeOf(hours));
  await (await start({})).stop();
  expect((await read(home)).numbers).toEqual(hoursAgo);
  await start({ keepDecisions: '1d' });
  await expect.poll(async () => (await read(home)).numbers, { timeout: 45_000 }).toEqual([2, 1]);
});

test('a line of format 1 is read, and a cut line costs no other entry', async () => {
  const home = temporaryDirectory();
  const line =
    '{"format":1,"time":"2026-01-01T00:00:00.000Z","subject":"labels","action":"reported","via":"client","by":"shop","details":{"number":1}}\n';
  mkdirSync(join(home, 'audit'));
  const file = join(home, 'audit', 'labels-000001.jsonl');
  writeFileSync(file, line + line.slice(0, 50));
  await auditOf(home, fail)(changeOf(2));
  appendFileSync(file, line.slice(0, 50) + line);
  expect(await read(home)).toMatchObject({ numbers: [1, 2, 1], gaps: [expect.stringContaining('Line 2')] });
});

test.runIf(process.platform === 'linux')(
  'on a full disk, the entry goes to the log, and later ones are written',
  async () => {
    const [home, lines] = [temporaryDirectory(), []];
    mkdirSync(join(home, 'audit'));
    symlinkSync('/dev/full', join(home, 'audit', 'labels-000001.jsonl'));
    const audit = auditOf(home, (line) => lines.push(line));
    await audit(changeOf(1));
    await audit(changeOf(2, 'clients'));
    expect(lines).toMatchObject([{ code: 'AUDIT_FAILED', message: expect.stringMatching(/ENOSPC.*"number":1/) }]);
    expect(readFileSync(join(home, 'audit', 'clients-000001.jsonl'), 'utf8')).toContain('"number":2');
  },
);
