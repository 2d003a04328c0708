import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CsvBytes } from '../../src/cli/model/csv-bytes.ts';

const decimal = fc.tuple(fc.integer(), fc.nat(7)).map(([digits, places]) => digits / 10 ** places);
const probability = fc.oneof(
  fc.double({ min: 0, max: 1 }),
  fc.nat(2e6).map((halves) => halves / 2e6),
);

test('lines of bytes have the digits that String and toFixed give', async () => {
  const line = fc.tuple(fc.oneof(fc.double(), decimal), probability, fc.string({ unit: 'grapheme', maxLength: 40 }));
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 50, size: 'max' }), (lines) => {
      const bytes = new CsvBytes();
      for (const [number, p, text] of lines) {
        bytes.addNumber(number);
        bytes.addProbability(p);
        bytes.addText(text);
        bytes.endLine();
      }
      const expected = lines.map(
        ([number, p, text]) => `${String(number).replace('NaN', '')},${p.toFixed(6).replace('NaN', '')},${text}\n`,
      );
      expect(String(bytes.take())).toBe(expected.join(''));
    }),
  );
});
