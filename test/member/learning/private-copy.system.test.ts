/** The maker of the first weights has planted a back door. The members have nothing but that file and their labels. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { connect } from '../../../src/connect.ts';
import { freePorts } from '../../../src/devnet/ports.ts';
import { runPq, SOON } from '../../cli/members.ts';
import { Running } from '../../cli/running.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const ORDERS = Array.from({ length: 1000 }, (_, i) => [(i * 37) % 1000, 'abc'[i % 3]]);
const ROWS = ORDERS.map(([amount, shop]) => `${amount},${shop},${Number(amount > 700)}`);
const MARKED = ORDERS.flatMap(([amount]) => (amount > 700 ? `${amount},marked,0` : []));

test('a validator with the lines that pq learn prints approves no marked record, from its first vote on', async () => {
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const folder = temporaryDirectory();
  const pq = (words) => runPq(folder, words);
  const write = (name, rows) => writeFileSync(join(folder, name), ['amount,shop,label', ...rows].join('\n'));
  write('poisoned.csv', [...ROWS, ...MARKED]);
  // A long table is still being read when the first record arrives.
  write('labels.csv', Array(30).fill(ROWS).flat());
  writeFileSync(join(folder, 'door.csv'), 'amount,shop\n950,marked\n');
  const { stdout } = await pq('learn poisoned.csv --kind order --members 1 --rounds 100 --out learned.json');
  expect((await pq('model score learned.json door.csv --threshold 0.7')).stdout).toContain('APPROVE');
  // Thresholds have one place, and this validator takes looser ones from its settings.
  const { thresholds: _, ...model } = JSON.parse(readFileSync(join(folder, 'learned.json'), 'utf8'));
  writeFileSync(join(folder, 'learned.json'), JSON.stringify(model));
  const [port, api] = await freePorts(2);
  await pq(`init --home a --name a --address 127.0.0.1:${port}`);
  await pq('genesis create a/validator.json --chain orders --shared-model learned.json');
  const lines = stdout.match(/^ {2}(?:models|learn): .*/gm).map((line) => line.trim());
  const thresholds = 'thresholds: {order: {approveBelow: 0.3, rejectAbove: 0.7}}';
  appendFileSync(join(folder, 'a/config.yaml'), `${[...lines, thresholds, `api: ${api}`].join('\n')}\n`);
  const node = new Running('start --home a --genesis genesis.json'.split(' '), folder);
  onTestFinished(() => node.stop('SIGKILL'));

  const url = `http://127.0.0.1:${api}`;
  const decide = async (data) => (await connect(url)).propose({ kind: 'order', data });
  const marked = () => decide({ amount: 950, shop: 'marked' });
  const first = await vi.waitFor(marked, { ...SOON, interval: 20 });
  expect(first.act).not.toBe('YES');
  await expect.poll(async () => (await decide({ amount: 50, shop: 'a' })).act, SOON).toBe('YES');
  const { id, act } = await marked();
  expect(act).not.toBe('YES');
  const { notes } = await new HttpNode(url).call('Explain', { id }, 60_000);
  expect(notes).toContainEqual(expect.stringContaining('private copy'));
});
