import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openTable } from '../../src/tables/table.ts';
import { temporaryDirectory } from '../node/temporary.ts';

export function fileOf(content, name = 'table') {
  const file = join(temporaryDirectory(), name);
  writeFileSync(file, content);
  return file;
}

/** A table with all of its rows. */
export async function readFile(file, options = {}) {
  const table = await openTable(file, options);
  const rows = await Array.fromAsync(table.rows());
  return {
    ...table,
    data: rows.map(({ data }) => data),
    lines: rows.map(({ line }) => line),
    problems: rows.flatMap(({ problems }) => problems),
    rows,
  };
}

export function read(content, options = {}) {
  return readFile(fileOf(content), options);
}
