import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { findTarget } from '../../src/cli/propose/target.ts';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { readKeystore } from '../../src/store/keystore.ts';
import { PATIENCE, Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { released, releasedJson } from './release.ts';

const GOOD = { amount: 5000, applicant: { risk: 0.1 }, secured: true };
let folder = '';

beforeEach(() => {
  vi.stubEnv('PQ_PASSWORD', 'fixture password');
  vi.stubEnv('PQ_OPEN_API', 'true');
  folder = temporaryDirectory();
  execFileSync('tar', ['-xzf', released('home.tar.gz'), '-C', folder]);
  for (const model of ['loan.json', 'learned.json']) copyFileSync(released(model), join(folder, model));
});

async function pq(...args: string[]) {
  const run = new Running(args, folder);
  expect(await run.code(), run.output).toBe(0);
  return run.output;
}

test('a home of release 0.1.0-b starts, answers as then, decides, and stays whole', PATIENCE, async () => {
  const [port, api] = await freePorts(2);
  const node = new Running(['start', '--home', 'home', '--listen', `127.0.0.1:${port}`, '--api', `${api}`], folder);
  onTestFinished(() => node.stop('SIGKILL'));
  await node.says(/"code":"STARTED"/);
  expect(node.output).toContain('"snapshot":80');
  const url = `http://127.0.0.1:${api}`;
  await expect.poll(async () => (await fetch(`${url}/readyz`)).text(), { timeout: 30_000 }).toBe('ok\n');
  expect((await findTarget({ api: [], home: join(folder, 'home') })).nodes).toMatchObject([{ url }]);
  const network = await connect(url, { genesis: releasedJson('genesis.json') });

  for (const name of ['approved.json', 'rejected.json', 'next-epoch.json']) {
    const { id, accepted, decision, record } = releasedJson(name);
    const outcome = await network.get(id, { votes: true });
    expect(outcome, name).toMatchObject({ id, accepted, decision, record, verified: true });
  }
  const { id } = releasedJson('approved.json');

  expect(await network.propose({ kind: 'loan', key: 'new', data: GOOD })).toMatchObject({ accepted: true });
  const again = network.propose({ kind: 'loan', key: 'approved', data: { ...GOOD, amount: 1 } });
  await expect(again).rejects.toMatchObject({ code: 'KEY_TAKEN' });

  // The first epoch was copied from the block log.
  await pq('checkpoint', '--api', url, '--out', 'checkpoint.json');
  await pq('proof', id, '--api', url, '--checkpoint', 'checkpoint.json', '--out', 'proof.json');
  const trust = ['--genesis', released('genesis.json'), '--epochs', released('epochs.bin')];
  const shown = JSON.parse(await pq('verify', 'proof.json', ...trust, '--checkpoint', 'checkpoint.json', '--json'));
  expect(shown).toMatchObject({ decision: { id }, checkpoint: { covers: true } });

  await node.stop('SIGINT');
  const report = JSON.parse(await pq('store', 'check', '--home', 'home', '--json'));
  expect(report).toMatchObject({ ok: true, commits: { first: 1 }, decisions: 20 });
});

test('a backup and exported keys of release 0.1.0-b hold the keys of their home', async () => {
  const seed = await readKeystore(join(folder, 'home/keystore.json'), 'fixture password');
  expect(await readKeystore(join(folder, 'backup/keystore.json'), 'fixture password')).toEqual(seed);
  expect(await readKeystore(join(folder, 'keys.json'), 'export password')).toEqual(seed);
});

test('a model that release 0.1.0-b learned gives the scores that it gave then', PATIENCE, async () => {
  const output = await pq('model', 'score', 'learned.json', released('records.csv'));
  expect(output).toContain(readFileSync(released('learned-scores.csv'), 'utf8'));
});

test('pq verify accepts the answers that release 0.1.0-b gave', PATIENCE, async () => {
  const trust = ['--genesis', released('genesis.json'), '--epochs', released('epochs.bin'), '--json'];
  for (const name of ['approved.json', 'rejected.json', 'next-epoch.json']) {
    const { id, decision } = releasedJson(name);
    expect(JSON.parse(await pq('verify', released(name), ...trust))).toMatchObject({
      verified: true,
      decision: { id, decision },
    });
  }
});
