/** Real PKCS#11 tokens in a temporary folder, and the commands of docs/deploy.md. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished, type TestContext, vi } from 'vitest';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { installed } from './programs.ts';

const MANUAL = readFileSync(new URL('../../docs/deploy.md', import.meta.url), 'utf8');
export const PIN = '12345678';

/** The manual's commands that begin with these words. */
export function commandsOf(beginning: string): string[] {
  return [...MANUAL.matchAll(/^\w*\$ (?:npx )?(.*)$/gm)]
    .map((match) => match[1]!)
    .filter((line) => line.startsWith(beginning));
}

/** Starts a command line of `pq`, whose words have no spaces. It is killed with the test. */
export function start(folder: string, line: string): Running {
  const running = new Running(line.replaceAll("'", '').split(' ').slice(1), folder);
  onTestFinished(() => running.stop('SIGKILL'));
  return running;
}

export async function run(folder: string, line: string) {
  const running = start(folder, line);
  await new Promise((resolve) => running.child.once('close', resolve));
  return { code: running.child.exitCode, output: running.output };
}

/** A folder with what the manual expects: `vendor.so` with an empty token `bank`, and `pin`. */
export function folderWithToken(context: TestContext, kind: 'kryoptic' | 'softhsm' = 'kryoptic'): string {
  const module = installed(context, kind === 'kryoptic' ? 'libkryoptic_pkcs11.so' : 'libsofthsm2.so', kind);
  const formatter = installed(context, 'softhsm2-util', 'softhsm');
  const folder = temporaryDirectory();
  mkdirSync(join(folder, 'token'));
  writeFileSync(
    join(folder, 'kryoptic.conf'),
    `[[slots]]\nslot = 0\ndbtype = "sqlite"\ndbargs = "${folder}/token/token.sql"\n`,
  );
  writeFileSync(join(folder, 'softhsm.conf'), `directories.tokendir = ${folder}/token\n`);
  vi.stubEnv('KRYOPTIC_CONF', join(folder, 'kryoptic.conf'));
  vi.stubEnv('SOFTHSM2_CONF', join(folder, 'softhsm.conf'));
  onTestFinished(() => void vi.unstubAllEnvs());
  execFileSync(formatter, [
    '--module',
    module,
    '--init-token',
    '--free',
    '--label',
    'bank',
    '--so-pin',
    '87654321',
    '--pin',
    PIN,
  ]);
  symlinkSync(module, join(folder, 'vendor.so'));
  writeFileSync(join(folder, 'pin'), `${PIN}\n`);
  return folder;
}
