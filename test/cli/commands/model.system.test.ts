import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { node, valueInfo, writeModel } from '../../../src/agent/onnx/write.ts';
import { isolationForest, namedColumns, write } from '../../agent/fixtures.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { mainFile } from '../program.ts';

const MAIN = mainFile();
const SIMPLE = { kind: 'loan', input: ['log1p(amount)', 'applicant.risk'], weights: [0, 10], bias: -5 };
const CSV = ['amount,applicant.risk,label', '100,0.1,ok', '100,0.9,fraud', '100,,ok', '7,0.5,fraud'].join('\n');

function model(...args: readonly string[]) {
  const env = { ...process.env, NO_COLOR: '1' };
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, 'model', ...args], { env, encoding: 'utf8' });
  return { status, stdout, stderr };
}

function fileOf(name: string, content: string): string {
  const file = join(temporaryDirectory(), name);
  writeFileSync(file, content);
  return file;
}

test("a column's name cannot control the terminal or add a line", () => {
  const file = join(import.meta.dirname, '../../agent/fixtures/tree-releases/names.json');
  const { status, stdout } = model('check', file);
  const names: string[] = JSON.parse(readFileSync(file, 'utf8')).learner.feature_names;
  expect(status).toBe(0);
  expect(stdout).toContain(names.find((name) => name.includes('\n')).replace(/\p{Cc}/gu, '·'));
  expect(stdout).not.toContain('\u001b');
});

test.each([
  ['missing.json', 'unstated.json', { missingValue: -999 }],
  ['resumed.json', 'rivals.json', { useTrees: 'all' }],
  ['float32.txt', 'unstated.json', { singlePrecision: ['Loan_Amount', 'rate_(%)', 'amount', '7', 'k=v'] }],
])('--expect agrees for %s only with the right card', (name, scores, card) => {
  const folder = join(import.meta.dirname, '../../agent/fixtures/tree-releases');
  const stored = JSON.parse(readFileSync(join(folder, scores), 'utf8'))[name];
  const lines = (stored.rows ?? stored).map(({ data, p }) => JSON.stringify({ ...data, p }));
  const file = fileOf(name, readFileSync(join(folder, name), 'utf8'));
  const compare = () => model('score', file, fileOf('rows.jsonl', lines.join('\n')), '--expect', 'p');
  expect(compare().status).toBe(1);
  writeFileSync(`${file}.json`, JSON.stringify(card));
  expect(compare().status).toBe(0);
});

