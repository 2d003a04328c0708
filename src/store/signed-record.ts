import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { PqError } from '../common/errors.ts';
import { replaceFile } from '../disk/replace-file.ts';
import type { SignedRecord } from '../protocol/types.ts';
import { PromptFile, storageError, syncDirectory } from './durable-file.ts';

/**
 * The file of the last-signed record. The record is in the log too, with the block that it names; this copy outlives the
 * loss of the log. `last-signed.ts` says when each of them is written. The file refuses an older record.
 *
 * Two slots, written in turn, each in a page of its own: a write that is cut off leaves the other slot whole.
 *   slot    magic 8 ‖ counter u64 ‖ record 80 ‖ chain id 32 ‖ crc32 u32
 *   record  epoch u32 ‖ round u32 ‖ digest 32 ‖ voted index u64 ‖ voted digest 32
 */
const MAGIC = Buffer.from('PQSIGN1\n', 'latin1');
const SLOT_BYTES = 132;
const RECORD_BYTES = 80;
const SLOT_DISTANCE = 4096;
const FILE_BYTES = 2 * SLOT_DISTANCE;
const DIGEST_BYTES = 32;
const REVOKED_ENDING = '.revoked';

/** The content of the file: the record of the consensus, and the chain that it belongs to. */
export interface StoredSignedRecord extends SignedRecord {
  readonly chainId: Uint8Array;
}

interface Slot {
  readonly counter: number;
  readonly record: StoredSignedRecord;
}

/**
 * Opens a record. A missing or revoked file is no error here: {@link SignedRecordFile.read} is null and nothing can be written. Throws
 * `SIGNED_RECORD_CORRUPT` when neither slot can be read.
 */
export async function openSignedRecord(path: string): Promise<SignedRecordFile> {
  if (!fs.existsSync(path) || isRevoked(path)) return new SignedRecordFile(path, undefined, undefined, false);
  return signedRecordIn(readBytes(path), path, async () => {
    const file = await PromptFile.open(path);
    return { writeAt: file.writeAt.bind(file), close: () => file.close(), revoke: () => revokeFile(path) };
  });
}

/** True if the record at `path` was revoked: see {@link SignedRecordFile.revoke}. */
export function isRevoked(path: string): boolean {
  return fs.existsSync(`${path}${REVOKED_ENDING}`);
}

/** A rename needs no space, and every release refuses to sign without the file. */
async function revokeFile(path: string): Promise<void> {
  try {
    fs.renameSync(path, `${path}${REVOKED_ENDING}`);
  } catch (cause) {
    throw storageError(cause, path, 'rename');
  }
  await syncDirectory(dirname(path));
}

/** Reads the file of a record, without opening it for writing. Null if there is no file. Throws `SIGNED_RECORD_CORRUPT`. */
export async function readSignedRecord(path: string): Promise<Pick<SignedRecordFile, 'read' | 'damaged'> | null> {
  if (!fs.existsSync(path)) return null;
  return signedRecordIn(readBytes(path), path, async () => undefined);
}

/** Where a record is written: bytes at a position, durable when the promise resolves. */
type RecordFile = Pick<PromptFile, 'writeAt' | 'close'> & { revoke(): Promise<void> };

/** The record in the content of its file, wherever that is kept. Throws `SIGNED_RECORD_CORRUPT`. */
export async function signedRecordIn(
  bytes: Buffer,
  path: string,
  open: () => Promise<RecordFile | undefined>,
): Promise<SignedRecordFile> {
  const slots = [0, SLOT_DISTANCE].map((at) => decodeSlot(bytes.subarray(at, at + SLOT_BYTES)));
  const [newest, other] = slots.toSorted((a, b) => (b?.counter ?? 0) - (a?.counter ?? 0));
  if (!newest) {
    const message = `The last-signed record ${path} is damaged: treat it as lost, and give this validator new keys (pq keys rotate --to). Never restore an old copy`;
    throw new PqError('SIGNED_RECORD_CORRUPT', message, { path });
  }
  const damaged = newest.counter > 1 && other?.counter !== newest.counter - 1;
  return new SignedRecordFile(path, await open(), newest, damaged);
}

