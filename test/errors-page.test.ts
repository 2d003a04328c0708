import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  codesIn,
  describedCodes,
  ERRORS_PAGE,
  errorsPage,
  readSource,
  readTexts,
  staleEntries,
  uncoveredCodes,
} from '../scripts/errors-page.ts';

const texts = readTexts();
const codes = codesIn(readSource(), texts);

test('every code in the source is described or in an internal family: add a new one to scripts/error-codes.yaml', () => {
  expect(uncoveredCodes(codes, texts)).toEqual([]);
});

test('every code in src/common/codes.ts and scripts/error-codes.yaml still exists in the source', () => {
  expect(staleEntries(codes, texts)).toEqual([]);
});

test('no code is described twice', () => {
  expect(describedCodes(texts).filter((code, i, all) => all.indexOf(code) !== i)).toEqual([]);
});

test('every described code has a meaning and a remedy, unless it only informs', () => {
  for (const { title, codes: rows } of texts.topics) {
    const form = title === 'Log lines that only inform' ? /^[^|]+\.$/ : /^[^|]+\. \| [^|]+\.$/;
    for (const [code, text] of Object.entries(rows)) expect(text, code).toMatch(form);
  }
});

test('the scan finds a new code in each form that the source uses, and takes no state for a code', () => {
  const source = `
    throw new PqError('NEW_ERROR', message);
    log({ level: 'warn', code: 'NEWLOG', message });
    process.stderr.write('warn NEW_LINE: text');
    process.emitWarning('NEW_WARNING: text');
    raise PqError("NEW_PYTHON", message)
    refuse('BLOCK_NEW', message);
    if (decision === 'APPROVED' || act === 'NOT_YET') return;`;
  const uncovered = uncoveredCodes(codesIn(source, texts), texts);
  expect(uncovered).toEqual(['NEWLOG', 'NEW_ERROR', 'NEW_LINE', 'NEW_PYTHON', 'NEW_WARNING']);
});

test('a described code or an internal family that leaves the source is noticed', () => {
  const remaining = codes.filter((code) => code !== 'EQUIVOCATION' && !code.startsWith('BENCH_'));
  expect(staleEntries(remaining, texts)).toEqual(expect.arrayContaining(['EQUIVOCATION', 'BENCH_*']));
});

test('docs/reference/errors.md has the errors of this source: run `npm run errors:doc` after a change', () => {
  expect(readFileSync(ERRORS_PAGE, 'utf8')).toBe(errorsPage(codes, texts));
});
