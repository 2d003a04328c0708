import { equalBytes } from '../../common/bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { ENTRY_AT, hasKey } from '../../protocol/proofs/archive-entry.ts';
import { DECISION } from '../../protocol/types.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import { HashIndex, prefixOf, type Run, runsOnDisk } from '../../store/hash-index.ts';
import { type Cursor, compareCursors } from './segment.ts';

/** A place: the first bytes of a hash ‖ commit u48 ‖ position u24 ‖ 1 if the entry took its key, else 0. */
const PLACE_BYTES = 16;
const HASH_BYTES = 6;
const POSITION_AT = 12;
const TOOK_KEY_AT = 15;
/** An approved key: its hash ‖ the id of the record. */
export const APPROVED_KEY_BYTES = 2 * DIGEST_BYTES;

export interface IndexRuns {
  readonly ids: readonly Run[];
  readonly keys: readonly Run[];
  readonly approved: readonly Run[];
}

/** Where an entry may be. Only the entry shows whether its whole hash is the wanted one. */
export interface Place extends Cursor {
  readonly tookKey: boolean;
}

/** True if the entry's record was approved under its key, and was carried out. */
export function tookKey(entry: Uint8Array): boolean {
  for (let at = DIGEST_BYTES + 4; at < ENTRY_AT.commit; at++) if (entry[at] !== 0) return false;
  return entry[DIGEST_BYTES] === DECISION.APPROVED && hasKey(entry);
}

/** The indexes of the archive. Their methods throw `ARCHIVE_DAMAGED`. */
export class Indexes {
  readonly ids: HashIndex;
  readonly keys: HashIndex;
  /** The approved keys whose entries this node may lack: those from before the archive began, and those of deleted segments. */
  readonly approved: HashIndex;
  readonly all: readonly HashIndex[];
  readonly #place = new Uint8Array(PLACE_BYTES);

  /** Without `runs`, the approved keys are taken from their files. The other two indexes can be built again. */
  constructor(disk: ArchiveDisk, runs: IndexRuns | undefined) {
    this.ids = new HashIndex(disk, 'ids', PLACE_BYTES, runs?.ids ?? []);
    // Each new record is a search without a result in these two.
    this.keys = new HashIndex(disk, 'keys', PLACE_BYTES, runs?.keys ?? [], true);
    const approved = runs?.approved ?? runsOnDisk(disk, 'approved', APPROVED_KEY_BYTES);
    this.approved = new HashIndex(disk, 'approved', APPROVED_KEY_BYTES, approved, true);
    this.all = [this.ids, this.keys, this.approved];
  }

  get runs(): IndexRuns {
    return { ids: this.ids.runs, keys: this.keys.runs, approved: this.approved.runs };
  }

  add(entry: Uint8Array): void {
    const place = this.#place;
    for (let i = 0; i < HASH_BYTES; i++) {
      place[i] = entry[i]!;
      place[HASH_BYTES + i] = entry[ENTRY_AT.commit + i]!;
    }
    for (let i = 0; i < 3; i++) place[POSITION_AT + i] = entry[ENTRY_AT.position + i]!;
    place[TOOK_KEY_AT] = tookKey(entry) ? 1 : 0;
    this.ids.add(place);
    if (!hasKey(entry)) return;
    for (let i = 0; i < HASH_BYTES; i++) place[i] = entry[ENTRY_AT.keyHash + i]!;
    this.keys.add(place);
  }

  /** The id that {@link approved} has under a key. */
  approvedUnder(keyHash: Uint8Array): Uint8Array | undefined {
    const found = this.approved.find(prefixOf(keyHash));
    return found.find((record) => equalBytes(record.subarray(0, DIGEST_BYTES), keyHash))?.subarray(DIGEST_BYTES);
  }

  /** Does one step of a merge, and leaves out the places before commit `oldest`. Returns false if there is nothing to merge. */
  mergeStep(index: HashIndex, oldest: number): boolean {
    if (index === this.approved || oldest <= 1) return index.mergeStep(() => true);
    return index.mergeStep((bytes, at) => numberAt(bytes, at + HASH_BYTES, 6) >= oldest);
  }
}

/** The places that fit a hash, among records of the index of ids or keys with its prefix. The newest comes first. */
export function placesOf(records: readonly Uint8Array[], hash: Uint8Array): Place[] {
  const found = records.filter((record) => record[4] === hash[4] && record[5] === hash[5]);
  const places = found.map(placeIn).sort((a, b) => compareCursors(b, a));
  // An entry is indexed again when it is fetched again.
  return places.filter((place, i) => i === 0 || compareCursors(place, places[i - 1]!) !== 0);
}

export function placeIn(record: Uint8Array): Place {
  const commit = numberAt(record, HASH_BYTES, 6);
  return { commit, position: numberAt(record, POSITION_AT, 3), tookKey: record[TOOK_KEY_AT] === 1 };
}

function numberAt(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let i = length - 1; i >= 0; i--) value = 256 * value + bytes[at + i]!;
  return value;
}
