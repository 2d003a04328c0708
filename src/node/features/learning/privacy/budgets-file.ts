/**
 * The file `privacy.jsonl` carries the spent privacy budgets into a backup, or into a home with new keys. A start adds it to the store, and
 * deletes it. Its first line names the format, each further one is an entry `[name, value]`, and the last one has the SHA-256 of the others.
 */

import { createHash } from 'node:crypto';
import {
  closeSync,
  createReadStream,
  existsSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createInterface } from 'node:readline';
import { homePaths } from '../../../../disk/home-layout.ts';
import { isPqError, PqError } from '../../../../errors.ts';
import { parseJson } from '../../../../json.ts';
import { metaKey } from '../../../../store/keys.ts';
import { openStoreToRead } from '../../../../store/read-only.ts';
import type { Store } from '../../../../store/store.ts';
import type { Log } from '../../../log.ts';
import { Accounts, PREFIX } from './accounts.ts';

const HEADER = '{"budgets":1}';
/** Entries between two writes to the file, and between two syncs of the store. */
const BATCH = 5000;
/** A running validator may reuse a segment of its log while it is read. */
const READ_TRIES = 3;

/** `name`: the part of the store's name after {@link PREFIX}. */
type Entry = readonly [name: string, value: unknown];

export function budgetsFile(home: string): string {
  return homePaths(home).givenBudgets;
}

/**
 * Writes the budgets that a home has spent into the folder `to`, also while its validator runs. Returns false, and writes nothing, if it has
 * spent none. Throws `PRIVACY_FILE`, and the codes of the store.
 */
export async function copyBudgets(home: string, to: string): Promise<boolean> {
  const next = `${budgetsFile(to)}.new`;
  const file = openSync(next, 'w', 0o600);
  try {
    const sum = createHash('sha256');
    const lines = [HEADER];
    const flush = (): void => {
      const text = `${lines.splice(0).join('\n')}\n`;
      sum.update(text);
      writeFileSync(file, text);
    };
    let count = 0;
    for (const entries of [entriesInFile(home), entriesInStore(home)]) {
      for await (const entry of entries) {
        if (count++ % BATCH === 0) flush();
        lines.push(JSON.stringify(entry));
      }
    }
    flush();
    writeFileSync(file, `"${sum.digest('hex')}"\n`);
    fsyncSync(file);
    if (count > 0) renameSync(next, budgetsFile(to));
    return count > 0;
  } finally {
    closeSync(file);
    rmSync(next, { force: true });
  }
}

interface Taking {
  /** The folder of the home that had the member's previous keys. */
  readonly previous: string | undefined;
  readonly hasPrivacy: boolean;
  readonly log: Log;
}

/**
 * Adds the budgets in the file of a home to its store, and those of its previous home. Returns false if the previous home could not be read.
 * Throws `PRIVACY_FILE`, and the codes of the store.
 */
export async function takeBudgets(store: Store, home: string, { previous, hasPrivacy, log }: Taking): Promise<boolean> {
  const take = async (entries: AsyncIterable<Entry>): Promise<number> => {
    let count = 0;
    for await (const [name, value] of entries) {
      const [model = ''] = name.split('/', 1);
      new Accounts(store, model).adopt(name.slice(model.length), value);
      if (++count % BATCH === 0) await store.sync();
    }
    if (count > 0) await store.sync();
    return count;
  };
  const copied = await take(entriesInFile(home));
  const newest = previous === undefined ? 0 : await take(entriesInStore(previous)).catch(() => undefined);
  if (newest === undefined ? hasPrivacy || copied > 0 : newest === 0 && copied > 0) {
    const message = `The data/ that has spent privacy budgets last cannot be read, so this home knows only those of ${copied > 0 ? 'its backup' : 'its own'}. Take away the other records that the member has learned from: they would be revealed further than epsilon allows.`;
    log({ level: 'warn', code: 'PRIVACY_BUDGET_UNKNOWN', message });
  }
  try {
    rmSync(budgetsFile(home), { force: true });
  } catch {
    // The home may be read-only. The next start then adds the same entries again.
  }
  return newest !== undefined;
}

async function* entriesInStore(home: string): AsyncGenerator<Entry> {
  const from = metaKey(PREFIX);
  // "0" follows "/".
  const to = metaKey(PREFIX.replace('/', '0'));
  for (let tries = 1; ; tries++) {
    try {
      const { bytes, close } = await openStoreToRead(homePaths(home).data, { isShared: true });
      try {
        for (const [key, value] of bytes.range(from, to))
          yield [key.toString('utf8', from.length), parseJson(Buffer.from(value).toString())];
        return;
      } finally {
        await close();
      }
    } catch (error) {
      if (isPqError(error, 'STORE_MISSING')) return;
      if (tries === READ_TRIES) throw error;
    }
  }
}

/** Checks the whole file before it gives an entry. Throws `PRIVACY_FILE`. */
async function* entriesInFile(home: string): AsyncGenerator<Entry> {
  const path = budgetsFile(home);
  if (!existsSync(path)) return;
  const lines = (): AsyncIterable<string> => createInterface({ input: createReadStream(path), crlfDelay: Infinity });
  const sum = createHash('sha256');
  let [first, last]: (string | undefined)[] = [];
  for await (const line of lines()) {
    if (last !== undefined) sum.update(`${last}\n`);
    [first, last] = [first ?? line, line];
  }
  if (first !== HEADER || last !== `"${sum.digest('hex')}"`) {
    const message = `${path} is damaged, or a later release wrote it: copy it from a backup again. Without it, the records that have spent their privacy budget would be revealed further.`;
    throw new PqError('PRIVACY_FILE', message, { path });
  }
  for await (const line of lines()) if (line.startsWith('[')) yield parseJson(line) as Entry;
}
