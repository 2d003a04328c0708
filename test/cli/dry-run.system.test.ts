import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';
import { runPq, SOON } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { Running } from './running.ts';

const CONFIG = `lists: {barred: {file: home:barred.txt, holds: ids}}
windows: [home:windows.json]
rules:
  payment:
    - {name: barred-payee, when: payee in barred, verdict: veto}
    - {name: large, when: amount > 1000, verdict: reject}
    - {name: often, when: tries > 5, verdict: reject}
    - {otherwise: approve}
tests: {payment: home:tests.csv}
`;
const WINDOWS = '{"kind": "payment", "windows": {"tries": {"by": "payee", "over": "7d", "value": "count"}}}';
const FILES = {
  'p/config.yaml': CONFIG,
  'p/windows.json': WINDOWS,
  'p/barred.txt': 'P-666\nP-667\n',
  'p/tests.csv': 'payee,amount,expect\nP-1,10,approve\nP-1,2000,reject\nP-666,1,veto\n',
  'week.csv': 'ref,payee,amount,time\nA,P-1,10,2026-03-02\nB,P-2,1400,2026-03-03\n',
  'later.csv': 'ref,payee,amount\nC,P-3,1400\n',
};

async function startNode(program?) {
  const folder = folderWith(FILES);
  const [port, api] = await freePorts(2);
  const words = `node --home p --node 1 --validators 1 --port ${port} --api ${api} --model none`;
  const node = new Running(words.split(' '), folder, program);
  onTestFinished(() => node.stop());
  const pq = (line) => runPq(folder, line);
  await vi.waitFor(async () => expect((await pq('status --home p')).stdout).toContain(': ready'), SOON);
  return { folder, node, pq, write: (name, text) => writeFileSync(join(folder, 'p', name), text) };
}

test('a dry run tells the effect of edited files, and leaves no trace', async () => {
  const { folder, node, pq, write } = await startNode();
  const dryRun = () => pq('model reload --home p --dry-run');
  const propose = async (table) => (await pq(`propose ${table} --kind payment --key ref --home p --brief`)).stdout;
  await propose('week.csv');
  expect(await dryRun()).toMatchObject({ code: 0, stderr: expect.stringContaining('would stay the same') });
  const diff = () => pq('policy diff p p week.csv --time time');
  expect(await diff()).toMatchObject({ code: 0 });
  const policy = (await pq('policy show --home p')).stdout;

  write('config.yaml', CONFIG.replace('1000', '1500'));
  expect(await diff()).toMatchObject({ code: 2, stdout: expect.stringContaining('--dry-run --home p') });
  const raised = await dryRun();
  expect(raised.stderr).toContain('The rule large of payment is changed.\n  when: amount > 1000 → amount > 1500\n');
  expect(raised.stderr).toContain('another vote: 1 of 2 (1 from reject to approve).');
  expect(raised.code).toBe(0);

  write('config.yaml', CONFIG.replace('1000', '10000'));
  expect(await dryRun()).toMatchObject({ code: 2, stderr: expect.stringMatching(/10000\n.*refused. TESTS_FAILED/s) });

  write('config.yaml', CONFIG);
  write('windows.json', WINDOWS.replace('7d', '7h'));
  expect((await dryRun()).stderr).toMatch(/over: 7d → 7h\n.*were not compared: 2, because their windows/s);

  write('windows.json', WINDOWS);
  write('barred.txt', 'P-667\nP-3\n');
  expect(await dryRun()).toMatchObject({ code: 2, stderr: expect.stringMatching(/1 removed: P-666.*only stop/s) });

  expect(await propose('later.csv')).toMatch(/C +REJECTED/);
  expect((await pq('policy show --home p')).stdout).toBe(policy);
  expect((await pq('status --home p')).stdout).not.toContain('TESTS_FAILED');
  expect((await pq('audit --home p')).stdout).not.toContain('reload');
  expect(readdirSync(join(folder, 'p'), { recursive: true }).join()).not.toMatch(/\.list|dry-run/);
  expect(node.output).not.toMatch(/MODEL_KEPT|MODEL_RELOADED|TESTS_FAILED/);
});

test('a validator of the last release takes no dry run for a reload', async ({ skip }) => {
  const { folder, pq, write } = await startNode(releasedProgram(LAST_RELEASE, skip));
  write('config.yaml', CONFIG.replace('1000', '1500'));
  expect((await pq('model reload --home p --dry-run')).stderr).toContain('The rule large of payment is changed');
  expect(existsSync(join(folder, 'p/data/reload.json'))).toBe(false);
});

test('without a home, a reload reaches every node of the test network', async () => {
  const folder = folderWith(FILES);
  const pq = (line) => runPq(folder, line);
  expect(await pq('model reload')).toMatchObject({ code: 2, stderr: expect.stringContaining('USAGE_HOME') });
  onTestFinished(() => pq('testnet stop'));
  expect(await pq('testnet start --validators 2 --policy p')).toMatchObject({ code: 0 });
  writeFileSync(join(folder, 'p/barred.txt'), 'P-666\nP-667\nP-3\n');
  expect((await pq('model reload --dry-run')).stderr).toMatch(/^node-1, node-2:\nThe list barred is changed/);
  expect(await pq('model reload')).toMatchObject({ code: 0, stderr: expect.stringContaining('(3 entries)') });
  for (const node of ['node-1', 'node-2'])
    expect((await pq(`propose later.csv --kind payment --home .pq/testnet/${node}`)).stdout).toContain('REFUSED');
  writeFileSync(join(folder, 'p/config.yaml'), 'rules: [');
  expect(await pq('model reload')).toMatchObject({ code: 2, stderr: expect.stringContaining('MODEL_KEPT') });
});
