import { copyBytes } from '../../common/bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { MAX_KEYS_PER_PROPOSAL } from '../../protocol/constants.ts';
import { IdHash } from '../../protocol/id-map.ts';
import { putU64, refuseAbove, SszReader } from '../../protocol/ssz.ts';

/** id, expiryMs u64, author u8, number of claimed keys u8; then the keys. */
const RECORD_BYTES = DIGEST_BYTES + 8 + 1 + 1;
const AUTHOR_AT = DIGEST_BYTES + 8;
/** The author of an id whose author has left the committee. A committee has fewer places. */
export const NOBODY = 255;
/** Records are kept in pieces, so that nothing is copied when more are added. Each is twice as large as the one before, up to the last size. */
const FIRST_PIECE_BYTES = 128;
const PIECE_BYTES = 65_536;
const FIRST_PLACES = 4;

/** A decided proposal that has not expired. */
export interface DecidedId {
  /** It has the proposal's id from `idAt` on. */
  readonly ids: Uint8Array;
  readonly idAt: number;
  readonly expiryMs: number;
  /** The author whose block opened it, or {@link NOBODY}. The id counts towards this author's share. */
  readonly author: number;
  /** From `keysAt` on, it has the conflict keys that the proposal claims until it expires. There are none unless it was approved. */
  readonly keys: Uint8Array;
  readonly keysAt: number;
  readonly keyCount: number;
}

/** The decided proposals that expire in the same second. */
class DecidedSecond {
  readonly #hash: IdHash;
  #pieces: Uint8Array[] = [];
  /** The bytes that are used of the last piece. */
  #used = 0;
  #view: DataView | undefined;
  #size = 0;
  /** Two numbers for each place: the hash of an id, or 0 if the place is free; and where its record begins: piece × PIECE_BYTES + position. */
  #places = new Uint32Array(2 * FIRST_PLACES);

  constructor(hash: IdHash) {
    this.#hash = hash;
  }

