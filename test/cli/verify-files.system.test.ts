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
  expect(read('all.csv')).toBe(read('decisions.csv'));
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

test('among several files, a period still shows its times and its missing records', async () => {
  const { verify } = copyOf('period-1');
  const both = 'period.jsonl period.jsonl';
  expect((await verify(both)).stdout).toMatch(
    /^(VERIFIED {2}period.jsonl: .*period +from.*no record +2 .*){2}2 files/s,
  );
  const period = { file: 'period.jsonl', endsEarly: false, withoutRecord: { count: 2 } };
  expect(JSON.parse((await verify(`${both} --json`)).stdout).periods).toMatchObject([period, period]);
});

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
  ['period.jsonl period.jsonl --until 1d', 'USAGE_VERIFY'],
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
