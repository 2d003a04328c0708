/** The public part of a validator: `validator.json`, which `pq init` writes. The genesis document contains it. */

import { existsSync } from 'node:fs';
import { isPqError, UsageError } from '../../common/errors.ts';
import { parseUserJson } from '../../common/json.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { createGenesis } from '../../home/new-genesis.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import { readText } from '../files.ts';

const MAX_ENTRY_BYTES = 64 * 1024;

type Entry = Genesis['validators'][number];

/** Throws `VALIDATOR_FILE`, and the errors of reading the file. */
export async function readEntry(file: string): Promise<Entry & { readonly endpoint: string }> {
  const text = await readText(file, MAX_ENTRY_BYTES);
  try {
    const entry = parseUserJson(text) as Entry;
    // Creating a document with this validator alone checks the entry.
    createGenesis({ chainName: 'check', validators: [entry] });
    if (entry.endpoint !== undefined) return { ...entry, endpoint: entry.endpoint };
  } catch (error) {
    if (!isPqError(error) && !(error instanceof SyntaxError)) throw error;
    throw new UsageError(
      'VALIDATOR_FILE',
      `${file} is not a validator.json of pq init: ${error.message}`,
      { file },
      error,
    );
  }
  throw new UsageError('VALIDATOR_FILE', `${file} has no "endpoint": other validators would not find this one.`, {
    file,
  });
}

/** Throws `HOME_MISSING`, and the errors of {@link readEntry}. */
export async function entryOfHome(home: string): ReturnType<typeof readEntry> {
  const file = homePaths(home).entry;
  if (existsSync(file)) return readEntry(file);
  const message = `There is no ${file}: name a home that pq init made, or copy this file back from the backup.`;
  throw new UsageError('HOME_MISSING', message, { home });
}
