/**
 * Keeps pages durable, together with a head that fits them. It migrates pages of format 1, and compacts the log, a step at a time.
 *
 * Windows are stored in sorted files, because LMDB would write a whole page for each new customer. Merging these files deletes old counts.
 * A customer's older counts are stored apart, so a new record rewrites only the recent ones.
 */
import { utf8 } from '../../../common/bytes.ts';
import { parseJson } from '../../../common/json.ts';
import type { Heap } from '../../../kernels/region.ts';
import type { ArchiveDisk } from '../../../store/archive-disk.ts';
import type { Database } from '../../../store/database.ts';
import type { Operation } from '../../../store/operation.ts';
import type { Turns } from '../turns.ts';
import type { Expiry } from './entry.ts';
import { PageTable, type TableLimits } from './page-table.ts';
import type { RunFacts } from './run.ts';
import { RunLog } from './run-log.ts';
import { BEHIND_PAGES, FIRST_PAGE, keyInDatabase } from './single-pages.ts';

/** The database has the list of runs under this key. It sorts before the keys that backups carry. */
export const RUNS_KEY = utf8('Runs');
/** So many steps of the check come before the first read. They cover 64 MiB, and each later read checks its own block. */
const FIRST_CHECKS = 512;
const PAGES_PER_MIGRATION_STEP = 1024;

export type PageDatabase = Pick<Database, 'get' | 'range' | 'writeThrough' | 'close'> & { readonly files: ArchiveDisk };

interface CommitOptions {
  /** Without them, the files are written in one piece. */
  readonly turns?: Turns | undefined;
  /** Called at the moment whose pages are stored. Later changes belong to the next commit. */
  readonly onFrozen?: () => void;
}

export function runListOf(value: Uint8Array | undefined): RunFacts[] {
  return value === undefined ? [] : (parseJson(Buffer.from(value).toString()) as RunFacts[]);
}

/** All methods throw `WINDOWS_DAMAGED` and the codes of the disk. */
export class PageStore {
  readonly table: PageTable;
  readonly #database: PageDatabase;
  readonly #log: RunLog;
  #storedList: string;
  /** The next key of format 1; undefined when the table has all. */
  #migratedTo: Buffer | undefined;
  /** The keys of format 1 that the next commit deletes. */
  #migrated: Buffer[] = [];
  #expiry: 'due' | 'running' | undefined;

  constructor(database: PageDatabase, limits?: TableLimits, heap?: Heap) {
    const list = runListOf(database.get(RUNS_KEY));
    this.#database = database;
    this.#storedList = JSON.stringify(list);
    this.#log = new RunLog(database.files, list, limits?.keptGuideBytes);
    for (let step = 0; step < FIRST_CHECKS && this.#log.checkStep(); step++);
    this.table = new PageTable(this.#log, limits, heap);
    [this.#migratedTo] = database.range(FIRST_PAGE, BEHIND_PAGES).take(1).toArray()[0] ?? [];
    if (this.#migratedTo !== undefined) this.table.former = (key) => database.get(key);
  }

  /** True if a commit has something to store. */
  get isChanged(): boolean {
    return this.table.isChanged || this.#migrated.length > 0 || JSON.stringify(this.#log.list) !== this.#storedList;
  }

  /** True from {@link expire} until the old pages are gone from the log. */
  get isExpiring(): boolean {
    return this.#expiry !== undefined;
  }

  /** Throws the error of an earlier read or sync. The cache may have counted a record in part then. */
  requireWhole(): void {
    this.#log.requireWhole();
  }

  /** See {@link RunLog.fail}. */
  fail(error: unknown): never {
    return this.#log.fail(error);
  }

  /** Stores the pages of one moment, and the result of `head` with them: all or nothing. One commit runs at a time. */
  async commit(expiry: Expiry, head: () => Operation, { turns, onFrozen }: CommitOptions = {}): Promise<void> {
    const migrated = this.#migrated.length;
    this.requireWhole();
    for (const _ of this.table.flush(expiry, onFrozen)) {
      if (turns?.isOver()) await turns.next();
      this.requireWhole();
    }
    const own = head();
    await this.#log.commit(async (runs) => {
      const list = JSON.stringify(runs);
      const deletions = this.#migrated.slice(0, migrated).map((key) => ({ key }));
      await this.#database.writeThrough([own, { key: RUNS_KEY, value: utf8(list) }, ...deletions]);
      this.#storedList = list;
    });
    this.#migrated.splice(0, migrated);
  }

  /** Lets the next steps of {@link tidy} delete all pages whose time has passed. */
  expire(): void {
    this.#expiry ??= 'due';
  }

  /** Does a few milliseconds of work. Returns false if there is none, or if a commit must come first. */
  tidy(expiry: Expiry): boolean {
    if (this.#expiry === 'due' && this.#log.beginExpiry(expiry.passedMs)) this.#expiry = 'running';
    if (this.#log.mergeStep(expiry) || this.#expiry === 'due') return true;
    if (this.#expiry === 'running') this.table.expire(expiry);
    this.#expiry = undefined;
    return this.#migrate() || this.#log.checkStep();
  }

  async close(): Promise<void> {
    try {
      this.#log.close();
    } finally {
      await this.#database.close();
    }
  }

  #migrate(): boolean {
    if (this.#migratedTo === undefined || this.table.isFlushDue) return false;
    const pages = this.#database.range(this.#migratedTo, BEHIND_PAGES).take(PAGES_PER_MIGRATION_STEP);
    const keys = Array.from(pages, ([key]) => key);
    for (const key of keys) this.table.adopt(keyInDatabase(key));
    this.#migrated.push(...keys);
    this.#migratedTo = keys.length === 0 ? undefined : Buffer.concat([keys.at(-1)!, Buffer.of(0)]);
    if (this.#migratedTo === undefined) this.table.former = undefined;
    return true;
  }
}
