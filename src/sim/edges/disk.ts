/** The disk of one simulated validator. It keeps synced data. When the process dies, data that was not synced may be lost or half written. */
import { PqError } from '../../common/errors.ts';
import type { SignedRecord } from '../../protocol/types.ts';
import type { OrderedBytes } from '../../store/database.ts';
import { type DecisionPlace, placesOf } from '../../store/decision-index.ts';
import { blockKey, SLOT_BYTES, slotKey } from '../../store/keys.ts';
import { nameOf } from '../../store/merged-view.ts';
import type { Operation } from '../../store/operation.ts';
import { decodeSignedRecord, firstSignedRecord, SignedRecordFile, signedRecordIn } from '../../store/signed-record.ts';
import { LAST_SIGNED_KEY, Store } from '../../store/store.ts';
import type { Life } from '../life.ts';
import type { SimWorld } from '../world.ts';
import { SimArchiveDisk } from './archive-disk.ts';
import { OrderedMap } from './ordered-map.ts';

const RECORD_PATH = 'simulated/signed-record';
const NO_STATS = {
  log: { segments: 0, segmentBytes: 0, durableSequence: 0, writtenBytes: 0, syncs: 0 },
  usedBytes: 0,
  overlayOperations: 0,
  overlayBytes: 0,
  flushedSequence: 0,
  flushes: 0,
  flushFailure: undefined,
};

/** One atomic write of the store, with the earlier values of its keys, so that a crash can undo it. */
type Frame = readonly { readonly table: OrderedMap; readonly key: string; readonly before: Uint8Array | undefined }[];

/** A sync in progress. All callers that wait for it share one promise. */
interface Sync {
  end?: () => void;
  readonly done: PromiseWithResolvers<void>;
}

export class SimDisk {
  readonly archive = new SimArchiveDisk(() => this.#archiveSync());
  readonly labels = new SimArchiveDisk();
  readonly policies = new SimArchiveDisk();
  readonly forests = new SimArchiveDisk(() => this.#archiveSync());
  readonly #world: SimWorld;
  readonly #tables = new Map<number, OrderedMap>();
  /** Where the decision on each proposal may be, newest first. The store itself looks whether it is there. */
  readonly #decisions = new Map<string, readonly DecisionPlace[]>();
  /** Written and not durable, oldest first. The log is sequential: a crash leaves a prefix of it. */
  #unsynced: Frame[] = [];
  #syncing: Sync | null = null;
  #next: Sync | null = null;
  #record: Buffer | null;
  #tearing: { readonly bytes: Uint8Array; readonly position: number } | null = null;
  /** The number of crashes so far. A sync of the archive never ends after one. */
  #crashes = 0;
  /** True: the next sync fails, as on a broken disk. */
  failsNext = false;
  /** How many of the unsynced writes survive the next crash. Null: a random number. */
  keptAtCrash: ((writes: number) => number) | null = null;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#record = firstSignedRecord(world.committee.chainId);
  }

  /** Opens the store on this disk, as a process finds it that starts now. */
  openStore(life: Life): Store {
    return new Store(this.openDatabase(life));
  }

  /** Opens the last-signed record, as a process finds it that starts now. It reads null if it is lost. */
  async openRecord(life: Life): Promise<SignedRecordFile> {
    const content = this.#record;
    if (!content) return new SignedRecordFile(RECORD_PATH, undefined, undefined, false);
    return signedRecordIn(Buffer.from(content), RECORD_PATH, async () => ({
      writeAt: (bytes, position) => this.#writeRecord(life, bytes, position),
      revoke: async () => this.loseRecord(),
      close: async () => undefined,
    }));
  }

  /** The last-signed record that the log would still hold after a crash now. The signing rules check that it is durable before the signature. */
  durableRecord(): SignedRecord | null {
    const bytes = this.#durable(LAST_SIGNED_KEY);
    return bytes ? decodeSignedRecord(bytes) : null;
  }

  /** The last-signed record that a process finds when it starts now. It may still be lost in a power cut. */
  loggedRecord(): SignedRecord | null {
    const bytes = this.#get(LAST_SIGNED_KEY);
    return bytes ? decodeSignedRecord(bytes) : null;
  }

  /** The last-signed record in its file. If the log is lost, nothing else is left. */
  async durableRecordFile(): Promise<SignedRecord | null> {
    const closed = async () => undefined;
    return this.#record && (await signedRecordIn(this.#record, RECORD_PATH, closed)).read();
  }

  /** The bytes of a block that the store would still hold after a crash now. */
  durableBlock(digest: Uint8Array): Uint8Array | undefined {
    const slot = this.#durable(slotKey(digest))?.subarray(0, SLOT_BYTES);
    return slot && this.#durable(blockKey(slot, digest));
  }

  /** The value that this key would have if all unsynced writes were lost. */
  #durable(key: Uint8Array): Uint8Array | undefined {
    const name = nameOf(key);
    const written = this.#unsynced.flat().find((each) => each.key === name);
    return written ? written.before : this.#get(key);
  }

