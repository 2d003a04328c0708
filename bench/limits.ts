/**
 * Measures what limits cost: `npm run build && npm run bench -- limits [--against FOLDER] [--filter POLICY,…] [--quick]`. It needs Linux.
 * Four validators have 150 trees and fourteen windows. A second network gets the same loads in alternating turns. It has the policy `none`,
 * or the same policy and the built package in the folder.
 *
 *   card      a veto reads the window of the card, of which there are 100 000
 *   merchant  another veto reads the window of the merchant too, and one merchant gets every fifth payment
 *   none      the only veto reads no window; without a folder, both networks are equal, and the ratios show the noise
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { SeededRandom } from '../src/sim/random.ts';
import { RecordsClient } from './consensus/records/load.ts';
import { spreadOf } from './figures/spread.ts';
import { THIS_BUILD } from './pace/setup.ts';
import { CardNetwork } from './tables/card-network.ts';
import { CARD_WINDOWS } from './windows/cards.ts';

const APPROVED_SUM = { over: '1d', value: 'sum(amount)', only: 'approved' };
const WINDOWS = {
  ...CARD_WINDOWS,
  spent: { by: 'customer', ...APPROVED_SUM },
  takings: { by: 'terminal', ...APPROVED_SUM },
};
/** No payment reaches these limits, so that both networks approve the same. */
const VETOES: Record<string, string[]> = {
  card: ['spent + amount > 100000'],
  merchant: ['spent + amount > 100000', 'takings + amount > 1000000000'],
  none: ['amount > 100000'],
};
/** At the first rate, most records are final before the next one is sent. */
const RATES = [10, 1600];

interface Setup {
  readonly build: string;
  readonly policy: string;
}

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    filter: { type: 'string', default: Object.keys(VETOES).join() },
    quick: { type: 'boolean' },
  },
});
const { turns, seconds, records } = values.quick
  ? { turns: 3, seconds: 1, records: 2000 }
  : { turns: 6, seconds: 5, records: 10_000 };
const folder = mkdtempSync(join(tmpdir(), 'pq-limits-'));
/** For each figure, the values of both networks in the order of the turns. */
const figures = new Map<string, number[][]>();

function note(figure: string, network: number, value: number): void {
  if (!figures.has(figure)) figures.set(figure, [[], []]);
  figures.get(figure)![network]!.push(value);
}

function setupsFor(policy: string): Setup[] {
  const own = { build: THIS_BUILD, policy };
  return [own, values.against === undefined ? { ...own, policy: 'none' } : { ...own, build: resolve(values.against) }];
}

function payments(): (serial: number) => string {
  const random = new SeededRandom(1);
  return (serial) => {
    const terminal = random.chance(0.2) ? 0 : random.below(10_000);
    const data = {
      time: new Date().toISOString(),
      customer: random.below(100_000),
      terminal,
      amount: random.below(100),
    };
    return JSON.stringify({ kind: 'card', key: `P${serial}`, data });
  };
}

async function inTurns(work: (network: number) => Promise<void>): Promise<void> {
  for (let turn = 0; turn < turns; turn++) for (const network of turn % 2 === 0 ? [0, 1] : [1, 0]) await work(network);
}

async function measure(policy: string, clients: readonly RecordsClient[]): Promise<void> {
  for (const client of clients) await client.saturate(2 * records);
  await inTurns(async (network) => {
    const client = clients[network]!;
    const cpuMs = await client.cpuMs();
    const beganMs = performance.now();
    const approved = await client.saturate(records);
    note(`${policy}: approved in a second`, network, (1000 * approved) / (performance.now() - beganMs));
    note(
      `${policy}: a validator's CPU time for a record, µs`,
      network,
      (1000 * ((await client.cpuMs()) - cpuMs)) / approved,
    );
  });
  for (const rate of RATES)
    await inTurns(async (network) => {
      const { latencyMs, refused, lost } = await clients[network]!.load(rate, seconds);
      note(`${policy}: median at ${rate} a second, ms`, network, latencyMs.p50);
      note(`${policy}: p99 at ${rate} a second, ms`, network, latencyMs.p99);
      if (refused + lost > 0)
        console.log(`${policy}, network ${network + 1}, ${rate} a second: ${refused} refused, ${lost} lost`);
    });
}

/** Starts the remaining networks one after another, and measures when all run. */
async function startAfter(policy: string, started: readonly RecordsClient[]): Promise<void> {
  const setup = setupsFor(policy)[started.length];
  if (setup === undefined) return measure(policy, started);
  const { build } = setup;
  const rules = join(folder, `${setup.policy}.yaml`);
  const vetoes = VETOES[setup.policy]!.map((when) => ({ when, verdict: 'veto' }));
  writeFileSync(rules, JSON.stringify({ rules: { card: vetoes } }));
  await CardNetwork.run({ build, folder, windows: WINDOWS, settings: ['--rules', rules] }, async ({ network }) =>
    startAfter(policy, [...started, await RecordsClient.connect(network, build, payments())]),
  );
}

try {
  const policies = values.filter.split(',');
  if (!policies.every((name) => Object.hasOwn(VETOES, name)))
    throw new Error(`--filter takes ${Object.keys(VETOES).join(', ')}.`);
  for (const policy of policies) await startAfter(policy, []);
} finally {
  const rows = Array.from(figures, ([name, [own = [], other = []]]) => {
    const ratios = own.map((value, turn) => value / other[turn]!);
    return [name, spreadOf(own), spreadOf(other), spreadOf(ratios, 2)];
  });
  const header = ['figure', 'this build', values.against === undefined ? 'with none' : 'the other', 'ratio'];
  console.log([...table(header, rows), headline(report([]))].join('\n'));
  rmSync(folder, { recursive: true });
}