describe('a file of LightGBM', () => {
  const folder = fileURLToPath(new URL('../../agent/fixtures/trees/000-lightgbm-plain', import.meta.url));
  const { rows } = JSON.parse(readFileSync(join(folder, 'python.json'), 'utf8'));
  const names = ['Loan Amount', 'country', 'days', 'shop', 'grade'];
  const lines = rows.map(({ data, p }) => [...names.map((name) => data[name]), p, Number(p > 0.4)].join());
  const table = () =>
    fileOf('rows.csv', [[...names, 'python_p', 'label'], ...lines, ...lines, ...lines, ...lines].join('\n'));

  test('is scored with a contribution for each field', () => {
    const { status, stdout, stderr } = model(
      'score',
      join(folder, 'model.txt'),
      table(),
      '--expect',
      'python_p',
      '--contributions',
    );
    expect({ status, stderr }).toMatchObject({ status: 0, stderr: expect.stringContaining('All scores agree') });
    const [header, first] = stdout.split('\n').map((line) => line.split(','));
    expect(header.slice(3)).toEqual(names.map((name) => `contribution:${name.replace(' ', '_')}`));
    expect(first.slice(3).map(Number)).toEqual(rows[0].contributions.map((each) => expect.closeTo(each, 4)));
    const other = model(
      'score',
      fileOf('simple.json', JSON.stringify(SIMPLE)),
      fileOf('a.csv', CSV),
      '--contributions',
    );
    expect(other).toMatchObject({ status: 2, stderr: expect.stringContaining('USAGE_CONTRIBUTIONS') });
  });

  test('is checked and calibrated', () => {
    expect(model('check', join(folder, 'model.txt')).stdout).toContain('P(reject) from 5 trees of LightGBM');
    expect(model('calibrate', join(folder, 'model.txt'), table()).stdout).toMatch(/^"calibration": \{"method":"platt"/);
  });
});

describe('pq model check', () => {
  test('tells what a model reads, and a record that it judges', () => {
    const file = write(namedColumns(['applicant.risk', 'secured']));
    const { status, stdout } = model('check', file);
    expect(status).toBe(0);
    expect(stdout).toContain('applicant.risk (a number), secured (a number)');
    expect(stdout).toContain('{"data":{"applicant":{"risk":1},"secured":1},"kind":"example"}');
    expect(stdout).toMatch(/P\(reject\) = 0\.731: REJECT/);
    expect(JSON.parse(model('check', file, '--json').stdout)).toMatchObject({
      reads: [{ path: 'applicant.risk' }, { path: 'secured' }],
      example: { data: { applicant: { risk: 1 }, secured: 1 }, reject: expect.any(Number) },
    });
  });

  test('offers to allow an operator by name, and does so', () => {
    const random = writeModel({
      inputs: [valueInfo('amount', 'float32', ['N', 1])],
      outputs: [valueInfo('probability', 'float32', ['N', 1])],
      nodes: [node('RandomNormalLike', ['amount'], ['noise']), node('Sigmoid', ['amount'], ['probability'])],
    });
    const file = write(random);
    const { status, stderr } = model('check', file);
    expect(status).toBe(2);
    const offered = /--allow-operator \w+/.exec(stderr)![0];
    expect(model('check', file, ...offered.split(' ')).status).toBe(0);
  });

  test('ends with 2 and names the file if a card is wrong', () => {
    const { status, stderr } = model('check', write(namedColumns(['a', 'b']), { kind: 'The Loan' }));
    expect(status).toBe(2);
    expect(stderr).toMatch(/^error MODEL_CARD: .*model\.onnx\.json: The card's "kind" must be/);
  });
});

test('pq model score prints a verdict for each record, what is missing, and how often it is right', () => {
  const { status, stdout, stderr } = model(
    'score',
    fileOf('simple.json', JSON.stringify(SIMPLE)),
    fileOf('r.csv', CSV),
  );
  expect(status).toBe(0);
  const verdicts = stdout
    .trim()
    .split('\n')
    .map((row) => row.replace(/,.*,/, ' '));
  expect(verdicts).toEqual(['line verdict', '2 APPROVE', '3 REJECT', '4 ABSTAIN', '5 ABSTAIN']);
  expect(stderr.trim().split('\n')).toEqual([
    '4 records: 1 APPROVE, 1 REJECT, 2 ABSTAIN',
    '1 record without applicant.risk (a number), first in line 4',
    'of 2 that should be approved: 1 right, 0 wrong, 1 abstained',
    'of 2 that should be rejected: 1 right, 0 wrong, 1 abstained',
  ]);
});

test('pq model score reads records as the API takes them', () => {
  const lines = [0.1, 0.9].map((risk) => JSON.stringify({ kind: 'loan', data: { amount: 1, applicant: { risk } } }));
  const { stdout } = model('score', fileOf('simple.json', JSON.stringify(SIMPLE)), fileOf('r.jsonl', lines.join('\n')));
  expect(stdout).toMatch(/^line,p,verdict\n1,0\.0\d+,APPROVE\n2,0\.9\d+,REJECT\n$/);
});

describe('pq model features', () => {
  test('gives the numbers of a model, without records that it would not judge', () => {
    const simple = fileOf('simple.json', JSON.stringify(SIMPLE));
    const { stdout, stderr } = model('features', fileOf('r.csv', CSV), '--model', simple);
    const [header, ...rows] = stdout.trim().split('\n');
    expect(header).toBe('log1p(amount),applicant.risk,label');
    expect(rows).toEqual([`${Math.log(101)},0.1,0`, `${Math.log(101)},0.9,1`, `${Math.log(8)},0.5,1`]);
    expect(stderr).toContain('1 of 4 left out');
  });

  test('gives those that are asked for, else every field', () => {
    const csv = fileOf('r.csv', 'amount,purpose\n3,"car, new"\n');
    expect(model('features', csv).stdout).toBe('amount,purpose\n3,"car, new"\n');
    const { stdout } = model('features', csv, '--input', 'length(purpose)', '--input', "equal(purpose, 'car, new')");
    expect(stdout).toBe('length(purpose),"equal(purpose, \'car, new\')"\n8,1\n');
  });
});

test('pq model calibrate fits what a card of an anomaly score needs', () => {
  // score = 0.5 − x0: the odd ones, with x0 = 1, are to be rejected, but for a tenth.
  const rows = Array.from({ length: 100 }, (_, i) => `${i % 2},0,${i % 20 < 2 ? 1 - (i % 2) : i % 2}`);
  const file = write(isolationForest(), { kind: 'loan', input: ['x', 'y'] });
  const { status, stdout } = model('calibrate', file, fileOf('r.csv', ['x,y,label', ...rows].join('\n')));
  expect(status).toBe(0);
  const { calibration } = JSON.parse(`{${stdout}}`) as { calibration: { method: string; a: number; b: number } };
  expect(calibration.method).toBe('platt');
  // σ(a · ±0.5 + b) is about 0.1 and 0.9.
  expect(calibration.a).toBeCloseTo(-2 * Math.log(9), 0);
  expect(calibration.b).toBeCloseTo(0, 1);
  expect(model('calibrate', file, fileOf('r.csv', 'x,y,label\n1,0,1\n'))).toMatchObject({ status: 2 });
});