/**
 * Creates the record of a validator that has never signed on this chain: epoch 0, round 0, no votes. Use it only for a new key, because a
 * key that has signed before could sign twice. Throws `SIGNED_RECORD_EXISTS` if there is a record already.
 */
export async function createSignedRecord(path: string, chainId: Uint8Array): Promise<void> {
  const bytes = firstSignedRecord(chainId);
  try {
    replaceFile(path, bytes, { mode: 0o600, isNew: true });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EEXIST') throw storageError(cause, path, 'create');
    const message = `There is a last-signed record at ${path}: use it; delete it only if its key has never signed`;
    throw new PqError('SIGNED_RECORD_EXISTS', message, { path }, cause);
  }
}

/** The content of a new record's file. */
export function firstSignedRecord(chainId: Uint8Array): Buffer {
  const record = {
    epoch: 0,
    round: 0,
    digest: new Uint8Array(DIGEST_BYTES),
    votedIndex: 0,
    votedDigest: chainId,
    chainId,
  };
  const bytes = Buffer.alloc(FILE_BYTES);
  encodeSlot({ counter: 1, record: record as unknown as StoredSignedRecord }).copy(bytes);
  return bytes;
}

export class SignedRecordFile {
  readonly #path: string;
  readonly #file: RecordFile | undefined;
  #newest: Slot | undefined;
  #work: Promise<void> = Promise.resolve();
  #failure: PqError | undefined;
  /**
   * True if one of the slots cannot be read. Usually a crash cut off its write, and nothing is lost. But if the disk is damaged, the newest
   * record may be lost and an older one in use. So tell the operator, and ask the peers for this validator's newest block.
   */
  readonly damaged: boolean;

  /** Use {@link openSignedRecord}. */
  constructor(path: string, file: RecordFile | undefined, newest: Slot | undefined, damaged: boolean) {
    this.#path = path;
    this.#file = file;
    this.#newest = newest;
    this.damaged = damaged;
  }

  /** The newest record; null when there is no file: this validator must not sign. */
  read(): StoredSignedRecord | null {
    return this.#newest?.record ?? null;
  }

  /**
   * The kernel has the record at once, unless an earlier write is in progress. Durable when resolved. Rejects with `SIGNED_RECORD_REGRESSION` for an earlier
   * epoch or round, another digest in the same round, an earlier vote, or another digest at a voted index;
   * `SIGNED_RECORD_MISSING` without a file; `STORE_DISK_FULL` or `STORE_IO_FAILED`, and from then on nothing can be written.
   */
  write(record: SignedRecord): Promise<void> {
    const next = this.#work.then(() => this.#write(record));
    this.#work = next.catch(() => undefined); // The caller has the rejection; the next write is judged by itself.
    return next;
  }

  /** Gives the record up for good, because it is known to be out of date. Later starts find none. Durable when resolved. */
  async revoke(): Promise<void> {
    if (!this.#newest) return;
    this.#failure ??= new PqError(
      'SIGNED_RECORD_MISSING',
      'The last-signed record is revoked: give this validator new keys',
    );
    await this.#file?.revoke();
  }

  async close(): Promise<void> {
    await this.#work;
    this.#failure ??= new PqError('STORE_CLOSED', 'The last-signed record is closed: open it again');
    await this.#file?.close();
  }