  has(ids: Uint8Array, at: number): boolean {
    const hash = this.#hash.of(ids, at);
    const places = this.#places;
    for (let place = this.#first(hash); places[place] !== 0; place = this.#after(place)) {
      if (places[place] === hash && this.#holds(places[place + 1]!, ids, at)) return true;
    }
    return false;
  }

  /** Adds an id that is not here yet. */
  add({ ids, idAt, expiryMs, author, keys, keysAt, keyCount }: DecidedId): void {
    const bytes = RECORD_BYTES + keyCount * DIGEST_BYTES;
    let piece = this.#pieces.at(-1);
    if (piece === undefined || this.#used + bytes > piece.length) {
      if (piece !== undefined) this.#pieces[this.#pieces.length - 1] = piece.subarray(0, this.#used);
      piece = new Uint8Array(Math.max(bytes, Math.min(PIECE_BYTES, FIRST_PIECE_BYTES * 2 ** this.#pieces.length)));
      this.#pieces.push(piece);
      this.#used = 0;
    }
    const at = this.#used;
    copyBytes(ids, idAt, idAt + DIGEST_BYTES, piece, at);
    if (this.#view?.buffer !== piece.buffer) this.#view = new DataView(piece.buffer);
    putU64(this.#view, at + DIGEST_BYTES, expiryMs);
    piece[at + AUTHOR_AT] = author;
    piece[at + AUTHOR_AT + 1] = keyCount;
    copyBytes(keys, keysAt, keysAt + keyCount * DIGEST_BYTES, piece, at + RECORD_BYTES);
    this.#used += bytes;
    this.#size += 1;
    if (8 * this.#size > 3 * this.#places.length) this.#grow();
    this.#enter(this.#hash.of(ids, idAt), (this.#pieces.length - 1) * PIECE_BYTES + at);
  }

  /** The records in the order in which they came. The bytes of these views never change. */
  records(): Uint8Array[] {
    return this.#pieces.map((piece, i) => (i === this.#pieces.length - 1 ? piece.subarray(0, this.#used) : piece));
  }

  /** Replaces the author of each record by `placeOf(author)`. This changes a copy, because snapshots may still use the old bytes. */
  reseat(placeOf: (author: number) => number): void {
    this.#pieces = this.#pieces.map((piece) => piece.slice());
    for (const bytes of this.records()) {
      for (let at = AUTHOR_AT; at < bytes.length; at = nextAuthor(bytes, at)) bytes[at] = placeOf(bytes[at]!);
    }
  }

  #holds(record: number, ids: Uint8Array, at: number): boolean {
    const piece = this.#pieces[Math.floor(record / PIECE_BYTES)]!;
    const from = record % PIECE_BYTES;
    for (let i = 0; i < DIGEST_BYTES; i++) if (piece[from + i] !== ids[at + i]) return false;
    return true;
  }

  #first(hash: number): number {
    return 2 * (hash & (this.#places.length / 2 - 1));
  }

  #after(place: number): number {
    return (place + 2) & (this.#places.length - 1);
  }

  #enter(hash: number, record: number): void {
    let place = this.#first(hash);
    while (this.#places[place] !== 0) place = this.#after(place);
    this.#places[place] = hash;
    this.#places[place + 1] = record;
  }

  #grow(): void {
    const before = this.#places;
    this.#places = new Uint32Array(2 * before.length);
    for (let old = 0; old < before.length; old += 2) if (before[old] !== 0) this.#enter(before[old]!, before[old + 1]!);
  }
}

/** The position of the next record's author. */
function nextAuthor(records: Uint8Array, at: number): number {
  return at + RECORD_BYTES + records[at + 1]! * DIGEST_BYTES;
}

/**
 * The decided proposals that have not expired. A proposal cannot be replayed before its expiry, and it need not be remembered after
 * it. They are grouped by the second of their expiry, so that a whole second is forgotten at once, and kept as bytes, so that a snapshot
 * needs no copy.
 */
export class DecidedIds {
  readonly #hash: IdHash;
  #size = 0;
  readonly #bySecond = new Map<number, DecidedSecond>();
  readonly #countOf: number[] = new Array(NOBODY + 1).fill(0);

  /** `seed`: see {@link IdHash}. */
  constructor(seed: Uint8Array) {
    this.#hash = new IdHash(seed);
  }

  get size(): number {
    return this.#size;
  }

  /** The number of remembered proposals that blocks of `author` opened. */
  countOf(author: number): number {
    return this.#countOf[author] ?? 0;
  }

  /** `ids`: an array that has the id from position `at` on. `expiryMs`: the expiry of this proposal. */
  has(ids: Uint8Array, at: number, expiryMs: number): boolean {
    return this.#bySecond.get(secondOf(expiryMs))?.has(ids, at) ?? false;
  }

  /** Adds a proposal that is not remembered yet. */
  add(decided: DecidedId): void {
    const second = secondOf(decided.expiryMs);
    let ids = this.#bySecond.get(second);
    if (ids === undefined) {
      ids = new DecidedSecond(this.#hash);
      this.#bySecond.set(second, ids);
    }
    ids.add(decided);
    this.#size += 1;
    this.#countOf[decided.author]! += 1;
  }

  /**
   * Call it when an epoch begins. `places[i]` is the new place of the member at place i, negative if it left. Otherwise a new member would
   * inherit the share that a member before it has used up.
   */
  reseat(places: readonly number[]): void {
    const placeOf = (author: number): number => {
      const place = places[author] ?? -1;
      return place < 0 ? NOBODY : place;
    };
    const counts = this.#countOf.slice();
    this.#countOf.fill(0);
    for (const [author, count] of counts.entries()) this.#countOf[placeOf(author)]! += count;
    for (const ids of this.#bySecond.values()) ids.reseat(placeOf);
  }

  /** Forgets all proposals that expired in a second that has ended at `nowMs`. */
  forget(nowMs: number): void {
    for (const [second, ids] of this.#bySecond) {
      if (second * 1000 + 999 >= nowMs) continue;
      for (const bytes of ids.records()) {
        for (let at = AUTHOR_AT; at < bytes.length; at = nextAuthor(bytes, at)) {
          this.#size -= 1;
          this.#countOf[bytes[at]!]! -= 1;
        }
      }
      this.#bySecond.delete(second);
    }
  }

  /** All records, by second of expiry and in the order of decisions. The bytes of these views never change. */
  records(): Uint8Array[] {
    return [...this.#bySecond].sort(([a], [b]) => a - b).flatMap(([, ids]) => ids.records());
  }
}

function secondOf(expiryMs: number): number {
  return Math.floor(expiryMs / 1000);
}

/** Reads records that {@link DecidedIds.records} gave. They are views of `bytes`. Throws the codes of {@link SszReader}. */
export function* readDecidedIds(bytes: Uint8Array): Generator<DecidedId> {
  const reader = new SszReader(bytes);
  for (let at = 0; at < bytes.length;) {
    const keysAt = at + RECORD_BYTES;
    reader.enter(at, Math.max(at, bytes.length), RECORD_BYTES);
    const ids = reader.vector(DIGEST_BYTES);
    const expiryMs = reader.u64();
    const author = reader.u8();
    const keyCount = reader.u8();
    refuseAbove(keyCount, MAX_KEYS_PER_PROPOSAL);
    at = keysAt + keyCount * DIGEST_BYTES;
    refuseAbove(at, bytes.length);
    yield { ids, idAt: 0, expiryMs, author, keys: bytes.subarray(keysAt, at), keysAt: 0, keyCount };
  }
}
