/** Checks the sample data against its sources. These tests are skipped until `npm ci --ignore-scripts --prefix scripts/origin-sources` has run. */
import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { loadOrigins, packageDir } from '../../scripts/origin-data.ts';
import { memberRecords, memberRecordsCsv, originRecords, recordsCsv } from '../../scripts/origin-records.ts';
import { partsOf } from '../../src/agent/features/origin.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string) => readFileSync(resolve(ROOT, path), 'utf8');
const isInstalled = globSync('{.,scripts/origin-sources}/node_modules/chain-registry', { cwd: ROOT }).length > 0;
const RECORDS = isInstalled ? originRecords() : [];

describe.skipIf(!isInstalled)('held-out records', () => {
  test('are as many and as balanced as asked for, the same for the same seed', () => {
    expect(RECORDS).toHaveLength(1000);
    expect(RECORDS.filter(({ label }) => label === 1)).toHaveLength(400);
    expect(new Set(RECORDS.map(({ origin }) => origin)).size).toBe(1000);
    expect(originRecords()).toEqual(RECORDS);
    expect(originRecords({ seed: 2 })).not.toEqual(RECORDS);
    expect(recordsCsv(RECORDS).split('\n')[0]).toBe('origin,label');
    expect(() => originRecords({ records: 1_000_000 })).toThrow(RangeError);
  });

  test('share no registered name with what models were trained or calibrated on', () => {
    const others = new Set(
      loadOrigins().flatMap(({ origin, split }) => (split === 'test' ? [] : [partsOf(origin).label])),
    );
    expect(others.size).toBeGreaterThan(10_000);
    expect(RECORDS.filter(({ origin }) => others.has(partsOf(origin).label))).toEqual([]);
  });
});

describe.skipIf(!isInstalled)('the records that ship', () => {
  test('are held-out origins, as the script of the repository writes them', () => {
    expect(read('data/origins.csv')).toBe(recordsCsv(originRecords()));
  });

  test('are none of those that the members of the demonstration learn from', () => {
    expect(read('data/labels.csv')).toBe(memberRecordsCsv());
    const judged = new Set(originRecords().map(({ origin }) => origin));
    expect(memberRecords().filter(({ origin }) => judged.has(origin))).toEqual([]);
  });
});

test.skipIf(!isInstalled)(
  'data/README.md has the version and the whole licence of each package that the data and the models come from',
  () => {
    const readme = read('data/README.md');
    const sources = read('models/origin-1.onnx.json').match(/"licences": "(.*)"/)![1]!;
    const names = sources.split(', ').map((source) => source.split(' ')[0]);
    expect(names).toHaveLength(5);
    for (const name of names) {
      const [licence] = globSync(join(packageDir(name), 'LICENSE*'));
      expect(readme, name).toContain(read(licence!).trim());
      expect(readme).toContain(`\`${name}\` ${JSON.parse(read(join(packageDir(name), 'package.json'))).version}`);
    }
  },
);
