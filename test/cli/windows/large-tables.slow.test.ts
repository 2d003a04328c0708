import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, truncateSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { GroupBuckets } from '../../../src/backtest/windows/group-buckets.ts';
import { LiveGroups } from '../../../src/backtest/windows/live-groups.ts';
import { forLargeTable, openWindowed } from '../../../src/backtest/windows/windowed-table.ts';
import { ReadingProgress } from '../../../src/cli/model/output.ts';
import { Terminal } from '../../../src/cli/ui/terminal.ts';
import { extend } from '../../../src/records/windows/page.ts';
import { LARGE } from '../../../src/tables/limits.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { fileOf, readFile } from '../../tables/files.ts';
import { mainFile } from '../program.ts';

const WINDOWS = {
  spent: { by: 'card', over: '1h', value: 'sum(amount)' },
  frauds: { by: 'card', over: '1d', value: 'reported' },
};
const optionsWith = (more = {}) => ({
  windows: fileOf(JSON.stringify({ kind: 'card', time: 'time', windows: WINDOWS })),
  label: 'fraud',
  labelDelay: 60_000,
  ...more,
});
const lineAt = (i) =>
  `${new Date(Date.UTC(2024, 0) + 1000 * i).toISOString()},${i % 7},${(i % 13) / 10},${Number(i % 5 === 0)}`;
const linesOf = (from, to) => Array.from({ length: to - from }, (_, i) => lineAt(from + i));
const csvOf = (lines) => ['time,card,amount,fraud', ...lines].join('\n');
const fingerprintOf = (id) => Float64Array.of((id * 0x9e3779b97) % 2 ** 48, id);

async function valuesOf(lines, more) {
  const table = await openWindowed(fileOf(csvOf(lines)), optionsWith(more));
  return Array.fromAsync(table.rows(), ({ values }) => values);
}

function argumentsFor(table) {
  const flags = ['--windows', optionsWith().windows, '--label', 'fraud', '--label-delay', '1min'];
  return [mainFile(), 'model', 'features', table, ...flags];
}

test('a table that is split by time gives the values of the whole, if its earlier parts are the history', async () => {
  const whole = await valuesOf(linesOf(0, 6000));
  const parts = [csvOf(linesOf(0, 2000)), gzipSync(csvOf(linesOf(2000, 4000))), csvOf(linesOf(9000, 9010))];
  const history = parts.flatMap((part) => ['--history', fileOf(part)]);
  const args = [...argumentsFor(fileOf(csvOf(linesOf(4000, 6000)))), ...history];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  const lines = stdout.trim().split('\n').slice(1);
  expect(status).toBe(0);
  expect(lines.map((line) => line.split(',').slice(3, 5).map(Number))).toEqual(whole.slice(4000));
  expect(stderr).toContain(`The history ${history.at(-1)}: Left out, so that nothing counts twice: 10 rows`);
});

test('a history is refused if it has one file twice, or if none of its files has an earlier row', async () => {
  const text = csvOf(linesOf(0, 10));
  await expect(valuesOf(linesOf(10, 20), { history: [fileOf(text), fileOf(gzipSync(text))] })).rejects.toThrow(
    'count twice',
  );
  const later = [30, 40].map((from) => fileOf(csvOf(linesOf(from, from + 5))));
  await expect(valuesOf(linesOf(10, 20), { history: later })).rejects.toThrow('No row can be counted');
});

test.each([
  [0, 10, 0],
  [0, 11, 1],
  [0, 13, 1],
  [12, 15, 1],
  [20, 25, 0],
])('a history of the seconds %i to %i, beside one of 10 to 20, gets %i remarks on it', async (from, to, count) => {
  const history = [linesOf(10, 20), linesOf(from, to)].map((lines) => fileOf(csvOf(lines)));
  const { notes } = await openWindowed(fileOf(csvOf(linesOf(30, 40))), optionsWith({ history }));
  expect(notes.filter((note) => note.includes(`${history[0]} has rows too`))).toHaveLength(count);
});

test('a row may lie 100 000 places out of order anywhere in a long table, but no further', async () => {
  const lines = linesOf(0, 330_000);
  const moved = (list, places) => list.toSpliced(150_000, 1).toSpliced(150_000 + places, 0, list[150_000]);
  const sorted = await valuesOf(lines);
  expect(JSON.stringify(await valuesOf(moved(lines, 100_000))) === JSON.stringify(moved(sorted, 100_000))).toBe(true);
  for (const places of [100_001, -100_001])
    await expect(valuesOf(moved(lines, places))).rejects.toMatchObject({ code: 'RECORD_ORDER' });
}, 300_000);

test('a file beyond the limit of bytes is refused before it is read, with the advice to use a history', async () => {
  const file = fileOf(csvOf(linesOf(0, 10)));
  truncateSync(file, LARGE.bytes + 1);
  const refusal = { code: 'FILE_BIG', message: expect.stringContaining('--history') };
  await expect(openWindowed(file, forLargeTable(optionsWith()))).rejects.toMatchObject(refusal);
  await expect(valuesOf(linesOf(0, 10), { history: [file] })).rejects.toMatchObject(refusal);
});

test('a Parquet file that is read in parts gives the rows of one that is held in memory', async () => {
  const file = new URL('../../tables/fixtures/checksums-1.parquet', import.meta.url).pathname;
  expect((await readFile(file)).rows).toEqual((await readFile(fileOf(gzipSync(readFileSync(file))))).rows);
});

