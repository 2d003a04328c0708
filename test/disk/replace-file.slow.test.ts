import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { replaceFile } from '../../src/disk/replace-file.ts';
import { initKeys } from '../../src/home/home.ts';
import { readClients } from '../../src/node/access/clients-file.ts';
import { temporaryDirectory } from '../store/temporary.ts';

const SRC = join(import.meta.dirname, '../../src');

function earlierFile(folder = temporaryDirectory()) {
  const file = join(folder, 'file');
  fs.writeFileSync(file, 'earlier', { mode: 0o640 });
  return { folder, file, text: () => fs.readFileSync(file, 'utf8') };
}

/** `"$@"` in the script is Node.js with these arguments. */
function shell(script: string, ...args: string[]) {
  return spawnSync('bash', ['-c', script, '-', process.execPath, ...args], { encoding: 'utf8' });
}

function writing(path: string, bytes: number): string[] {
  // Root could write to every folder.
  const asUser = path.startsWith('/dev') ? '' : 'if (process.getuid() === 0) process.setuid(65534);';
  return [
    '-e',
    `const disk = require('${SRC}/disk/replace-file.ts'); ${asUser} disk.replaceFile('${path}', 'x'.repeat(${bytes}))`,
  ];
}

test('a replaced file keeps its permissions, and a link stays a link even without a target', () => {
  const { folder, file, text } = earlierFile();
  const link = join(folder, 'link');
  fs.symlinkSync('file', link);
  replaceFile(link, ['a', Buffer.from('b')]);
  expect([text(), fs.statSync(file).mode & 0o777]).toEqual(['ab', 0o640]);
  fs.rmSync(file);
  replaceFile(link, 'c');
  expect([text(), fs.readdirSync(folder)]).toEqual(['c', ['file', 'link']]);
});

test('a failed write leaves the earlier file and no draft', () => {
  const { folder, file, text } = earlierFile();
  function* failing() {
    yield 'half';
    throw new Error('no more');
  }
  expect(() => replaceFile(file, failing())).toThrow('no more');
  expect(() => replaceFile(file, 'new', { isNew: true })).toThrow(
    expect.objectContaining({ code: 'EEXIST', path: file }),
  );
  expect([text(), fs.readdirSync(folder)]).toEqual(['earlier', ['file']]);
});

test('a file in a folder that takes no new name is overwritten, and restored after a failure', () => {
  // Another user cannot enter the temporary folder of the tests.
  const { folder, file, text } = earlierFile(fs.mkdtempSync('/tmp/pq-fixed-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  fs.chmodSync(folder, 0o555);
  fs.chmodSync(file, 0o666);
  const failed = [shell('ulimit -f 1; "$@"', ...writing(file, 5000)).stderr, text()];
  shell('"$@"', ...writing(file, 3));
  fs.chmodSync(folder, 0o700);
  expect([...failed, text()]).toEqual([expect.stringContaining('EFBIG'), 'earlier', 'xxx']);
});

test('standard output is written to, as a pipe and as a file', () => {
  const { file, text } = earlierFile();
  expect(shell(`"$@" | cat; "$@" >> ${file}`, ...writing('/dev/stdout', 2)).stdout).toBe('xx');
  expect(text()).toBe('earlierxx');
});

test('pq clients add changes nothing if it cannot write the client', async () => {
  const home = temporaryDirectory();
  await initKeys(home, new Uint8Array(32), 'a long password');
  const before = fs.readdirSync(home, { recursive: true });
  const add = (limit: string, name: string) =>
    shell(`ulimit -f ${limit}; "$@"`, `${SRC}/cli/main.ts`, 'clients', 'add', name, '--role', 'read', '--home', home);
  expect(add('0', 'shop')).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining('error EFBIG') });
  expect(add('1000', 'no name!').stderr).toMatch(/^error \w*CLIENT/);
  expect(readClients(home)).toEqual([]);
  expect(fs.readdirSync(home, { recursive: true })).toEqual(before);
}, 60_000);

test.each([
  ['fsyncSync', 'EINVAL', '{}', 0],
  ['fchmodSync', 'EPERM', '{}', 0],
  ['fsyncSync', 'EIO', '{}', 1],
  ['fsyncSync', 'EINVAL', '{ mode: 0o600 }', 1],
])(
  'if a shared folder answers %s with %s, a write with the options %s exits with %i',
  (call, code, options, status) => {
    const { file, text } = earlierFile();
    const script = `const fs = require('node:fs');
    fs.${call} = (file, mode) => {
      if (mode || fs.fstatSync(file).isDirectory()) throw Object.assign(new Error(), { code: '${code}' });
    };
    require('node:module').syncBuiltinESMExports();
    require('${SRC}/disk/replace-file.ts').replaceFile('${file}', 'new', ${options});`;
    expect(shell('"$@"', '-e', script).status).toBe(status);
    expect(text()).toBe('new');
  },
);
