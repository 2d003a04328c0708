import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { requireInPlace } from '../../src/cli/operator/next-keys.ts';
import { fromHex } from '../../src/common/bytes.ts';
import { identityFromSeed } from '../../src/crypto/identity.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { checkKeys } from '../../src/home/file-checks.ts';
import { validatorEntry } from '../../src/home/new-genesis.ts';
import { keysForStart } from '../../src/home/next-keys.ts';
import { shortKey } from '../../src/node/drive/upgrades.ts';
import { DirectoryLock } from '../../src/store/directory-lock.ts';
import { writeKeystore } from '../../src/store/keystore.ts';
import { approvals, inPlaceLine } from '../../src/validator/approvals.ts';
import { runPq } from '../cli/members.ts';
import { filesOf } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const PASSWORD = 'fixture password';
/** Each command derives keys from passwords, which is slow on purpose. */
const MANY_COMMANDS = { timeout: 300_000 };

const jsonIn = (file) => JSON.parse(readFileSync(file, 'utf8'));

function agreedHome() {
  const folder = temporaryDirectory();
  execFileSync('tar', ['-xzf', filesOf('next-keys-1').path('home.tar.gz'), '-C', folder]);
  return { home: `${folder}/alice`, ...homePaths(`${folder}/alice`) };
}

test('a start takes agreed keys of format 1, and keeps an address that has changed since', async () => {
  const { home, entry, nextKeys } = agreedHome();
  const expected = { ...jsonIn(homePaths(nextKeys).entry), endpoint: 'moved.example:5001' };
  writeFileSync(entry, JSON.stringify({ ...jsonIn(entry), endpoint: expected.endpoint }));
  const { seed } = await keysForStart(home, PASSWORD);
  expect(validatorEntry(seed, expected)).toEqual(expected);
  expect(jsonIn(entry)).toEqual(expected);
  expect(await checkKeys(home)).toEqual([]);
  expect(existsSync(nextKeys)).toBe(false);
});

test('the old keys stay after a wrong password, while the validator runs, and if the mark is damaged', async () => {
  const { home, data, keystore, nextKeysAgreed } = agreedHome();
  const before = jsonIn(keystore);
  await expect(keysForStart(home, 'another password')).rejects.toMatchObject({ code: 'KEYSTORE_PASSWORD' });
  const lock = DirectoryLock.acquire(data);
  await expect(keysForStart(home, PASSWORD)).rejects.toMatchObject({ code: 'STORE_LOCKED' });
  lock.release();
  writeFileSync(nextKeysAgreed, '');
  await keysForStart(home, PASSWORD);
  expect(jsonIn(keystore)).toEqual(before);
});

test('the check of a home finds damage in the waiting keys', async () => {
  const { home, nextKeys } = agreedHome();
  writeFileSync(homePaths(nextKeys).entry, '{');
  expect(await checkKeys(home)).toEqual([expect.stringContaining('next-keys/validator.json')]);
});

test(
  'the password of a home changes only after that of its waiting keys, and the doctor sees a difference',
  MANY_COMMANDS,
  async () => {
    const { home, nextKeys } = agreedHome();
    const pq = (line, password) =>
      runPq(dirname(home), line, undefined, { PQ_PASSWORD: password, PQ_NEW_PASSWORD: 'new password' });
    const change = async (folder, file) => {
      await pq(`keys export --home ${folder} --out ${file}`, PASSWORD);
      return pq(`keys import ${file} --home ${folder}`, 'new password');
    };
    expect((await change(home, 'early')).stderr).toContain('NEXT_KEYS_PASSWORD');
    expect(await change(nextKeys, 'waiting')).toMatchObject({ code: 0 });
    expect((await pq(`doctor --home ${home}`, PASSWORD)).stdout).toMatch(/wrong +password: .*next-keys/);
    expect(await change(home, 'present')).toMatchObject({ code: 0 });
    await keysForStart(home, 'new password');
    expect(existsSync(nextKeys)).toBe(false);
  },
);

test('a validator approves its waiting keys by itself, but nothing more, and not without their keystore', async () => {
  const { home, nextKeys, approvals: file } = agreedHome();
  const publicKey = fromHex(jsonIn(homePaths(nextKeys).entry).publicKey);
  const own = `alice gets the new key ${shortKey(publicKey)}`;
  const isApproved = (value) => approvals(home, () => {}).isApproved({ data: { value, description: 'ends epoch 7' } });
  expect(await isApproved(own)).toBe(true);
  expect(await isApproved(`bob leaves, ${own}`)).toBe(false);
  writeFileSync(file, `${inPlaceLine(publicKey)}\nbob leaves, ${own}, ends epoch 7\n`);
  expect(await isApproved(`bob leaves, ${own}`)).toBe(true);
  rmSync(homePaths(nextKeys).keystore);
  expect(await isApproved(own)).toBe(false);
  expect(await isApproved(`bob leaves, ${own}`)).toBe(false);
});

function linkKeystore({ home, keystore }) {
  renameSync(keystore, `${home}-secret`);
  symlinkSync(`${home}-secret`, keystore);
}

function moveKeyToSigner({ keystore }) {
  const seed = new Uint8Array(32);
  const signerKey = identityFromSeed(seed).signing.publicKey;
  return writeKeystore(keystore, seed, PASSWORD, { signerKey, overwrite: true, scryptN: 2 ** 14 });
}

test.each([
  ['a lost data/', ({ data }) => rmSync(data, { recursive: true })],
  ['a revoked last-signed record', ({ record }) => renameSync(record, `${record}.revoked`)],
  ['a damaged last-signed record', ({ record }) => writeFileSync(record, '')],
  ['a read-only keystore', ({ keystore }) => chmodSync(keystore, 0o400)],
  ['a linked keystore', linkKeystore],
  ['a key in a signer', moveKeyToSigner],
  ['a new key in a signer', (options) => Object.assign(options, { signer: 'unix:signer.sock' })],
])('with %s, new keys need --to', async (_, change) => {
  const options = agreedHome();
  await requireInPlace(options);
  await change(options);
  await expect(requireInPlace(options)).rejects.toThrow('--to');
});
