import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Agent, type OwnNode, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { findChromium } from '../verify/chromium.ts';
import { run, runScript } from './run.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CHROMIUM = findChromium();
const works = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0;

let node: OwnNode;
/** Serves the page, as a program of its user would. */
const site = createServer((_, response) => {
  response.writeHead(200, { 'content-type': 'text/html' }).end(here('page.html'));
});

/** An example with the address of the node of this test. */
function here(name: string): string {
  return readFileSync(join(ROOT, 'examples', name), 'utf8').replaceAll('http://localhost:8101', node.api!);
}

/** The folder of an example, in which it can be run. */
function copyOf(name: string): string {
  const folder = temporaryDirectory();
  const file = name.split('/').at(-1)!;
  cpSync(join(ROOT, 'examples', name, '..'), folder, { recursive: true });
  writeFileSync(join(folder, file), here(name));
  return folder;
}

beforeAll(async () => {
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
  const agent = new Agent();
  await agent.loadModel(join(ROOT, 'models/origin-1.onnx'));
  const origins = [`http://127.0.0.1:${(site.address() as AddressInfo).port}`];
  node = await startNode({ agent, api: { port: 0, origins } });
});
afterAll(async () => {
  await node?.stop();
  site.closeAllConnections();
  site.close();
});

test.skipIf(!works('curl', '--version'))('curl.sh prints a certified decision (skipped without curl)', async () => {
  const outcome = JSON.parse(await run('sh', ['curl.sh'], copyOf('curl.sh')));
  expect(outcome).toMatchObject({ state: 'FINAL', accepted: true, decision: 'APPROVED' });
});

test.each([
  ['typescript/propose.ts', 'APPROVED YES'],
  ['typescript/own-node.ts', /^APPROVED YES\nfinal in commit \d+$/],
  ['typescript/publish.ts', 'fx.eur 1.08 from the exchange'],
  ['payment/screen.ts', /^SALARY.* APPROVED 100 %\nINV.* REJECTED 8\d %\nDONATION.* REJECTED 9\d %$/],
  ['choice/main.ts', 'Of air, sea and rail: rail\nAsked again: rail\nOf air and sea: no agreement'],
  [
    'ledger/main.ts',
    /^80 to shop.*YES.*OK\n80 to cafe.*YES.*NO_FUNDS\n.*NO,.*nothing\n.*"shop":80,"treasury":20}\nVerified.* [0-9a-f]{64}, and 4 members/,
  ],
  [
    'cards/banks.ts',
    /^Approved: 120 of 120.*\nAlice reports.*\n.*terminal-0: REJECTED\n.*terminal-5: APPROVED\nAlice corrects.*\n.*terminal-0: APPROVED\n.*Payment 9 is rejected\.$/,
  ],
  [
    'ai-consensus.ts',
    new RegExp(
      [
        '^Before learning, a block of 9000 is EXPIRED',
        'Model weights updated: the state of round \\d00 is in force',
        'Shared hallucination synchronized: 4 agents, 1 hash, [0-9a-f]{64}',
        "Bob's opinion on a block of 42: approve",
        'After learning, a block of 9000 is REJECTED$',
      ].join('\\n'),
    ),
  ],
])('%s runs and prints what it says', async (name, said) => {
  expect((await runScript(name.split('/').at(-1)!, copyOf(name))).trim()).toMatch(said);
});

test.skipIf(CHROMIUM === undefined)('page.html shows a certified decision (skipped without Chromium)', async () => {
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  const browser = await chromium.launch({ executablePath: CHROMIUM!, args });
  try {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
    await page.click('button');
    await page.waitForFunction('document.querySelector("output").value !== ""');
    expect(await page.evaluate('document.querySelector("output").value')).toBe('APPROVED YES');
  } finally {
    await browser.close();
  }
});

test('no example needs more than ten lines of code to submit a record', () => {
  for (const name of ['curl.sh', 'python/propose.py', 'typescript/propose.ts']) {
    const lines = readFileSync(join(ROOT, 'examples', name), 'utf8').split('\n');
    expect(lines.filter((line) => !/^\s*(?:$|#|\/[/*]|""")/.test(line)).length, name).toBeLessThanOrEqual(10);
  }
});
