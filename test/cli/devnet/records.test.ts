import { describe, expect, it } from 'vitest';
import { exitCodeOf } from '../../../src/cli/exit.ts';
import { isPqError } from '../../../src/common/errors.ts';
import { readPayments, SAMPLES } from '../../../src/devnet/records.ts';
import { KEPT } from '../../../src/tables/limits.ts';
import { fileOf } from '../../tables/files.ts';

const paymentsOf = (text, ...rest) => readPayments(fileOf(text), ...rest);

/** Code, line and column of the refusal. */
async function refusalOf(text) {
  try {
    await paymentsOf(text);
  } catch (error) {
    if (!isPqError(error)) throw error;
    expect(exitCodeOf(error)).toBe(2);
    return [error.code, error.data.line, error.data.column];
  }
  return ['none'];
}

describe('records', () => {
  it('come from CSV without a header', async () => {
    expect(await paymentsOf('a.example\nb.example,1\nc.example,benign\n')).toEqual([
      { origin: 'a.example', line: 1 },
      { origin: 'b.example', positive: true, line: 2 },
      { origin: 'c.example', positive: false, line: 3 },
    ]);
  });

  it('come from CSV with a header, in any order of columns', async () => {
    expect(await paymentsOf('From,to,AMOUNT,origin\n0,2,100,a.example\n1,,,b.example\n')).toEqual([
      { origin: 'a.example', from: 0, to: 2, amount: 100, line: 2 },
      { origin: 'b.example', from: 1, line: 3 },
    ]);
  });

  it('come from NDJSON', async () => {
    expect(await paymentsOf('{"origin":"a.example","label":1}\n\n{"origin":"b.example","amount":5}\n')).toEqual([
      { origin: 'a.example', positive: true, line: 1 },
      { origin: 'b.example', amount: 5, line: 3 },
    ]);
  });

  it('come from a table with semicolons, further columns and any usual labels', async () => {
    const notes = [];
    expect(
      await paymentsOf('origin;label;amount;member\na.example;ok;1200;1\nb.example;fraud;7;x\n', {}, notes),
    ).toEqual([
      { origin: 'a.example', positive: false, amount: 1200, line: 2 },
      { origin: 'b.example', positive: true, amount: 7, line: 3 },
    ]);
    expect(notes).toEqual([
      'The column member is read as text, because line 3 has "x".',
      'Payments do not use these columns: member.',
    ]);
  });

  it.each([
    ['', ['RECORD_NONE', undefined, undefined]],
    ['origin,label\n', ['RECORD_NONE', undefined, undefined]],
    ['origin,label\na.example,maybe\n', ['RECORD_LABEL', 2, 2]],
    ['origin,label\na.example\n', ['RECORD_COLUMNS', 2, 1]],
    ['origin,label\na.example,1,2\n', ['RECORD_COLUMNS', 2, 3]],
    ['url\nhttps://a.example\n', ['RECORD_HEADER', undefined, undefined]],
    ['origin,origin\na.example,1\n', ['RECORD_HEADER', undefined, undefined]],
    ['a.example,1,2,3\nb.example,1,2,3\n', ['RECORD_HEADER', undefined, undefined]],
    ['origin,amount\na.example,1\nb.example,-1\n', ['RECORD_NUMBER', 3, 2]],
    ['origin,amount\na.example,99999999999999999\n', ['RECORD_NUMBER', 2, 2]],
    ['a.example,0\n,1\n', ['RECORD_ORIGIN', 2, 1]],
    ['a.example\nb c.example\n', ['RECORD_ORIGIN', 2, 1]],
    ['a.example\n"b', ['RECORD_QUOTE', 2, 1]],
    [`${'x'.repeat(600)}\n`, ['RECORD_ORIGIN', 1, 1]],
    ['{"origin":"a"}\n{"origin":', ['RECORD_JSON', 2, 1]],
    ['{"origin":"a"}\n[1]', ['RECORD_JSON', 2, 1]],
    ['origin;amount\na.example;12,50\n', ['RECORD_NUMBER', 2, 2]],
    ['{"origin":["a"]}', ['RECORD_JSON', 1, 1]],
    ['{"origin":"a"}\n{"label":1}', ['RECORD_ORIGIN', 2, 1]],
  ])('of %j are refused', async (text, refusal) => {
    expect(await refusalOf(text)).toEqual(refusal);
  });

  it('are bounded in number', async () => {
    expect((await refusalOf('a\n'.repeat(KEPT.rows + 1)))[0]).toBe('RECORD_MANY');
    expect((await paymentsOf('a\n'.repeat(1000))).length).toBe(1000);
  });

  it('are ten when nothing else is given', async () => {
    expect(SAMPLES.length).toBe(10);
    const text = SAMPLES.map(({ origin }) => origin).join('\n');
    expect(await paymentsOf(text)).toEqual(SAMPLES);
  });
});
