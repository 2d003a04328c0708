import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { readGenesis } from '../../src/home/home.ts';
import { knownTerms } from '../../src/home/known-terms.ts';
import { runPq, SOON } from '../cli/members.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

const files = filesOf('terms-1');
const { token, policy, ids, terms } = files.json('facts.json');
/** The records are older than the first retention, and younger than the amended one. */
const THEN_MS = Date.parse('2024-08-01T09:00:00Z');

function unpacked() {
  const folder = temporaryDirectory();
  execFileSync('tar', ['-x', '-C', folder], { input: brotliDecompressSync(readFileSync(files.path('home.tar.br'))) });
  return folder;
}

test('the copy of the terms in format 1 is read', async () => {
  const home = join(unpacked(), 'alice');
  expect(knownTerms(await readGenesis(home), home)).toMatchObject({ count: 2, added: ['second'], retired: ['first'] });
});

test.for(['a snapshot', 'its first commit'])('an amended home keeps its terms and records from %s on', async (from) => {
  const folder = unpacked();
  if (from !== 'a snapshot') rmSync(join(folder, 'alice/data/snapshots'), { recursive: true });
  const environment = {
    PQ_PASSWORD: 'fixture password',
    CLOCK_SHIFT_MS: String(THEN_MS - Date.now()),
    NODE_OPTIONS: `--import=${new URL('shifted-clock.ts', import.meta.url)}`,
  };
  const pq = async (words) => (await runPq(folder, `${words} --home alice`, undefined, environment)).stdout;
  const [own, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const args = ['start', '--home', 'alice', '--listen', own, '--advertise', own, '--api', api];
  const node = new Running(args, folder, undefined, environment);
  onTestFinished(() => node.stop('SIGKILL'));
  const call = (method, request) => new HttpNode(`http://${api}`, token).call(method, request, 30_000);
  await expect.poll(() => call('Status', {}), SOON).toMatchObject({ ready: true });

  expect(JSON.parse(await pq('status --json')).terms).toEqual(terms);
  const record = { kind: 'order', key: 'later', data: { note: 'x'.repeat(20_000) } };
  expect(await call('Propose', { record, wait: '20s' })).toMatchObject({ act: 'YES' });
  for (const [key, id] of Object.entries(ids))
    expect(await call('Get', { id, votes: true })).toMatchObject({ act: 'YES', record: { key } });
  expect(await pq(`policy show ${policy}`)).toContain('Is this message a threat?');
  await node.stop();
  expect(JSON.parse(await pq('store check --json'))).toMatchObject({ ok: true });
});
