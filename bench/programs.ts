/**
 * The rates at which programs get decisions: `npm run build && npm run bench:programs -- [--python FILE] [--earlier FOLDER] [--json FILE]`.
 * Four validators have 100 native trees and twelve windows. The ways take turns on this one network, and the first round is not counted.
 * A rate is the median of its turns, and a share is the median of the ratios within each round.
 *
 * `--python`: an interpreter with the dependencies of `python/`. `--earlier`: a built release, whose client sends lone records too.
 */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { percentiles } from '../src/backtest/statistics.ts';
import { headline, report } from '../src/bench/report.ts';
import { loadText, readCpu, shareOfOthers } from '../src/cli/machine-load.ts';
import { table } from '../src/cli/ui/table.ts';
import { connect } from '../src/connect.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { spreadOf } from './figures/spread.ts';
import {
  bareBatches,
  loneRecords,
  pythonBatches,
  singleCalls,
  type Target,
  verifiedCalls,
  type Way,
} from './programs/ways.ts';
import { PQ } from './windows/cards.ts';

const ROUNDS = 5;
/** On a slow machine, no further round begins after this time. */
const LAST_ROUND_MS = 135_000;
const BARE = 'bare batches';

interface Figures {
  readonly perSecond: number;
  readonly medianMs: number;
  /** CPU time for each approved record: the mean of the validators, and the client. */
  readonly validatorUs: number;
  readonly clientUs: number;
  readonly failed: number;
  readonly otherPrograms: number | null;
}

type Round = Record<string, Figures>;

const { values: options } = parseArgs({
  options: { python: { type: 'string' }, earlier: { type: 'string' }, json: { type: 'string' } },
});
const rounds = await RecordsNetwork.run(
  { pq: PQ, validators: 4, trees: 100, isNative: true, hasWindows: true },
  measure,
);
const result = { ...report([]), rounds };
const header = ['way', 'a second', 'share', 'median ms', 'validator µs', 'client µs', 'failed'];
console.log(`\n${table(header, Object.keys(rounds[0]!).map(cellsOf)).join('\n')}`);
console.log(`${rounds.length} rounds. ${headline(result)}`);
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);

async function waysTo(target: Target): Promise<Record<string, Way>> {
  const earlier =
    options.earlier && (await import(pathToFileURL(join(resolve(options.earlier), 'build/connect.js')).href));
  return {
    [BARE]: bareBatches(target),
    'verified propose': await verifiedCalls(target),
    ...(options.python && { 'verified Python': pythonBatches(target, options.python) }),
    'single calls': singleCalls(target),
    'lone record': await loneRecords(target, connect),
    ...(earlier && { 'lone record, earlier client': await loneRecords(target, earlier.connect) }),
  };
}

async function measure(network: RecordsNetwork): Promise<Round[]> {
  const urls = network.ports.map((port) => `http://127.0.0.1:${port}`);
  const ways = Object.entries(await waysTo({ urls, genesis: network.genesis }));
  const all: Round[] = [];
  while (all.length < 2 || (all.length <= ROUNDS && performance.now() < LAST_ROUND_MS)) {
    const round: Round = {};
    // The order alternates, because a turn may leave work for the next one.
    for (const [name, way] of all.length % 2 === 1 ? ways : ways.toReversed()) {
      round[name] = await turnOf(network, way);
      const { perSecond, otherPrograms } = round[name];
      console.log(`round ${all.length}, ${name}: ${perSecond.toFixed(0)} a second; ${loadText(otherPrograms)}`);
    }
    all.push(round);
  }
  return all.slice(1);
}

async function turnOf({ meters }: RecordsNetwork, way: Way): Promise<Figures> {
  const before = await readCpu(meters);
  const usage = process.cpuUsage();
  const { approved, failed, elapsedMs, callsMs, child } = await way();
  const { user, system } = process.cpuUsage(usage);
  const after = await readCpu(meters);
  return {
    perSecond: (1000 * approved) / elapsedMs,
    medianMs: percentiles(callsMs).p50,
    validatorUs: (1000 * (after.ownMs - before.ownMs) - user - system) / meters.length / approved,
    clientUs: (child ? 1000 * child.turnCpuMs : user + system) / approved,
    failed,
    otherPrograms: shareOfOthers(before, { ...after, ownMs: after.ownMs + (child?.wholeCpuMs ?? 0) }),
  };
}

function cellsOf(name: string): string[] {
  const median = (of: (own: Figures, bare: Figures) => number): number =>
    percentiles(rounds.map((round) => of(round[name]!, round[BARE]!))).p50;
  return [
    name,
    spreadOf(rounds.map((round) => round[name]!.perSecond)),
    median((own, bare) => own.perSecond / bare.perSecond).toFixed(2),
    median((own) => own.medianMs).toFixed(1),
    median((own) => own.validatorUs).toFixed(0),
    median((own) => own.clientUs).toFixed(0),
    String(rounds.reduce((sum, round) => sum + round[name]!.failed, 0)),
  ];
}