test('the numbers of groups follow the live groups, and a live group keeps its number', () => {
  const groups = new LiveGroups(100, []);
  const numberOf = (id, timeMs) => groups.numberOf(fingerprintOf(id), 0, timeMs, timeMs);
  const numbers = Array.from({ length: 5000 }, (_, id) => numberOf(id, id));
  expect(Math.max(...numbers)).toBeLessThan(300);
  expect(numbers.slice(-100).map((_, i) => numberOf(4900 + i, 5000))).toEqual(numbers.slice(-100));
  expect(new Set(numbers.slice(-100)).size).toBe(100);
});

test('the buckets of groups that never return are dropped, and all others are kept', () => {
  const buckets = new GroupBuckets(2);
  const add = (group, bucket) => {
    buckets.oldest = bucket - 32;
    buckets.open(group, buckets.oldest);
    const at = extend(buckets, 2);
    buckets.numbers.set([bucket, group], at);
  };
  for (let bucket = 0; bucket < 10_000; bucket++)
    for (const group of [0, 1 + Math.floor(bucket / 10)]) add(group, bucket);
  buckets.open(0, buckets.oldest);
  expect(buckets.numbers.length).toBeLessThan(2000);
  expect([...buckets.numbers.subarray(buckets.from, buckets.to)]).toEqual(
    Array.from({ length: 33 }, (_, i) => [9967 + i, 0]).flat(),
  );
});

test('groups that went to the disk come back whole, and a reused number has no buckets of its last owner', async () => {
  const buckets = new GroupBuckets(2);
  const groups = new LiveGroups(100, [buckets]);
  function open(id, timeMs, passedMs) {
    buckets.open(groups.numberOf(fingerprintOf(id), 0, timeMs, passedMs), -Infinity);
    return [...buckets.numbers.subarray(buckets.from, buckets.to)];
  }
  const ids = Array.from({ length: 25_000 }, (_, id) => id);
  for (const id of ids) {
    open(id, 1000, 1000);
    const at = extend(buckets, 2);
    buckets.numbers.set([1000, id], at);
  }
  const before = groups.bytes;
  groups.spill();
  expect(groups.bytes).toBeLessThan(before / 100);
  // A history in any order brings a group back for a row that no window reaches.
  expect(ids.map((id) => open(id, 0, 1000))).toEqual(ids.map((id) => [1000, id]));
  expect(ids.flatMap((id) => open(ids.length + id, 1000, 1000))).toEqual([]);
  expect(ids.map((id) => open(id, 1000, 1000))).toEqual(ids.map((id) => [1000, id]));
  await groups.close();
});

test('a log gets the progress only after a minute, with the number of the pass', () => {
  let text = '';
  const progress = new ReadingProgress(new Terminal({ write: (piece) => (text += piece) }, {}));
  for (const share of [0.01, 1, 0.4, 0.9, 1]) progress.show('a.csv', share, 59_000);
  expect(text).toBe('');
  progress.show('a.csv', 0.25, 61_000);
  expect(text).toContain('25 % of pass 2 over a.csv');
});

/** A run on a machine with so little memory that its windows go to `folder`. */
function spillingRun(folder) {
  const lines = linesOf(0, 30_000).map((line, i) => line.replace(/Z,\d/, `Z,${i}`));
  const small = ['--import', 'data:text/javascript,process.constrainedMemory = () => 1_000_000'];
  const options = { env: { ...process.env, TMPDIR: folder }, cwd: folder, encoding: 'utf8' };
  return { args: [...small, ...argumentsFor(fileOf(csvOf(lines)))], options };
}

test('neither Ctrl-C nor a full disk for the output leaves a temporary file', async ({ skip }) => {
  skip(!existsSync('/dev/full'), 'This system has no /dev/full.');
  const folder = temporaryDirectory();
  const { args, options } = spillingRun(folder);
  const child = spawn(process.execPath, args, options);
  let printed = 0;
  child.stdout.on('data', ({ length }) => {
    printed += length;
    if (printed > 500_000 && !child.killed) child.kill('SIGINT');
  });
  expect((await once(child, 'exit'))[0]).not.toBe(0);
  const full = openSync('/dev/full', 'w');
  expect(spawnSync(process.execPath, args, { ...options, stdio: ['ignore', full, 'pipe'] }).status).toBe(1);
  closeSync(full);
  expect(readdirSync(folder)).toEqual([]);
});

function spillWithin(limit) {
  const folder = temporaryDirectory();
  const { args, options } = spillingRun(folder);
  const limited = ['-c', `ulimit ${limit} && exec "$@" > /dev/null`, 'sh', process.execPath, ...args];
  const { status, stderr } = spawnSync('sh', limited, options);
  return { status, stderr, files: readdirSync(folder) };
}

test.skipIf(process.platform === 'win32').each([1, 1000])(
  'windows that fit neither the memory nor %i blocks of the disk end with a coded error, and leave no file',
  (blocks) => {
    const stderr = expect.stringMatching(/error WINDOWS_DISK/);
    expect(spillWithin(`-f ${blocks}`)).toEqual({ status: 1, stderr, files: [] });
  },
);

test.runIf(process.platform === 'linux')('windows go to the disk within 16 GB of address space', () => {
  expect(spillWithin('-v 16000000')).toMatchObject({ status: 0, files: [] });
});
