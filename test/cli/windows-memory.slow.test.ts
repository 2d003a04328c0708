/** The windows of a table must not depend on how much of them fits into memory. */
import { afterEach, expect, test, vi } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { printFeatures } from '../../src/cli/model/features.ts';
import { fileOf } from '../tables/files.ts';

afterEach(() => vi.restoreAllMocks());

function drawing(seed) {
  const random = generator(seed);
  const whole = (below) => Math.floor(random() * below);
  return { random, whole, pick: (list) => list[whole(list.length)] };
}

/** The result or the error of some work, and all that it has printed. */
async function outcomeOf(work) {
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'])
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      if (!/[░█]/.test(text)) printed[name] += text;
      return true;
    });
  const result = await work().catch((error) => {
    // Any other error would mean that the drawn case compares nothing.
    if (!['RECORD_LABEL', 'RECORD_ORDER'].includes(error.code) && !/No row can be counted/.test(error.message))
      throw error;
    return `${error.code} ${error.message}`;
  });
  vi.restoreAllMocks();
  return { result, stdout: printed.stdout.split('\n'), stderr: printed.stderr };
}

const VALUES = [
  'count',
  'since',
  'reported',
  'reporters',
  'sum(x)',
  'mean(x)',
  'min(x)',
  'max(y)',
  'distinct(y)',
  'distinct(b)',
];

/** `shape`: the order of the rows. Rows that are sorted by group are too far out of order to be sorted by time. */
function drawnCase(seed) {
  const { random, whole, pick } = drawing(seed);
  const shape = ['sorted', 'nearly', 'sorted', 'by group', 'nearly', 'sorted'][seed % 6];
  const hasFields = random() < 0.4;
  const isGrouped = shape === 'by group' && random() < 0.8;
  const windows = Array.from({ length: 1 + whole(8) }, () => {
    const value = pick(
      [...VALUES, ...(hasFields ? ['sum(ratio)'] : [])].filter((each) => !isGrouped || !/^rep/.test(each)),
    );
    const by = pick(isGrouped ? ['a', ['a', 'b']] : ['a', 'b', ['a', 'b'], ...(hasFields ? ['size'] : [])]);
    return {
      by,
      over: pick(['7s', '100s', '900s', '1d']),
      value,
      ...(random() < 0.25 && { where: pick(['has(x) && x > 20.0', 'x / y > 1.0', 'has(b) && b != "t1"']) }),
      ...(random() < 0.2 && !isGrouped && by === 'a' && { for: 'b' }),
      ...(random() < 0.2 && !/^rep/.test(value) && { only: pick(['approved', 'rejected']) }),
    };
  });
  const fields = hasFields
    ? { ratio: 'has(x) && has(y) ? x / y : null', size: 'has(y) && y > 70.0', twice: 'has(w0) ? 2.0 * w0 : null' }
    : undefined;
  const set = {
    kind: 'card',
    time: 'time',
    fields,
    windows: Object.fromEntries(windows.map((each, i) => [`w${i}`, each])),
  };
  const groups = pick([3, 40, 3000]);
  const odd = pick([0, 0.002, 0.03]);
  const cell = (usual, others) => (random() < odd ? pick(others) : usual);
  const id = pick([(n) => n, (n) => `t${n}`, (n) => `${pick(['t', 'T'])}${n}`]);
  const stepMs = pick([3, 300, 4000]);
  const zoneText = pick(['', 'Z']);
  let ms = Date.parse('2020-03-29T00:30:00Z');
  const rows = Array.from({ length: shape === 'by group' ? 2600 : pick([40, 400, 3000]) }, () => {
    ms += whole(stepMs);
    const lateMs = shape === 'nearly' && random() < 0.2 ? whole(700 * stepMs) : 0;
    return {
      time: cell(new Date(ms - lateMs).toISOString().replace('Z', zoneText), [
        '',
        'soon',
        ...(isGrouped ? [] : ['2999-01-01', '1969-01-01']),
      ]),
      a: cell(id(whole(groups)), ['', '1.0', '4.0E+15', 't1\u200b', 'NA']),
      b: cell(id(whole(groups)), ['', '#N/A']),
      x: cell(Number((200 * random() - 50).toFixed(2)), ['', 'many', true]),
      y: cell(whole(150), ['', 0]),
      memo: cell('m', ['=1', 'a b']),
      fraud: cell(Number(random() < 0.2), shape === 'sorted' && seed % 4 === 0 ? ['perhaps'] : ['']),
    };
  });
  const cut = random() < 0.5 && shape !== 'by group' ? 1 + whole(rows.length - 1) : 0;
  const earlier = rows.slice(0, cut + pick([0, 5]));
  const main = rows.slice(cut);
  if (shape === 'by group') {
    main.sort((one, other) => String(one.a).localeCompare(String(other.a), 'en', { caseFirst: 'upper' }));
    main[0].memo = 'm'.repeat(200_000);
  }
  const history = pick([
    earlier,
    earlier.toReversed(),
    earlier.toSorted((one, other) => Number(one.y) - Number(other.y)),
  ]);
  const isJson = random() < 0.25;
  const tableWith = (some) =>
    fileOf(
      (isJson
        ? some.map((row) => JSON.stringify(row))
        : [Object.keys(rows[0]), ...some.map((row) => Object.values(row))]
      ).join('\n'),
    );
  const options = {
    windows: fileOf(JSON.stringify(set)),
    label: 'fraud',
    labelDelay: pick([0, 3000, 60_000]),
    zone: pick([undefined, 'UTC', 'Europe/Berlin']),
    input: [],
  };
  return { table: tableWith(main), history: cut > 0 ? tableWith(history) : undefined, options, pick };
}

test.for(Array.from({ length: 18 }, (_, seed) => seed))(
  'pq model features prints the same for the drawn table %i if its windows go to the disk again and again',
  async (seed) => {
    const { table, history, options, pick } = drawnCase(seed);
    const input = pick([[], [], [], ['w0', 'y']]);
    const work = () => printFeatures(table, { ...options, input, history: history && [history] });
    const expected = await outcomeOf(work);
    vi.spyOn(process, 'constrainedMemory').mockReturnValue(1);
    expect(await outcomeOf(work)).toEqual(expected);
  },
);
