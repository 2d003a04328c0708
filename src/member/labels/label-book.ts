/**
 * All labels that were given at this node. They are lines of JSON in a file that only grows, so a backup can copy it while the node runs.
 * The store has an index and the sums, which a start brings up to the file. No line has a record's content.
 */

import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { fromHex, toHex, utf8 } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { LABELS_FILE } from '../../disk/home-layout.ts';
import type { ValidatorVote } from '../../node/archive/votes.ts';
import type { Log } from '../../node/log.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Store } from '../../store/store.ts';
import { MemberTally, type StoredTally } from './member-tally.ts';

const FORMAT = 1;
/** The version of the index and the sums. A start makes them again if the store has another one. */
const INDEX_VERSION = 2;
const HEAD = 'labels';
/** Labels of different records under one key. A further one takes the place of the oldest. */
const MAX_LABELS_PER_KEY = 64;
/** Bytes that a start reads at once. No line is longer. */
const CHUNK_BYTES = 1024 * 1024;
/** The last bytes of the indexed lines. They show whether the file was replaced. */
const TAIL_BYTES = 256;
/** An entry of the index: the line's position (u48), its length (u32), and whether the label was taught (u8). */
const PLACE_BYTES = 11;
const NEWLINE = 10;

export interface Label {
  /** The id of the proposal, hex. If a record has several, it is the first one that was labelled. */
  readonly id: string;
  /** The hash of the record's kind and key, hex; absent without a key. */
  readonly keyHash?: string | undefined;
  /** The hash of the salted body of a record without a key, hex. Such a record keeps its salt when it gets another id. */
  readonly bodyHash?: string | undefined;
  /** The kind of the record, if it is known. */
  readonly kind?: string | undefined;
  readonly reject: boolean;
  /** True for a person's finding in a review. */
  readonly isFinding?: boolean | undefined;
  /** The label that this one replaces. */
  readonly was?: Pick<Label, 'reject' | 'isFinding'> | undefined;
  /** System time, and the name of the client. */
  readonly atMs: number;
  readonly by: string;
  readonly votes: readonly (readonly [member: string, verdict: ValidatorVote['verdict'], confidence: number])[];
  /** The label that was published last for shared models, and the ids of its proposals. `added`: the models from amendments among them. */
  readonly published?:
    | { readonly reject: boolean; readonly ids: readonly string[]; readonly added?: readonly string[] }
    | undefined;
  /** The label that was signed last in a record of labels, with that record's id and order. The record may never have been approved. */
  readonly inRecord?: { readonly reject: boolean; readonly id: string; readonly order: number } | undefined;
}

export interface KeptLabel {
  readonly label: Label;
  /** True if the models have seen the record with this label. False without the record's content, and for a label from another home. */
  readonly isTaught: boolean;
}

interface Head {
  readonly version: number;
  /** Part of the names of the index. It rises when the index is made again, because the store cannot delete a name. */
  readonly generation: number;
  /** The index and the sums cover so many bytes of the file, which end with this hash. */
  readonly bytes: number;
  readonly tail: string;
  /** The CRC-32 of these bytes. Release 0.2.0 writes none. */
  readonly crc?: number;
  readonly tally: StoredTally;
}

interface Place extends KeptLabel {
  readonly position: number;
  readonly length: number;
}

export interface LabelBookParts {
  readonly store: Pick<Store, 'getMeta' | 'setMeta' | 'sync'>;
  readonly labelDisk: ArchiveDisk;
  readonly log: Log;
}

/** The name under which a record's labels are found: the hash of its kind and key, or its id if it has no key. */
export function recordOf({ id, keyHash }: Pick<Label, 'id' | 'keyHash'>): string {
  return keyHash ?? id;
}

export class LabelBook {
  readonly #parts: LabelBookParts;
  #tally = new MemberTally();
  #generation = 0;
  #bytes = 0;
  #crc = 0;

  constructor(parts: LabelBookParts) {
    this.#parts = parts;
  }

  get tally(): Pick<MemberTally, 'of'> {
    return this.#tally;
  }