  async #write(record: SignedRecord): Promise<void> {
    if (!this.#file || !this.#newest) {
      const message = `There is no last-signed record at ${this.#path}: this validator must not sign before it has one`;
      throw new PqError('SIGNED_RECORD_MISSING', message, { path: this.#path });
    }
    if (this.#failure) throw this.#failure;
    const { counter, record: last } = this.#newest;
    refuseRegression(last, record);
    const slot = {
      counter: counter + 1,
      record: { ...decodeSignedRecord(encodeSignedRecord(record)), chainId: last.chainId },
    };
    try {
      await this.#file.writeAt(encodeSlot(slot), ((slot.counter - 1) % 2) * SLOT_DISTANCE);
    } catch (cause) {
      // The slot may hold the old or the new record now. The next start reads which one it is.
      this.#failure = cause as PqError;
      throw cause;
    }
    this.#newest = slot;
  }
}

/** Throws `SIGNED_RECORD_REGRESSION` if `next` contradicts `last`, so that it must not be signed. */
export function refuseRegression(last: SignedRecord, next: SignedRecord): void {
  const reason = regressionOf(last, next);
  if (!reason) return;
  const message = `Refused to sign: ${reason}. Another process may use this key, or a backup was restored: stop the node and find the cause`;
  const data = { reason, last: brief(last), next: brief(next) };
  throw new PqError('SIGNED_RECORD_REGRESSION', message, data);
}

function regressionOf(last: SignedRecord, next: SignedRecord): string | undefined {
  if (next.epoch < last.epoch) return 'an earlier epoch than signed before';
  if (next.epoch === last.epoch && next.round < last.round) return 'an earlier round than signed before';
  const sameRound = next.epoch === last.epoch && next.round === last.round;
  if (sameRound && Buffer.compare(next.digest, last.digest) !== 0) return 'another block in a round signed before';
  if (next.votedIndex < last.votedIndex) return 'an earlier commit vote than before';
  const sameVote = next.votedIndex === last.votedIndex;
  if (sameVote && Buffer.compare(next.votedDigest, last.votedDigest) !== 0) return 'another digest for a voted commit';
  return undefined;
}

function brief({ epoch, round, votedIndex }: SignedRecord): Record<string, number> {
  return { epoch, round, votedIndex };
}

/** A record as bytes of its own, which do not change with the caller's arrays. */
export function encodeSignedRecord(record: SignedRecord): Buffer {
  const bytes = Buffer.allocUnsafe(RECORD_BYTES);
  bytes.writeUInt32LE(record.epoch, 0);
  bytes.writeUInt32LE(record.round, 4);
  bytes.set(record.digest, 8);
  bytes.writeBigUInt64LE(BigInt(record.votedIndex), 40);
  bytes.set(record.votedDigest, 48);
  return bytes;
}

/** Decodes the bytes of {@link encodeSignedRecord}. Only for bytes that are known to be whole. */
export function decodeSignedRecord(from: Uint8Array): SignedRecord {
  const bytes = Buffer.from(from);
  const record = {
    epoch: bytes.readUInt32LE(0),
    round: bytes.readUInt32LE(4),
    digest: Uint8Array.from(bytes.subarray(8, 40)),
    votedIndex: Number(bytes.readBigUInt64LE(40)),
    votedDigest: Uint8Array.from(bytes.subarray(48, RECORD_BYTES)),
  };
  return record as unknown as SignedRecord;
}

function encodeSlot({ counter, record }: Slot): Buffer {
  const bytes = Buffer.allocUnsafe(SLOT_BYTES);
  MAGIC.copy(bytes);
  bytes.writeBigUInt64LE(BigInt(counter), 8);
  bytes.set(encodeSignedRecord(record), 16);
  bytes.set(record.chainId, 96);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 128)), 128);
  return bytes;
}

function decodeSlot(bytes: Buffer): Slot | undefined {
  if (bytes.length < SLOT_BYTES || !bytes.subarray(0, 8).equals(MAGIC)) return undefined;
  if (bytes.readUInt32LE(128) !== crc32(bytes.subarray(0, 128))) return undefined;
  const record = { ...decodeSignedRecord(bytes.subarray(16, 96)), chainId: Uint8Array.from(bytes.subarray(96, 128)) };
  return { counter: Number(bytes.readBigUInt64LE(8)), record };
}

function readBytes(path: string): Buffer {
  try {
    return fs.readFileSync(path);
  } catch (cause) {
    throw storageError(cause, path, 'read');
  }
}
