import { digestKey } from '../../protocol/blocks/block.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Proposal } from '../../protocol/types.ts';

/** Different records that are remembered under one key. A repetition of an older one becomes a second proposal of that record. */
const MAX_PENDING_PER_KEY = 16;
const NONE: readonly Entry[] = [];

interface Entry {
  readonly proposal: Proposal;
  /** The owner for whom it was made, if that is a named client. */
  readonly owner: string | undefined;
  /** Undefined while the proposal is on its way to admission. */
  id: Uint8Array | undefined;
}

/**
 * The records with a key that this node has proposed, and that have no decision yet. An entry ends when admission settles or refuses its
 * proposal, so the limits of admission bound this table too.
 */
export class PendingRecords {
  /** The pending records under the hash of each key. The newest one is last. */
  readonly #byKey = new Map<string, Entry[]>();
  readonly #byId = new Map<string, Entry>();

  /** The proposals under a key, also those that are on their way to admission. `only`: those that were made for this owner. */
  under(keyHash: Uint8Array, only?: string): Proposal[] {
    return this.#entriesOf(keyHash).flatMap(({ proposal, owner }) =>
      only === undefined || owner === only ? proposal : [],
    );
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
    if (id === undefined || this.#byId.has(digestKey(id))) return known && this.#remove(known);
    const entry = known ?? this.#add(proposal);
    entry.id = id;
    this.#byId.set(digestKey(id), entry);
  }

  /** Call it when admission has settled the proposal whose id begins at position `at`. */
  settled(ids: Uint8Array, at: number): void {
    const entry = this.#byId.size === 0 ? undefined : this.#byId.get(digestKey(ids.subarray(at, at + DIGEST_BYTES)));
    if (entry !== undefined) this.#remove(entry);
  }

  #entriesOf(keyHash: Uint8Array): readonly Entry[] {
    return this.#byKey.get(digestKey(keyHash)) ?? NONE;
  }

  #add(proposal: Proposal, owner?: string): Entry {
    const entry: Entry = { proposal, owner, id: undefined };
    const entries = [...this.#entriesOf(proposal.sender), entry];
    this.#byKey.set(digestKey(proposal.sender), entries);
    if (entries.length > MAX_PENDING_PER_KEY) this.#remove(entries[0]!);
    return entry;
  }

  #remove(entry: Entry): void {
    const name = digestKey(entry.proposal.sender);
    const entries = this.#byKey.get(name)!;
    if (entries.length === 1) this.#byKey.delete(name);
    else entries.splice(entries.indexOf(entry), 1);
    if (entry.id !== undefined) this.#byId.delete(digestKey(entry.id));
  }
}
