/** The format of a store on disk, and the migrations that lead to it. */
import { PqError } from '../common/errors.ts';
import type { OrderedBytes } from './database.ts';
import { metaKey } from './keys.ts';

/**
 * One step from a format to the next. A crash can end it anywhere, and the next start runs it again from its beginning. Its writes to the
 * database are synced for it; it must sync other files itself. `directory`: the store's directory.
 */
export type Migration = (database: OrderedBytes, directory: string) => void | Promise<void>;

/** The format of release 0.1.0-b. */
const OLDEST_FORMAT = 5;
/**
 * The first migration leads from {@link OLDEST_FORMAT} to the next format, and so on. Only append to this list. `pq store` does not migrate,
 * so its readers must understand every format.
 */
const MIGRATIONS: readonly Migration[] = [];

/** This bit of the format marks the store of an amended network. Releases up to 0.9.0 would delete its records too early, and refuse it. */
const AMENDED = 0x80;
const FORMAT_NAME = 'format';

/** The format that this release writes. */
export const FORMAT = OLDEST_FORMAT + MIGRATIONS.length;
/** Its value is the format in one byte. A second byte follows while the migration to this format is not finished. */
export const FORMAT_KEY = metaKey(FORMAT_NAME);

/** Throws `STORE_FORMAT` for a store that this release cannot open. `found`: the value of {@link FORMAT_KEY}. */
export function requireFormat(found: Uint8Array | undefined, newest = FORMAT): void {
  const format = (found?.[0] ?? newest) & ~AMENDED;
  if (format >= OLDEST_FORMAT && format <= newest) return;
  const message = `The store has format ${format}, and this release reads up to ${newest}: use the release that wrote it`;
  throw new PqError('STORE_FORMAT', message, { found: format, expected: newest });
}

/** Keeps the releases that know no amendments from opening an open store again. */
export function markAmended(store: { setMeta(name: string, value: Uint8Array): void }): void {
  store.setMeta(FORMAT_NAME, Uint8Array.of(FORMAT | AMENDED));
}

/**
 * Runs the migrations that a store lacks, in order. The new format is durable before a migration begins, so an older release never opens a
 * store that is half migrated. Throws `STORE_FORMAT`, and the errors of the migrations.
 */
export async function migrate(database: OrderedBytes, directory: string, migrations = MIGRATIONS): Promise<void> {
  const newest = OLDEST_FORMAT + migrations.length;
  const found = database.get(FORMAT_KEY);
  requireFormat(found, newest);
  if (found === undefined) return;
  const mark = (format: number, ...unfinished: number[]): Promise<void> => {
    database.write([{ key: FORMAT_KEY, value: Uint8Array.of(format | (found[0]! & AMENDED), ...unfinished) }]);
    return database.sync();
  };
  for (let format = (found[0]! & ~AMENDED) + (found.length > 1 ? 0 : 1); format <= newest; format++) {
    await mark(format, 0);
    await migrations[format - OLDEST_FORMAT - 1]!(database, directory);
    await mark(format);
  }
}
