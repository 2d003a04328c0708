import { expect, test } from 'vitest';
import { requireLabelColumn } from '../../src/tables/labels.ts';
import { openTable } from '../../src/tables/table.ts';
import { fileOf } from './files.ts';

test('a choice between two columns with usual names for labels is named', async () => {
  const table = await openTable(fileOf('risk,class,is_fraud\n1,0,1'), {});
  const notes = [];
  expect([requireLabelColumn(table, 'is_fraud', notes), notes.length]).toEqual(['is_fraud', 0]);
  expect(requireLabelColumn(table, undefined, notes)).toBe('class');
  expect(notes).toEqual([expect.stringMatching(/from class, not from is_fraud/)]);
});
