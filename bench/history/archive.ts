/** The rows of the decision archive. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MAX_RECORD_KEYS } from '../../src/app/records.ts';
import { homePaths, initHome } from '../../src/node/home.ts';
import { createGenesis, validatorEntry } from '../../src/node/new-genesis.ts';
import { fill } from './filled.ts';
import type { ReadingFigures } from './reading.ts';

/** Decisions in a segment of 5 000 commits, at one record a second and at fifty. */
const PER_SEGMENT = { 1: 250, 50: 1400 } as const;
const READING = fileURLToPath(new URL('./reading.ts', import.meta.url));

export interface Row {
  readonly what: string;
  readonly measured: string;
  readonly goal: string;
  readonly isMet: boolean;
}

export async function archiveRows(isQuick: boolean): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [rate, perSegment] of Object.entries(PER_SEGMENT)) {
    const count = perSegment * (isQuick ? 20 : 200);
    const bytes = await inDirectory(async (directory) => {
      await fill(directory, count, perSegment);
      return readdirSync(directory).reduce((sum, name) => sum + 512 * statSync(join(directory, name)).blocks, 0);
    });
    const what = `disk for each decision without its body, at ${rate} a second`;
    rows.push({
      what,
      measured: `${Math.round(bytes / count)} bytes`,
      goal: 'at most 300',
      isMet: bytes / count <= 300,
    });
  }
  const count = isQuick ? 20_000 : 1_000_000;
  const [few, many] = [await reading(count, isQuick), await reading(10 * count, isQuick)];
  const compared = (what: string, a: number, b: number, unit: string): Row => ({
    what: `${what}, with ${count.toLocaleString('en')} decisions and ten times as many`,
    measured: `${a.toFixed(0)} and ${b.toFixed(0)} ${unit}`,
    goal: 'at most twice',
    isMet: b <= 2 * a,
  });
  for (const name of Object.keys(few.searches))
    rows.push(compared(name, few.searches[name]!, many.searches[name]!, 'µs'));
  const opening = `(the archive: ${few.openMs.toFixed(0)} and ${many.openMs.toFixed(0)} ms)`;
  rows.push(compared('a restart', few.restartMs, many.restartMs, `ms ${opening}`));
  const megabytes = many.rssBytes / 1e6;
  const what = `most memory with the larger archive and a ${isQuick ? 'small' : 'full'} key table`;
  return [...rows, { what, measured: `${megabytes.toFixed(0)} MB`, goal: 'below 400', isMet: megabytes < 400 }];
}

function reading(count: number, isQuick: boolean): Promise<ReadingFigures> {
  return inDirectory(async (home) => {
    const seed = new Uint8Array(32).fill(1);
    await initHome(home, {
      seed,
      genesis: createGenesis({ chainName: 'history', validators: [validatorEntry(seed, { name: 'one' })] }),
    });
    await fill(homePaths(home).archive, count, PER_SEGMENT[50]);
    const sizes = [count, isQuick ? 300 : 5000, isQuick ? 4096 : MAX_RECORD_KEYS].map(String);
    return JSON.parse(
      execFileSync(process.execPath, [READING, home, ...sizes], { encoding: 'utf8' }),
    ) as ReadingFigures;
  });
}

async function inDirectory<Result>(work: (directory: string) => Promise<Result>): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), 'pq-history-'));
  try {
    return await work(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