  /** Indexes the lines that the store does not know. Throws `LABELS_FORMAT`, and the codes of the disk. */
  async open(): Promise<void> {
    const { store, labelDisk, log } = this.#parts;
    const head = headIn(store);
    const hasFile = head !== undefined && isIndexedFile(labelDisk, head);
    if (hasFile && head.version === INDEX_VERSION && (head.crc !== undefined || countDamagedLines(labelDisk) === 0)) {
      [this.#generation, this.#bytes, this.#tally] = [head.generation, head.bytes, new MemberTally(head.tally)];
      this.#crc = head.crc ?? crcOf(labelDisk, head.bytes);
      if (head.crc === undefined) this.#writeHead();
    } else if (head !== undefined) {
      this.#generation = head.generation + 1;
      this.#writeHead();
      const message = `The file labels/${LABELS_FILE} was changed or lost. The node goes on with the labels that it has now: report missing ones again.`;
      if (!hasFile) log({ level: 'warn', code: 'LABELS_CHANGED', message });
    }
    let damaged = 0;
    for (const chunk of chunksOf(labelDisk, this.#bytes)) {
      for (const line of linesIn(chunk)) {
        const label = labelIn(line);
        if (label === undefined) damaged++;
        else this.#count({ label, isTaught: false, position: this.#bytes, length: line.length });
        this.#pass(line);
      }
      this.#writeHead();
      await store.sync();
    }
    const message = `${damaged} lines of labels/${LABELS_FILE} cannot be read: check the disk, and report your labels again.`;
    if (damaged > 0) log({ level: 'warn', code: 'LABELS_DAMAGED', message });
  }

  /** The present labels under the name of {@link recordOf}, the newest last. There are several if different records had one key. */
  on(record: string): KeptLabel[] {
    return this.#placesOf(record);
  }

  /** The id of the newest label with this {@link Label.bodyHash}. */
  idWith(bodyHash: string): string | undefined {
    const id = this.#parts.store.getMeta(this.#nameOf(bodyHash));
    return id && toHex(id);
  }

  /**
   * Keeps labels, each in place of the one with its id. Resolves when they are on disk; {@link on} does not show them before. Call it again
   * only after that, and sync the store between calls.
   */
  async add(labels: readonly Label[]): Promise<void> {
    if (labels.length === 0) return;
    const { labelDisk } = this.#parts;
    const lines = labels.map(lineOf);
    // A write that has failed may have left some lines.
    if (labelDisk.size(LABELS_FILE) > this.#bytes) labelDisk.truncate(LABELS_FILE, this.#bytes);
    labelDisk.write(LABELS_FILE, this.#bytes, Buffer.concat(lines));
    await labelDisk.sync();
    for (const [i, label] of labels.entries()) {
      const { length } = lines[i]!;
      this.#count({ label, isTaught: false, position: this.#bytes, length });
      this.#pass(lines[i]!);
    }
    this.#writeHead();
  }

  noteTaught(label: Label): void {
    const places = this.#placesOf(recordOf(label));
    this.#index(places.map((place) => (place.label.id === label.id ? { ...place, isTaught: true } : place)));
  }

  close(): void {
    this.#parts.labelDisk.close();
  }

  #pass(line: Uint8Array): void {
    this.#bytes += line.length;
    this.#crc = crc32(line, this.#crc);
  }

  #count(place: Place): void {
    const { label } = place;
    const places = this.#placesOf(recordOf(label));
    const former = places.find((each) => each.label.id === label.id);
    const isTaught = former?.isTaught === true && former.label.reject === label.reject;
    this.#index([...places.filter((each) => each !== former), { ...place, isTaught }].slice(-MAX_LABELS_PER_KEY));
    const isFirst = former === undefined && typeof label.bodyHash === 'string' && /^[0-9a-f]{64}$/.test(label.id);
    if (isFirst) this.#parts.store.setMeta(this.#nameOf(label.bodyHash), fromHex(label.id));
    this.#tally.add(label);
  }

  #index(places: readonly Place[]): void {
    const value = Buffer.alloc(PLACE_BYTES * places.length);
    for (const [i, { position, length, isTaught }] of places.entries()) {
      value.writeUInt8(Number(isTaught), value.writeUInt32LE(length, value.writeUIntLE(position, PLACE_BYTES * i, 6)));
    }
    this.#parts.store.setMeta(this.#nameOf(recordOf(places[0]!.label)), value);
  }

  #placesOf(record: string): Place[] {
    const value = Buffer.from(this.#parts.store.getMeta(this.#nameOf(record)) ?? []);
    const places: Place[] = [];
    for (let at = 0; at < value.length; at += PLACE_BYTES) {
      const [position, length] = [value.readUIntLE(at, 6), value.readUInt32LE(at + 6)];
      const line = Buffer.allocUnsafe(length);
      const label = this.#parts.labelDisk.read(LABELS_FILE, position, line) ? labelIn(line) : undefined;
      if (label && recordOf(label) === record) places.push({ label, isTaught: value[at + 10] === 1, position, length });
    }
    return places;
  }

  /** Half of the hash is enough, and keeps the index small. */
  #nameOf(record: string): string {
    return `label/${this.#generation}/${record.slice(0, 32)}`;
  }

