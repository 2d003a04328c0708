/**
 * Takes the pictures of the page from a live network (`npm run screenshots`): the four banks of the tutorial run in this process, and
 * judge its card payments. Needs a Chromium: set CHROMIUM to its path if it is not found.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parse as parseCsv } from 'csv-parse/sync';
import { type Browser, chromium } from 'playwright-core';
import { parse as parseYaml } from 'yaml';
import { freePorts } from '../src/devnet/ports.ts';
import { withConsensus } from '../src/home/new-genesis.ts';
import { Agent, createGenesis, initHome, type OwnNode, startNode, validatorEntry } from '../src/index.ts';
import { findChromium } from '../test/verify/chromium.ts';
import { indexedPng } from './indexed-png.ts';

const BANKS = ['alice', 'bob', 'carol', 'dave'];
const PAYMENTS_PER_SECOND = 8;
/** Time in which the charts of the last minute fill up. */
const WARM_UP_MS = 62_000;
/** Votes fade in. */
const SETTLE_MS = 400;
const MAX_TRIES = 50;
const SIZE = { width: 1440, height: 900 };
const PICTURES = { 'page-light.png': 'light', 'page-dark.png': 'dark' } as const;

const fileOf = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));
const tutorialFile = (name: string): string => fileOf(`examples/tutorial/${name}`);

async function startNodes(folder: string): Promise<OwnNode[]> {
  const ports = await freePorts(BANKS.length);
  const members = BANKS.map((name, i) => ({ name, seed: randomBytes(32), endpoint: `127.0.0.1:${ports[i]}` }));
  const validators = members.map(({ seed, name, endpoint }) => validatorEntry(seed, { name, endpoint }));
  const genesis = withConsensus(createGenesis({ chainName: 'Banks check card payments for fraud', validators }), 3);
  const nodes: OwnNode[] = [];
  for (const { name, seed, endpoint } of members) {
    const home = join(folder, name);
    mkdirSync(home);
    await initHome(home, { genesis, seed });
    const { thresholds } = parseYaml(readFileSync(tutorialFile(`${name}.yaml`), 'utf8'));
    const settings = { models: [tutorialFile(`${name}.txt`)], thresholds, listen: endpoint, signer: 'wasm' as const };
    nodes.push(
      await startNode({
        agent: new Agent(),
        home,
        seed,
        ...settings,
        ...(nodes.length === 0 && { api: 0, openApi: true }),
      }),
    );
  }
  await Promise.all(nodes.map((node) => node.ready()));
  return nodes;
}

/** The banks take turns to send a payment. */
async function pay(nodes: readonly OwnNode[], signal: AbortSignal): Promise<void> {
  const rows = parseCsv<Record<string, number>>(readFileSync(tutorialFile('labelled.csv')), {
    columns: true,
    cast: true,
  });
  const answers: Promise<unknown>[] = [];
  for (const [i, { label: _, python_p: __, ...data }] of rows.entries()) {
    if (signal.aborted) break;
    answers.push(nodes[i % nodes.length]!.propose({ kind: 'card', key: `payment ${i + 1}`, data }));
    await delay(1000 / PAYMENTS_PER_SECOND);
  }
  await Promise.all(answers);
}

async function take(browser: Browser, url: string, colorScheme: 'light' | 'dark'): Promise<Buffer> {
  const page = await browser.newPage({ viewport: SIZE, colorScheme });
  await page.goto(url);
  await page.getByText('is proved').waitFor();
  // A rejected payment shows best what the models look for. The key 5 shows the end of the last phase.
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('5');
    if ((await page.innerText('#outcome')).includes('Rejected')) break;
    await delay(SETTLE_MS);
  }
  await page.locator('#subject').getByText('amount').waitFor();
  await page.getByText('“Rejected” is proved').waitFor();
  await delay(SETTLE_MS);
  const png = await page.screenshot();
  const blank = await browser.newPage();
  // A canvas decodes the picture, so that it can be written with fewer colours.
  const pixels = await blank.evaluate<string>(`(async () => {
    const image = await createImageBitmap(await (await fetch('data:image/png;base64,${png.toString('base64')}')).blob());
    const context = new OffscreenCanvas(image.width, image.height).getContext('2d');
    context.drawImage(image, 0, 0);
    const { data } = context.getImageData(0, 0, image.width, image.height);
    let text = '';
    for (let at = 0; at < data.length; at += 8192) text += String.fromCharCode(...data.subarray(at, at + 8192));
    return btoa(text);
  })()`);
  return indexedPng(SIZE.width, SIZE.height, Buffer.from(pixels, 'base64'));
}

const executablePath = findChromium();
if (executablePath === undefined) throw new Error('No Chromium was found: set CHROMIUM to its path.');
const folder = mkdtempSync(join(tmpdir(), 'pq-screenshots-'));
const stop = new AbortController();
const nodes = await startNodes(folder);
const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
const browser = await chromium.launch({ executablePath, args });
try {
  const paying = pay(nodes, stop.signal);
  // The view of a node begins with its first reader.
  const first = await browser.newPage();
  await first.goto(nodes[0]!.api!);
  await delay(WARM_UP_MS);
  for (const [name, scheme] of Object.entries(PICTURES)) {
    const file = fileOf(`docs/${name}`);
    writeFileSync(file, await take(browser, nodes[0]!.api!, scheme));
    console.log(`${file}: ${Math.ceil(statSync(file).size / 1024)} KB`);
  }
  stop.abort();
  await paying;
} finally {
  await browser.close();
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true, force: true });
}
