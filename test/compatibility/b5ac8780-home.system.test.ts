import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { runPq, SOON } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { testReleasedHome } from './released-home.ts';

const { files, call, pq, unpack, start, stop, expectReleasedWindows, pathOf } = testReleasedHome('0.4.0', 'b5ac8780');

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
const propose = (record) => call('Propose', { record, wait: '20s' });

function unpacked(): string {
  const folder = temporaryDirectory();
  unpack(folder);
  return folder;
}

function addWindow(file: string, window): void {
  const set = readJson(file);
  set.windows.added = window;
  writeFileSync(file, JSON.stringify(set));
}

/** The release never had these windows, so only its imported rows can fill them. */
function addWindows(home: string): void {
  addWindow(join(home, 'windows.json'), { by: 'shop', over: '7d', value: 'sum(amount)' });
  addWindow(join(home, 'transfer-windows.json'), { by: 'payee', over: '7d', value: 'min(amount)' });
}

async function expectFilledWindows(): Promise<void> {
  const added = async (kind, data) => {
    const { windows } = await call('ShowWindows', { kind, data, time: '2024-06-03T09:00:00Z' });
    return windows.find(({ name }) => name === 'added').value;
  };
  // Only the rows without keys in imports.json have this shop.
  await expect.poll(() => added('card', { card: 'A', shop: 'S-2' }), SOON).toBe(153.75);
  await expect.poll(() => added('masked.transfer', { payee: 'DE893704', device: 'D-1' }), SOON).toBe(10);
}

async function expectReleasedPseudonyms(): Promise<void> {
  const pairs = files.json('pseudonyms.json');
  const { results } = await call('Mask', { records: pairs.map(({ plain }) => plain) });
  expect(results).toEqual(pairs.map(({ masked }) => masked));
}

async function expectBothTokens(): Promise<void> {
  for (const client of ['shop', 'newShop'])
    expect((await call('List', { kind: 'card', key: 'd-0' }, client)).proposals).toMatchObject([{ client: 'shop' }]);
}

test('a home of release 0.4.0 keeps its pseudonyms, its approved keys, its imported rows and its model', async () => {
  addWindows(pathOf('alice'));
  await start('alice');
  onTestFinished(stop);
  expect(await call('Status', {})).not.toHaveProperty('missingParts');
  await expectReleasedPseudonyms();
  await expectFilledWindows();

  for (const name of ['masked.json', 'shared-key.json']) {
    const { id, plain } = files.json(name);
    expect(await propose(plain.record)).toMatchObject({ id, act: 'YES' });
  }
  const { record: toListedPayee } = files.json('masked-rejected.json').plain;
  expect(await propose({ ...toListedPayee, key: 'T-3' })).toMatchObject({ decision: 'REJECTED' });

  const { id } = await propose({ kind: 'loan', data: { amount: 18_000, purpose: 'travel', age: null } });
  // This is the score of LightGBM in Python.
  expect(await call('Explain', { id })).toMatchObject({ vote: 'REJECT', p: expect.closeTo(0.979398, 5) });
});

test('the waiting keys of release 0.4.0 take their place after the decision and a restart', async () => {
  const home = join(unpacked(), 'alice');
  const { publicKey } = readJson(join(home, 'next-keys/validator.json'));
  await start(home);
  onTestFinished(stop);
  const rotation = ['--home', home, '--rotate', `alice=${join(home, 'next-keys/consent.json')}`];
  await pq('committee', 'approve', ...rotation);
  await pq('committee', 'propose', ...rotation);
  await stop();
  await start(home);
  expect(readJson(join(home, 'validator.json')).publicKey).toBe(publicKey);
  expect(existsSync(join(home, 'next-keys'))).toBe(false);
  expect(await propose({ ...files.json('masked.json').plain.record, key: 'T-3' })).toMatchObject({ act: 'YES' });
  await expectBothTokens();
});

test('a validator that is restored from a backup of release 0.4.0 has its masks, clients and imported rows', async () => {
  const folder = unpacked();
  const home = join(folder, 'backup');
  expect(checkBackup(home)).toMatchObject({ list: { signs: true }, damaged: [], edited: [] });
  // Windows are unknown without the network's history, and this network has no peer that could supply it.
  for (const part of ['log', 'lmdb', 'archive', 'last-signed'])
    cpSync(join(folder, 'alice/data', part), join(home, 'data', part), { recursive: true });
  await start(home);
  onTestFinished(stop);
  expect(await call('Status', {})).not.toHaveProperty('missingParts');
  await expectReleasedWindows();
  await expectReleasedPseudonyms();
  await expectBothTokens();
  addWindows(home);
  await pq('model', 'reload', '--home', home);
  await expectFilledWindows();
});

test('the note of masks of release 0.4.0 shows that a secret was changed', async () => {
  const folder = unpacked();
  writeFileSync(join(folder, 'alice/shared.secret'), 'ab'.repeat(32));
  const { stdout } = await runPq(folder, 'doctor --home alice');
  expect(stdout).toMatch(/^wrong +masks: .*data\.payer was "shared 1c1afab2 as account"/m);
});

test('the sample of release 0.4.0 shows that the card of its model was changed', async () => {
  const folder = unpacked();
  const file = join(folder, 'alice/loan.txt.json');
  const card = readJson(file);
  card.parameters.purpose.values.reverse();
  writeFileSync(file, JSON.stringify(card));
  const { code, stdout, stderr } = await runPq(folder, 'model check alice/loan.txt');
  expect(code).not.toBe(0);
  expect(stdout + stderr).toContain('MODEL_SAMPLE');
});