  #writeHead(): void {
    const [generation, bytes, tally] = [this.#generation, this.#bytes, this.#tally.stored()];
    const head: Head = {
      version: INDEX_VERSION,
      generation,
      bytes,
      tail: tailAt(this.#parts.labelDisk, bytes),
      crc: this.#crc,
      tally,
    };
    this.#parts.store.setMeta(HEAD, utf8(JSON.stringify(head)));
  }
}

export function headIn(store: Pick<Store, 'getMeta'>): Head | undefined {
  const stored = store.getMeta(HEAD);
  return stored && (parseJson(Buffer.from(stored).toString()) as Head);
}

/** True if the file still has the bytes that were indexed. */
export function isIndexedFile(disk: ArchiveDisk, { bytes, tail, crc }: Head): boolean {
  return tail === tailAt(disk, bytes) && (crc === undefined || crc === crcOf(disk, bytes));
}

/** Throws `LABELS_FORMAT`. */
export function countDamagedLines(disk: ArchiveDisk): number {
  return chunksOf(disk, 0)
    .flatMap(linesIn)
    .reduce((count, line) => count + Number(labelIn(line) === undefined), 0);
}

/** Empty if the file is shorter. */
function tailAt(disk: ArchiveDisk, bytes: number): string {
  const tail = Buffer.alloc(Math.min(bytes, TAIL_BYTES));
  const isRead = bytes === 0 || disk.read(LABELS_FILE, bytes - tail.length, tail);
  return isRead ? hash('sha256', tail, 'base64') : '';
}

function crcOf(disk: ArchiveDisk, bytes: number): number {
  return chunksOf(disk, 0, bytes).reduce((crc, chunk) => crc32(chunk, crc), 0);
}

/** Pieces of the file that end with a line, unless damage has made a line too long. */
function* chunksOf(disk: ArchiveDisk, from: number, to = disk.size(LABELS_FILE)): Generator<Buffer> {
  for (let at = from; at < to;) {
    const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, to - at));
    disk.read(LABELS_FILE, at, chunk);
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    // A crash has cut the last line, which nobody was told of. The next label overwrites it.
    if (end === 0 && chunk.length < CHUNK_BYTES) return;
    yield chunk.subarray(0, end || chunk.length);
    at += end || chunk.length;
  }
}

function* linesIn(chunk: Buffer): Generator<Buffer, undefined> {
  for (let at = 0, next = 0; at < chunk.length; at = next) {
    next = chunk.indexOf(NEWLINE, at) + 1 || chunk.length;
    yield chunk.subarray(at, next);
  }
}

export function lineOf(label: Label): Uint8Array {
  return utf8(`${JSON.stringify({ format: FORMAT, ...label })}\n`);
}

/** Undefined for a damaged line. Throws `LABELS_FORMAT`. */
export function labelIn(line: Buffer): Label | undefined {
  let read: (Label & { readonly format: unknown }) | null;
  try {
    read = parseJson(line.toString()) as typeof read;
  } catch {
    return undefined;
  }
  if (typeof read?.format !== 'number') return undefined;
  const { format, ...label } = read;
  if (format > FORMAT)
    throw new PqError('LABELS_FORMAT', `A later release has written labels/${LABELS_FILE}: start that release.`);
  const hasVotes = Array.isArray(label.votes) && label.votes.every((vote) => Array.isArray(vote));
  return typeof recordOf(label) === 'string' && typeof label.reject === 'boolean' && hasVotes ? label : undefined;
}
