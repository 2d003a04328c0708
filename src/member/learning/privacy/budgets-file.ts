/** The file `privacy.jsonl` carries the spent privacy budgets. Each entry has the part of its name in the store after {@link PREFIX}. */
import { existsSync } from 'node:fs';
import { PqError } from '../../../common/errors.ts';
import { parseJson } from '../../../common/json.ts';
import { HOME_LAYOUT, homePaths } from '../../../disk/home-layout.ts';
import type { StoreOnDisk } from '../../../store/read-only.ts';
import { type Entry, readEntries, writeEntries } from '../../stored/entries-file.ts';
import type { Carrier, TakeOverContext } from '../../stored/part.ts';
import { readStoreOf, valuesIn } from '../../stored/stored-values.ts';
import { Accounts, PREFIX } from './accounts.ts';

const HEADER = '{"budgets":1}';
const ENTRIES_PER_SYNC = 5000;

export const BUDGETS_UNKNOWN = {
  code: 'PRIVACY_BUDGET_UNKNOWN',
  message:
    'This home may not know the privacy budgets that were spent last. Take away the records that the member has first learned from since the copy: they would be revealed further than epsilon allows.',
} as const;

export const BUDGETS_CARRIER: Carrier = {
  given: HOME_LAYOUT.givenBudgets,
  readsStore: true,

  async copy(from: string, to: string): Promise<void> {
    const copied = await Array.fromAsync(entriesInFile(from));
    await readStoreOf(from, (disk) => {
      function* entries(): Generator<Entry> {
        yield* copied;
        yield* entriesIn(disk);
      }
      if (entries().some(() => true)) writeEntries(homePaths(to).givenBudgets, HEADER, entries());
    });
  },

  async takeOver({ from, home, store }: TakeOverContext): Promise<void> {
    const take = async (entries: Iterable<Entry> | AsyncIterable<Entry>): Promise<void> => {
      let count = 0;
      for await (const [name, value] of entries) {
        const [model = ''] = name.split('/', 1);
        new Accounts(store, model).adopt(name.slice(model.length), value);
        if (++count % ENTRIES_PER_SYNC === 0) await store.sync();
      }
    };
    await take(entriesInFile(from));
    if (from !== home) await readStoreOf(from, (disk) => take(entriesIn(disk)));
  },

  lose: ({ log }) => log({ level: 'warn', ...BUDGETS_UNKNOWN }),
};

function* entriesIn(disk: StoreOnDisk | undefined): Generator<Entry> {
  for (const [name, value] of valuesIn(disk, PREFIX.slice(0, -1)))
    yield [name.slice(PREFIX.length), parseJson(value.toString())];
}

/** Throws `PRIVACY_FILE`. */
async function* entriesInFile(home: string): AsyncGenerator<Entry> {
  const path = homePaths(home).givenBudgets;
  const message = `${path} is damaged, or a later release wrote it: copy it from a backup again. Without it, the records that have spent their privacy budget would be revealed further.`;
  if (existsSync(path)) yield* readEntries(path, HEADER, () => new PqError('PRIVACY_FILE', message, { path }));
}
