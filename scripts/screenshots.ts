/**
 * Takes the pictures of the page from a live network (`npm run screenshots`): four validators in this process judge payments with the
 * models that ship, and train a shared model on their own labels. Needs a Chromium: set CHROMIUM to its path if it is not found.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type Browser, chromium } from 'playwright-core';
import { shippedModel } from '../src/cli/devnet/launch.ts';
import { readPayments } from '../src/cli/devnet/records.ts';
import { replay } from '../src/cli/devnet/replay.ts';
import { TransferDesk } from '../src/cli/devnet/transfers.ts';
import { networkOf } from '../src/cli/network.ts';
import { Client } from '../src/client/client.ts';
import { linkTo } from '../src/client/qzmq-link.ts';
import { Agent, initHome, OnnxModel, type OwnNode, startNode } from '../src/index.ts';
import { devnetSeed } from '../src/node/devnet.ts';
import { findChromium } from '../test/verify/chromium.ts';
import { indexedPng } from './indexed-png.ts';

const VALIDATORS = 4;
const PAYMENTS_PER_SECOND = 12;
/** Time in which the charts of the last minute fill up, and the shared model learns. */
const WARM_UP_MS = 90_000;
/** Votes fade in. */
const SETTLE_MS = 400;
const SIZE = { width: 1440, height: 900 };
const PICTURES = { 'page-light.png': 'light', 'page-dark.png': 'dark' } as const;

const fileOf = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));
const records = await readPayments(fileOf('data/origins.csv'));

async function startNodes(folder: string): Promise<OwnNode[]> {
  const { genesis } = await networkOf({ validators: VALIDATORS });
  const nodes: OwnNode[] = [];
  for (let i = 0; i < VALIDATORS; i++) {
    const home = join(folder, `node-${i + 1}`);
    mkdirSync(home);
    await initHome(home, { genesis, seed: devnetSeed(i) });
    const agent = new Agent();
    agent.addModel(await OnnxModel.open(shippedModel(i + 1)));
    const peers = nodes.map(({ address }) => address);
    nodes.push(
      await startNode({ agent, home, seed: devnetSeed(i), signer: 'wasm', peers, ...(i === 0 && { api: 0 }) }),
    );
  }
  await Promise.all(nodes.map((node) => node.ready()));
  for (const [i, { origin, positive }] of records.entries()) {
    const input = { kind: 'transaction', data: { origin } };
    nodes[i % VALIDATORS]!.addTrainingData({ input, label: positive === true ? 'reject' : 1 });
  }
  return nodes;
}

async function pay(nodes: readonly OwnNode[], signal: AbortSignal): Promise<void> {
  const network = await networkOf({ validators: VALIDATORS });
  const connect = ({ address }: OwnNode) => Client.connect({ connect: linkTo(address, network.committee) });
  const clients = await Promise.all(nodes.map(connect));
  const desk = new TransferDesk(network);
  const build = desk.build.bind(desk);
  // More than the time that it takes: it is stopped.
  await replay(clients, [...records, ...records], { rate: PAYMENTS_PER_SECOND, build, onOutcome: () => {}, signal });
  await Promise.all(clients.map((client) => client.close()));
}

async function take(browser: Browser, url: string, colorScheme: 'light' | 'dark'): Promise<Buffer> {
  const page = await browser.newPage({ viewport: SIZE, colorScheme });
  await page.goto(url);
  await page.getByText('is proved').waitFor();
  // The end of the last phase: the whole story of one decision.
  await page.keyboard.press('5');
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
