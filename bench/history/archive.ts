/** The rows of the decision archive. */
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { percentiles } from '../../src/backtest/statistics.ts';
import { spreadOf } from '../figures/spread.ts';
import { fill, PER_SEGMENT } from './filled.ts';
import { makeOldHome } from './old-home.ts';
import type { ReadingFigures } from './reading.ts';
import { made, type Row } from './rows.ts';

const READING = fileURLToPath(new URL('./reading.ts', import.meta.url));
/** Restarts of each home. A time is the median of them. */
const RUNS = 3;

/** `folder` holds the archives. Those of an earlier run are used again. */
export async function archiveRows(folder: string, isQuick: boolean): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [rate, perSegment] of Object.entries(PER_SEGMENT)) {
    const count = perSegment * (isQuick ? 20 : 200);
    const archive = await made(join(folder, `archive-${count}`), (path) => fill(path, count, perSegment));
    const bytes = readdirSync(archive).reduce((sum, name) => sum + 512 * statSync(join(archive, name)).blocks, 0);
    rows.push({
      what: `disk for each decision without its body, at ${rate} a second`,
      measured: `${Math.round(bytes / count)} bytes`,
      goal: 'at most 300',
      isMet: bytes / count <= 300,
    });
  }
  const counts = isQuick ? [20_000, 200_000] : [1_000_000, 10_000_000];
  const homes: string[] = [];
  for (const count of counts) homes.push(await made(join(folder, `home-${count}`), (path) => makeOldHome(path, count)));
  // The first start caches the compiled source. Node.js would else keep its TypeScript compiler in memory, which a built `pq` never loads.
  reading(homes[0]!, counts[0]!, true);
  // The two homes take turns, so that a change of the machine's speed affects both.
  const runs = Array.from({ length: RUNS }, () => homes.map((home, i) => reading(home, counts[i]!, isQuick)));
  const compared = (what: string, unit: string, pick: (figures: ReadingFigures) => number): Row => {
    const values = homes.map((_, i) => runs.map((run) => pick(run[i]!)));
    const [few = 0, many = 0] = values.map((each) => percentiles(each).p50);
    return {
      what: `${what}, with ${counts.map((count) => count.toLocaleString('en')).join(' and ')} decisions`,
      measured: `${values.map((each) => spreadOf(each)).join(' and ')} ${unit}`,
      goal: 'at most twice',
      isMet: many <= 2 * few,
    };
  };
  for (const name of Object.keys(runs[0]![0]!.calls)) rows.push(compared(name, 'µs', ({ calls }) => calls[name]!));
  rows.push(compared('a restart', 'ms', ({ restartMs }) => restartMs));
  const megabytes = Math.max(...runs.flat().map(({ rssBytes }) => rssBytes)) / 1e6;
  const what = `most memory, with a ${isQuick ? 'small' : 'full'} key table`;
  return [...rows, { what, measured: `${megabytes.toFixed(0)} MB`, goal: 'below 400', isMet: megabytes < 400 }];
}

function reading(home: string, count: number, isQuick: boolean): ReadingFigures {
  const args = [READING, home, `${count}`, isQuick ? '300' : '3000'];
  const env = { ...process.env, NODE_COMPILE_CACHE: join(home, '..', 'compiled') };
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', env })) as ReadingFigures;
}