  /** The process died or lost power. A random part of the unsynced writes survives, always the oldest ones, and a write in progress may be torn. */
  crash(): void {
    const random = this.#world.streams.disk;
    const writes = this.#unsynced.length;
    const kept = this.keptAtCrash?.(writes) ?? (random.chance(0.4) ? 0 : random.below(writes + 1));
    this.keptAtCrash = null;
    this.#world.counters.framesLost += this.#unsynced.length - kept;
    for (const frame of this.#unsynced.splice(kept).reverse()) {
      for (const { table, key, before } of [...frame].reverse()) table.set(key, before);
    }
    this.#unsynced = [];
    this.#syncing = null;
    this.#next = null;
    if (this.#tearing && this.#record) {
      const { bytes, position } = this.#tearing;
      const whole = random.below(bytes.length + 1);
      this.#record.set(bytes.subarray(0, whole), position);
      if (whole < bytes.length) this.#world.counters.tornWrites += 1;
    }
    this.#tearing = null;
    this.#crashes += 1;
    this.archive.crash(() => random.chance(0.5));
    this.labels.crash(() => false);
    this.policies.crash(() => false);
    this.forests.crash(() => random.chance(0.5));
  }

  /** Copies the synced data, as a snapshot of a volume does. Returns the function that puts the copy back while no process runs. */
  copy(): () => void {
    const tables = new Map([...this.#tables.values()].map((table) => [table, table.copy()]));
    for (const { table, key, before } of this.#unsynced.flat().reverse()) tables.get(table)?.set(key, before);
    const copies = [...this.#tables].map(([name, table]) => [name, tables.get(table)!] as const);
    const record = this.#record && Buffer.from(this.#record);
    const restoreArchive = this.archive.copy();
    return () => {
      restoreArchive();
      this.#tables.clear();
      for (const [name, table] of copies) this.#tables.set(name, table.copy());
      this.#record = record && Buffer.from(record);
    };
  }

  /** Loses the store, but not the last-signed record. */
  loseStore(): void {
    this.archive.lose();
    this.#tables.clear();
  }

  loseRecord(): void {
    this.#record = null;
  }

  /** Opens the database under a store. */
  openDatabase(life: Life): OrderedBytes {
    return {
      get: (key) => this.#get(key),
      decisionPlaces: (id) => this.#decisions.get(nameOf(id)) ?? [],
      range: (from, to) => this.#range(from, to),
      keys: (from, to) => this.#keys(from, to),
      lastKey: (from, to) => {
        const found = this.#table(from[0] as number).last(nameOf(from), nameOf(to));
        return found && Buffer.from(found[0], 'latin1');
      },
      // A microtask that was queued before a crash still runs, and must not reach the disk.
      write: (operations) => (life.ended ? undefined : this.#write(operations)),
      sync: () => this.#sync(life),
      stats: () => NO_STATS,
      close: () => this.#sync(life),
    };
  }

  /** Tables are named by the first byte of their keys. No range goes beyond one table. */
  #table(name: number): OrderedMap {
    const known = this.#tables.get(name);
    if (known) return known;
    const table = new OrderedMap();
    this.#tables.set(name, table);
    return table;
  }

  #get(key: Uint8Array): Uint8Array | undefined {
    return this.#table(key[0] as number).get(nameOf(key));
  }

  *#range(from: Uint8Array, to: Uint8Array): Generator<readonly [Buffer, Uint8Array]> {
    const table = this.#table(from[0] as number);
    const high = nameOf(to);
    let found = table.first(nameOf(from), high);
    while (found) {
      yield [Buffer.from(found[0], 'latin1'), found[1]];
      found = table.first(found[0], high, true);
    }
  }

  *#keys(from: Uint8Array, to: Uint8Array): Generator<Buffer> {
    for (const [key] of this.#range(from, to)) yield key;
  }

  #write(operations: readonly Operation[]): void {
    for (const operation of operations) {
      this.#world.counters.logBytes += operation.key.length + (operation.headBytes ?? operation.value?.length ?? 0);
      for (const [id, place] of placesOf(operation)) {
        this.#decisions.set(nameOf(id), [place, ...(this.#decisions.get(nameOf(id)) ?? [])]);
      }
    }
    this.#unsynced.push(
      operations.map(({ key, value }) => {
        const name = nameOf(key);
        const table = this.#table(key[0] as number);
        return { table, key: name, before: table.set(name, value && this.#world.shared(name, value)) };
      }),
    );
  }

  /** Calls made while one sync is under way share the next one, as in the log. */
  #sync(life: Life): Promise<void> {
    if (this.#syncing) {
      this.#next ??= { done: Promise.withResolvers() };
      return this.#next.done.promise;
    }
    const sync = { done: Promise.withResolvers<void>() };
    this.#start(life, sync);
    return sync.done.promise;
  }

  #start(life: Life, sync: Sync): void {
    this.#syncing = sync;
    const frames = this.#unsynced.length;
    const random = this.#world.streams.disk;
    sync.end = () => {
      // Another process uses the disk now.
      if (this.#syncing !== sync) return;
      this.#syncing = null;
      const next = this.#next;
      this.#next = null;
      if (this.failsNext) {
        this.failsNext = false;
        this.#world.counters.diskFailures += 1;
        const error = new PqError('STORE_IO_FAILED', 'The simulated disk failed.');
        life.do(() => {
          sync.done.reject(error);
          next?.done.reject(error);
        });
        return;
      }
      this.#unsynced.splice(0, frames);
      if (next) this.#start(life, next);
      life.do(() => sync.done.resolve());
    };
    this.#world.clock.after(random.between(...this.#world.settings.disk.syncMs), sync.end);
  }

  /** Ends the running sync now. */
  hurry(): void {
    this.#syncing?.end?.();
  }

  #archiveSync(): Promise<void> {
    const crashes = this.#crashes;
    return new Promise((resolve) => {
      this.#world.clock.after(this.#world.settings.disk.syncMs[1], () => crashes === this.#crashes && resolve());
    });
  }

  #writeRecord(life: Life, bytes: Uint8Array, position: number): Promise<void> {
    const done = Promise.withResolvers<void>();
    const tearing = { bytes: Uint8Array.from(bytes), position };
    this.#tearing = tearing;
    const random = this.#world.streams.disk;
    this.#world.clock.after(random.between(...this.#world.settings.disk.syncMs), () => {
      if (this.#tearing !== tearing) return;
      this.#tearing = null;
      this.#record?.set(tearing.bytes, position);
      life.do(() => done.resolve());
    });
    return done.promise;
  }
}
