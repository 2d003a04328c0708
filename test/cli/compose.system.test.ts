import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { temporaryDirectory } from '../node/temporary.ts';
import { mainFile } from './program.ts';
import { Running } from './running.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const MEMBERS = ['alice', 'bob', 'carol', 'dave'];

interface Compose {
  readonly services: Readonly<Record<string, { readonly command: string | readonly string[] }>>;
}

const running: Running[] = [];
afterEach(async () => {
  delete process.env.PQ_PASSWORD;
  await Promise.all(running.splice(0).map((node) => node.stop()));
});

test('the commands of compose.yaml, run without containers, make a network that decides with one validator down', async () => {
  const folder = temporaryDirectory();
  const { services } = parse(readFileSync(join(ROOT, 'compose.yaml'), 'utf8'), { merge: true }) as Compose;
  /** Names of containers and their folders mean nothing here. Ports are those of this test. */
  const here = (command: string): string =>
    command
      .replaceAll('$$', '$')
      .replace('chown -R 1000:1000', 'test -d')
      .replaceAll('/homes', folder)
      .replaceAll(' /policy', ` ${join(ROOT, 'examples/loan-policy')}`)
      .replace('--address $at', '--address 127.0.0.1:$(echo $at | cut -d: -f2)')
      .replaceAll('0.0.0.0:', '127.0.0.1:')
      .replace(/\b(?:500|810)(?=[1-4]\b)/g, (port) => (port === '500' ? '2196' : '2197'));
  process.env.PQ_PASSWORD = 'only for trials';
  writeFileSync(join(folder, 'pq'), `#!/bin/sh\nexec "${process.execPath}" "${mainFile()}" "$@"\n`, { mode: 0o755 });
  const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
  const setUp = () => promisify(execFile)('sh', ['-ec', here(services.setup!.command[0]!)], { env });
  const genesisOf = (name: string): string => join(folder, name, 'genesis.json');
  await setUp();
  // The setup completes when the homes exist and the genesis document does not.
  for (const name of MEMBERS) rmSync(genesisOf(name));
  await setUp();
  // It never makes a second document.
  const genesis = readFileSync(genesisOf('alice'), 'utf8');
  rmSync(genesisOf('alice'));
  await setUp();
  expect(MEMBERS.map((name) => readFileSync(genesisOf(name), 'utf8'))).toEqual(MEMBERS.map(() => genesis));
  for (const name of MEMBERS) running.push(new Running(here(services[name]!.command as string).split(' '), folder));
  await Promise.all(running.map((node) => node.says(/"code":"QUORUM"/)));

  const authorization = `Bearer ${readFileSync(join(folder, 'alice/trial.token'), 'utf8').trim()}`;
  const propose = async (key: string): Promise<unknown> => {
    const data = { amount: 5000, applicant: { risk: 0.1 }, secured: true };
    const body = JSON.stringify({ record: { kind: 'loan', key, data }, wait: '20s' });
    const headers = { authorization, 'content-type': 'application/json' };
    return (await fetch('http://127.0.0.1:21971/pq.v1.Decisions/Propose', { method: 'POST', headers, body })).json();
  };
  expect(await propose('first')).toMatchObject({ state: 'FINAL', accepted: true });
  await running.pop()!.stop('SIGKILL');
  expect(await propose('second')).toMatchObject({ state: 'FINAL', accepted: true });
});
