import { IdPlaces } from '../protocol/id-places.ts';
import type { Proposal } from '../protocol/types.ts';

/** Different records that are remembered under one key. A repetition of an older one becomes a second proposal of that record. */
const MAX_PENDING_PER_KEY = 16;
const NONE: readonly never[] = [];

interface Entry {
  readonly proposal: Proposal;
  /** The owner for whom it was made, if that is a named client. */
  readonly owner: string | undefined;
  /** Undefined while the proposal is on its way to admission. */
  id: Uint8Array | undefined;
}

/** A map whose keys are digests. It makes no text of them. */
class ByDigest<Value> {
  readonly #places: IdPlaces;
  readonly #values: (Value | undefined)[] = [];

  constructor(seed: Uint8Array) {
    this.#places = new IdPlaces(seed);
  }

  get(digests: Uint8Array, at = 0): Value | undefined {
    const place = this.#places.find(digests, at);
    return place < 0 ? undefined : this.#values[place];
  }

  set(digest: Uint8Array, value: Value): void {
    const place = this.#places.find(digest);
    this.#values[place < 0 ? this.#places.add(digest) : place] = value;
  }

  delete(digest: Uint8Array): void {
    const place = this.#places.remove(digest);
    if (place >= 0) this.#values[place] = undefined;
  }
}

/**
 * The records with a key that this node has proposed, and that have no decision yet. An entry ends when admission settles or refuses its
 * proposal, so the limits of admission bound this table too.
 */
export class PendingRecords {
  /** The pending records under the hash of each key. The newest one is last. */
  readonly #byKey: ByDigest<Entry[]>;
  readonly #byId: ByDigest<Entry>;

  /** `seed`: random bytes for the tables. They change no result. */
  constructor(seed: Uint8Array) {
    this.#byKey = new ByDigest(seed);
    this.#byId = new ByDigest(seed);
  }

  /** The proposals under a key, also those that are on their way to admission. `only`: those that were made for this owner. */
  under(keyHash: Uint8Array, only?: string): readonly Proposal[] {
    const entries = this.#byKey.get(keyHash);
    if (entries === undefined) return NONE;
    const owned = entries.filter(({ owner }) => only === undefined || owner === only);
    return owned.map(({ proposal }) => proposal);
  }

  /** The id of the newest proposal under a key that admission has taken. */
  newestUnder(keyHash: Uint8Array, isWanted: (id: Uint8Array) => boolean = () => true): Uint8Array | undefined {
    return this.#entriesOf(keyHash).findLast(({ id }) => id !== undefined && isWanted(id))?.id;
  }

  /** Call it before a new proposal is submitted. */
  add(proposal: Proposal, owner?: string): void {
    this.#add(proposal, owner);
  }

  /** Call it when admission has answered. `id`: undefined unless the proposal is pending now. Another call may have submitted it too. */
  submitted(proposal: Proposal, id: Uint8Array | undefined): void {
    const known = this.#entriesOf(proposal.sender).find((entry) => entry.proposal === proposal);
    if (known?.id !== undefined) return;
    if (id === undefined || this.#byId.get(id) !== undefined) return known && this.#remove(known);
    const entry = known ?? this.#add(proposal);
    entry.id = id;
    this.#byId.set(id, entry);
  }

  /** Call it when admission has settled the proposal whose id begins at position `at`. */
  settled(ids: Uint8Array, at: number): void {
    const entry = this.#byId.get(ids, at);
    if (entry !== undefined) this.#remove(entry);
  }

  #entriesOf(keyHash: Uint8Array): readonly Entry[] {
    return this.#byKey.get(keyHash) ?? NONE;
  }

  #add(proposal: Proposal, owner?: string): Entry {
    const entry: Entry = { proposal, owner, id: undefined };
    const entries = this.#entriesOf(proposal.sender).concat(entry);
    this.#byKey.set(proposal.sender, entries);
    if (entries.length > MAX_PENDING_PER_KEY) this.#remove(entries[0]!);
    return entry;
  }

  #remove(entry: Entry): void {
    const { sender } = entry.proposal;
    const entries = this.#byKey.get(sender)!;
    if (entries.length === 1) this.#byKey.delete(sender);
    else entries.splice(entries.indexOf(entry), 1);
    if (entry.id !== undefined) this.#byId.delete(entry.id);
  }
}
