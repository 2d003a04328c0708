/** `pq verify` with a period, with several files, and with a folder. */
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { rowsOf, runPq } from './members.ts';

function copyOf(name) {
  const folder = temporaryDirectory();
  cpSync(join(import.meta.dirname, '../compatibility/fixtures', name), folder, { recursive: true });
  return {
    folder,
    read: (file) => readFileSync(join(folder, file), 'utf8'),
    write: (file, text) => writeFileSync(join(folder, file), text),
    verify: (words) => runPq(folder, `verify ${words} --genesis genesis.json`),
  };
}

test('--out writes a private table of a period, and --kind and --key choose its rows', async () => {
  const { folder, read, verify } = copyOf('period-1');
  expect(await verify('period.jsonl --out all.csv')).toMatchObject({ code: 0 });
  // Release 0.12.0 gave an act to the two decisions without a record.
  const released = rowsOf(read('decisions.csv')).map((row) => (row.kind === '' ? { ...row, act: '' } : row));
  expect(rowsOf(read('all.csv'))).toEqual(released);
  expect(statSync(join(folder, 'all.csv')).mode & 0o777).toBe(0o600);
  await verify('period.jsonl --out one.csv --kind loan --key no');
  // Nothing shows the kind and key of the two deleted records.
  expect(rowsOf(read('one.csv'))).toMatchObject([{ kind: '' }, { kind: '' }, { key: 'no', act: 'NO' }]);
});

test('--since and --until choose the rows of the table too', async () => {
  const { read, verify } = copyOf('period-1');
  const all = rowsOf(read('decisions.csv'));
  const [since, until] = [all[2].time, all.at(-1).time];
  const { stdout } = await verify(`period.jsonl --since ${since} --until ${until} --out some.csv`);
  const within = all.filter(({ time }) => since <= time && time < until);
  expect(rowsOf(read('some.csv'))).toEqual(within);
  expect(stdout).toContain(`table       ${within.length} rows`);
});

test('the files of a folder are one period, whatever their names, and they must join', async () => {
  const { read, write, verify, folder } = copyOf('period-1-parts');
  expect(await verify('whole.jsonl --out whole.csv')).toMatchObject({ code: 0 });
  mkdirSync(join(folder, 'days'));
  for (const part of [0, 1, 3]) write(`days/${9 - part}.jsonl`, read(`${part}.jsonl`));
  const { since } = JSON.parse(read('3.jsonl').split('\n')[0]);
  const stdout = expect.stringMatching(`^REFUSED  days/6.jsonl: PERIOD_GAP: .* until ${since}: get that period too`);
  expect(await verify('days')).toMatchObject({ code: 1, stdout });
  write('days/7.jsonl', `\ufeff${read('2.jsonl').trimEnd()}`);
  expect(await verify('days 1.jsonl --out days.csv')).toMatchObject({ code: 0 });
  expect(read('days.csv')).toBe(read('whole.csv'));
  expect((await verify('days --since 2020-01-01')).stdout).toMatch(/^REFUSED {2}PERIOD_SHORT/);
});

test.for(['period.jsonl', 'period.jsonl period.jsonl'])(
  'pq verify %s calls a period without its rejecting ruling incomplete, and its table gains no YES',
  async (files) => {
    const { read, write, verify } = copyOf('period-1');
    const ruling = /"record":\{"data":\{"answer":"reject".*"expireTime":"[^"]*",/g;
    write('period.jsonl', read('period.jsonl').replace(ruling, ''));
    const stdout = expect.stringMatching(/^INCOMPLETE {2}Records are missing/);
    expect(await verify(`${files} --out less.csv`)).toMatchObject({ code: 1, stdout });
    const approvedIn = (file) => rowsOf(read(file)).flatMap(({ id, act, kind }) => (act === 'YES' ? [[id, kind]] : []));
    expect(approvedIn('less.csv')).toEqual(approvedIn('decisions.csv').filter(([, kind]) => kind !== ''));
    expect(JSON.parse((await verify(`${files} --json`)).stdout)).toMatchObject({ verified: false });
  },
);

test('a refused period leaves no file, and an earlier table stays', async () => {
  const { folder, read, write, verify } = copyOf('period-1');
  write('cut.jsonl', read('period.jsonl').replace(/\{"end".*/, ''));
  const names = readdirSync(folder);
  const table = read('decisions.csv');
  expect(await verify('cut.jsonl --out decisions.csv')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^REFUSED {2}PERIOD_CUT/),
  });
  expect(read('decisions.csv')).toBe(table);
  expect(readdirSync(folder)).toEqual(names);
});

test.each([
  ['period.jsonl --out period.jsonl', 'FILE_OUT'],
  ['period.jsonl --out genesis.json', 'FILE_OUT'],
  ['period.jsonl --kind loan', 'USAGE_VERIFY'],
  ['period.jsonl --signed-votes', 'USAGE_VERIFY'],
  ['period.jsonl -', 'USAGE_VERIFY'],
])('pq verify %s is wrong usage', async (words, code) => {
  expect(await copyOf('period-1').verify(words)).toMatchObject({ code: 2, stderr: expect.stringContaining(code) });
});

test('of many files, each one that fails is named, and the exit code is 0 only if all pass', async () => {
  const { folder, read, write, verify } = copyOf('4606d6c0');
  const good = 'answers/approved.json answers/rejected.json --epochs epochs.bin';
  expect(await verify(good)).toMatchObject({ code: 0, stdout: 'VERIFIED  2 files\n' });
  mkdirSync(join(folder, 'some'));
  expect(await verify('some')).toMatchObject({ code: 2, stderr: expect.stringContaining('FILE_EMPTY') });
  write('some/forged.json', read('answers/rejected.json').replace('REJECTED', 'APPROVED'));
  write('some/good.json', read('answers/approved.json'));
  write('some/open.json', read('answers/open.json'));
  const { code, stdout } = await verify('some absent.json --epochs epochs.bin');
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /^REFUSED {2}some.forged.json: .*\nINCOMPLETE {2}some.open.json: .*\nREFUSED {2}absent.json: .*\nFAILED {2}3 of 4 files\n$/,
  );
  expect(JSON.parse((await verify('some --epochs epochs.bin --json')).stdout)).toMatchObject({
    verified: false,
    files: 3,
    failed: [{ code: 'PROOF_MISMATCH' }, { code: 'PROOF_INCOMPLETE' }],
  });
});
