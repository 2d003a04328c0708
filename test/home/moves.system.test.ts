import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { PAGE } from '../../scripts/home-table.ts';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { connect } from '../../src/connect.ts';
import { Reports } from '../../src/member/learning/reports.ts';
import { readStoreOf } from '../../src/member/stored/stored-values.ts';
import { addClient, removeClient } from '../../src/node/access/clients-file.ts';
import { runPq, SOON, startMembers } from '../cli/members.ts';
import { csvOf, FAMILIES, loans, USUAL } from '../member/forests/loans.ts';
import { unlistedIn } from './unlisted.ts';

const WINDOWS = { kind: 'card', windows: { n: { by: 'customer', over: '1d', value: 'count' } } };
const CASINO = { kind: 'loan', data: { ...USUAL, ...FAMILIES[2] } };

/** Only alice has forests and windows. Their files are inside her home. */
function configOf(name, folder) {
  if (name !== 'alice') return 'rules: {loan: [{when: amount == 777, verdict: review}, {otherwise: approve}]}';
  writeFileSync(join(folder, 'alice/loans.csv'), csvOf(loans(97, 600, 0)));
  writeFileSync(join(folder, 'alice/cards.json'), JSON.stringify(WINDOWS));
  return 'learn: alice/loans.csv\nwindows: [alice/cards.json]\nforests: {loan: {every: 1s}}\nrules: {card: [{when: n > 9, verdict: reject}, {otherwise: approve}]}';
}

test("a member's own data reaches another machine by the manual's steps, and then survives a lost home", async () => {
  const members = await startMembers({ alice: {}, bob: {}, carol: {}, dave: {} }, { configOf });
  const { folder, apiOf } = members;
  // It counts from the first restart on.
  vi.stubEnv('PQ_OPEN_API', 'false');
  const at = (path) => join(folder, path);
  const pq = async (line, code = 0, cwd = folder) => {
    const ended = await runPq(cwd, line);
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const agreeTo = async (home) => {
    const propose = `committee propose --home bob --rotate alice=${home}/consent.json`;
    const [, line] = (await pq(`${propose} --dry-run`)).split('\n');
    for (const name of ['bob', 'carol', 'dave']) await addApproval(at(name), line);
    await pq(propose);
  };
  const [desk, removed] = ['desk', 'gone'].map((name) => addClient(at('alice'), name, ['propose', 'read', 'review']));
  const call = async (method, body, token = desk) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const response = await fetch(`${apiOf('alice')}/pq.v1.Decisions/${method}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    return response.headers.get('pq-code') ?? response.json();
  };
  const start = async (home, token = () => desk) => {
    members.start('alice', home);
    await expect
      .poll(
        async () => (await call('Status', {}, token()).catch(String)).ready || members.running.get('alice').output,
        SOON,
      )
      .toBe(true);
  };
  const importRow = (home) => {
    writeFileSync(at('cards.csv'), `customer,at\n7,${new Date().toISOString()}\n`);
    return pq(`windows import cards.csv --time at --home ${home}`);
  };
  const shown = async (token) => (await call('ShowWindows', { kind: 'card', data: { customer: 7 } }, token)).windows[0];
  const alice = await connect(apiOf('alice'), { token: desk });
  const voteOnCasino = async () => (await call('Explain', { id: (await alice.propose(CASINO)).id })).verdict;

  await importRow('alice');
  const { id } = await alice.propose({ kind: 'loan', key: 'case', data: { ...USUAL, amount: 777 } });
  await expect.poll(voteOnCasino, SOON).toBe('APPROVE');
  await pq('keys rotate --home alice --to alice-2');

  // All of this comes after the new keys.
  await importRow('alice');
  await alice.answerReview(id, 'APPROVE', { note: 'Payslip checked' });
  const frauds = loans(9, 0, 2).map(({ data }, i) => ({ kind: 'loan', key: `casino-${i}`, data }));
  await Promise.all(frauds.map((record) => alice.propose(record)));
  writeFileSync(at('casino.csv'), `order\n${frauds.map(({ key }) => key).join('\n')}\n`);
  await pq('report casino.csv --kind loan --key order --all reject --home alice');
  await expect.poll(voteOnCasino, SOON).toBe('REJECT');
  removeClient(at('alice'), 'gone');
  expect(await unlistedIn(at('alice'))).toEqual(['cards.json', 'loans.csv']);
  await agreeTo('alice-2');
  await members.stop('alice');

  // The new home starts on another machine before it has the old one's data.
  const moved = 'there/alice-2';
  mkdirSync(at('there'));
  renameSync(at('alice-2'), at(moved));
  const local = () => readFileSync(at(`${moved}/data/token`), 'utf8').trim();
  await start(moved, local);
  expect((await call('Status', {}, local())).missingParts).toContain('windows');
  expect(await call('Status', {}, removed)).toBe('HAND_OVER_OPEN');
  expect((await shown(local())).value).toBeUndefined();
  expect(await pq(`status --home ${moved}`)).toMatch(/may lack data of these parts.*windows, forests, findings/);
  await members.stop('alice');
  expect(await pq(`doctor --home ${moved}`, 1)).toMatch(/wrong +hand-over.*windows, forests, findings/);
  expect(await pq(`keys hand-over --home ${moved} --from bob`, 2)).toContain('HAND_OVER_SOURCE');

  const [onOld, onNew] = /^old\$ pq (.*)\n.*\nnew\$ pq (.*)$/m.exec(readFileSync(PAGE, 'utf8')).slice(1);
  await pq(onOld);
  renameSync(at('last'), at('there/last'));
  expect(await pq(onNew, 0, at('there'))).toContain('complete');
  for (const path of ['alice', 'there/last']) rmSync(at(path), { recursive: true });

  const expectOwnData = async (home) => {
    await start(home);
    await expect.poll(async () => (await shown()).value, SOON).toBe(2);
    await expect
      .poll(async () => (await alice.getReview(id)).findings, SOON)
      .toMatchObject([{ by: 'desk', note: 'Payslip checked' }]);
    await expect.poll(voteOnCasino, SOON).toBe('REJECT');
    const rows = await readStoreOf(at(home), ({ store }) => [...new Reports(store, 'forest-reports').all()]);
    expect(rows.filter(({ reject }) => reject)).toHaveLength(frauds.length);
    expect(await call('Status', {}, removed)).toBe('API_TOKEN');
    expect(await unlistedIn(at(home))).toEqual(['cards.json', 'loans.csv']);
  };
  await expectOwnData(moved);
  await expect.poll(async () => (await alice.getReview(id)).finding?.source, SOON).toBe('PERSON');

  expect(await pq(`backup --home ${moved} --out backup --no-archive`)).toMatch(
    /^backup has .*reasons.*^It leaves out archive/ms,
  );
  await members.stop('alice', 'SIGKILL');
  rmSync(at('there'), { recursive: true });
  const rotate = `keys rotate --home backup --to alice-3 --endpoint ${members.endpointOf('bob')}`;
  renameSync(at('backup/findings.values'), at('findings.values'));
  expect(await pq('doctor --home backup', 1)).toContain('findings.values');
  expect([(await runPq(folder, rotate)).stderr, existsSync(at('alice-3'))]).toEqual([
    expect.stringContaining('BACKUP_DAMAGED'),
    false,
  ]);
  renameSync(at('findings.values'), at('backup/findings.values'));
  expect(await pq(rotate)).toMatch(/These clients.*: desk\./);
  await agreeTo('alice-3');
  await expectOwnData('alice-3');
  expect((await alice.getReview(id)).finding).toBeUndefined();
});
