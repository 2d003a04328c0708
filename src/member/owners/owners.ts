/**
 * This folder knows which client has submitted which proposal, and what each client may see of them. Nothing here is agreed, and nothing
 * leaves this member.
 */

import { randomBytes } from 'node:crypto';
import { BoundedMap } from '../../common/bounded-map.ts';
import { isPqError } from '../../common/errors.ts';
import type { Submitter } from '../../node/access/scope.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import type { Cursor } from '../../node/archive/segment.ts';
import type { Clock } from '../../node/clock.ts';
import type { NodeTime } from '../../node/time/timekeeper.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { IdPlaces } from '../../protocol/id-places.ts';
import type { Commit } from '../../protocol/types.ts';
import { LABELS_CLIENT, LEARNING_CLIENT, REVIEW_CLIENT } from '../../qzmq/shares.ts';
import { type OpenSubmit, type Owned, type OwnerTable, UNNAMED } from '../../store/owners.ts';

/** Commit time after which a submit is given up whose proposals got no decision, in milliseconds. It exceeds every expiry. */
const OPEN_MS = 48 * 60 * 60_000;
/** Commit time between two searches for such submits, and for the owners of deleted decisions. Milliseconds. */
const TIDY_MS = 60_000;
/** Lapsed proposals, or commits with their owners, that are removed in one step. */
const PRUNED_AT_ONCE = 64;
/** How long a proposal stays known after it has expired outside any commit, in milliseconds. */
const KEEP_LAPSED_MS = 7 * 24 * 60 * 60_000;
const MAX_NAMED_SPANS = 5;
const MAX_REMEMBERED_NAMES = 10_000;

export interface OwnersParts {
  readonly table: OwnerTable;
  readonly archive: Pick<ArchiveReader, 'byId' | 'isSettled' | 'oldest'>;
  /** The time of the newest commit. */
  readonly commitMs: () => number;
  /** True while a previous home may have further owners. */
  readonly awaitsHandOver: () => boolean;
  readonly clock: Pick<Clock, 'systemMs'> & Pick<NodeTime, 'passedMs'>;
  /** True unless the operator keeps all decisions. */
  readonly hasRetention: boolean;
}

/** `left`: the number of its proposals without a decision. */
type Open = OpenSubmit & { left: number };

/**
 * The owners of proposals. A submit goes to the store's log before its proposals do, so it is durable with the block that carries them. When
 * a proposal is decided, its owners move to the place of the decision. The submit leaves the log only after that.
 */
export class Owners {
  readonly #parts: OwnersParts;
  readonly #places = new IdPlaces(randomBytes(16));
  /** The submits of each undecided proposal, by its place. Each has another owner. */
  readonly #submits: (readonly Open[] | undefined)[] = [];
  readonly #open = new Set<Open>();
  /** The open submits from before the last recovery. The consensus may no longer have their proposals. */
  #recovered = new Set<Open>();
  readonly #names = new BoundedMap<string, string>(MAX_REMEMBERED_NAMES);
  #mayHaveMissed = false;
  #tidiedMs = 0;
  #isPruning = false;
  #isPruningLapsed = false;

  /** Make it before the node executes a commit. */
  constructor(parts: OwnersParts) {
    this.#parts = parts;
    for (const submit of parts.table.submits()) this.#track(submit);
  }

  /** Notes the owner of new proposals. Call it before they go to the log or to the consensus. */
  take(ids: Uint8Array, submitter: Submitter): void {
    const { table, clock } = this.#parts;
    if (isClient(submitter)) this.#track(table.addSubmit(this.#ownerOf(submitter), clock.systemMs(), ids));
  }

  /** False if {@link repeat} is surely not needed. It reads no disk. The id begins at position `at`. */
  mayLack(ids: Uint8Array, at: number, submitter: Submitter): boolean {
    const { owner = UNNAMED } = submitter;
    return isClient(submitter) && this.#submitsOf(ids, at)?.some((submit) => submit.owner === owner) !== true;
  }

  /** Makes a client an owner of a proposal that this node knew before the client sent it. False if nothing was written. Throws `ARCHIVE_DAMAGED`. */
  repeat(id: Uint8Array, submitter: Submitter): boolean {
    if (!this.mayLack(id, 0, submitter)) return false;
    const owner = this.#ownerOf(submitter);
    const decision = this.#parts.archive.byId(id);
    if (decision !== undefined) return this.#add(decision, [owner]);
    if (this.#parts.table.lapsed.get(id) !== undefined) return this.#addLapsed(id, [owner]);
    this.take(id, submitter);
    return true;
  }

  /** Call it with each executed commit, also when it is executed again. Returns a function that names the client of decision `i`. */
  executed({ index, timestampMs }: Commit, decisions: DecisionList): (i: number) => string {
    const { leaves } = decisions;
    const [owned, ended]: [Owned[], Open[]] = [[], []];
    const firsts = new Array<string | undefined>(decisions.length);
    for (let position = 0; position < decisions.length && this.#places.size > 0; position++) {
      const at = decisions.idAt(position);
      const submits = this.#settle(leaves, at, ended);
      for (let k = 0; k < submits.length; k++) {
        const { owner } = submits[k]!;
        owned.push({ position, ids: leaves, at, owner });
        firsts[position] ??= owner;
      }
    }
    const isAgain = decisions.length > 0 && this.#parts.table.hasOwners(index);
    if (owned.length > 0) this.#parts.table.add(index, owned);
    this.#close(ended);
    this.#tidy(Math.min(timestampMs, this.#parts.clock.passedMs()));
    // The submits of a commit that is executed again may have left the log.
    if (isAgain) return (position) => this.clientAt({ commit: index, position }, leaves, decisions.idAt(position));
    return (position) => this.#nameOf(firsts[position] ?? UNNAMED);
  }

  /** Call it when a proposal has expired before voting on it began. */
  lapsed(id: Uint8Array): void {
    const ended: Open[] = [];
    const owners = this.#settle(id, 0, ended).map(({ owner }) => owner);
    if (owners.length > 0) this.#addLapsed(id, owners);
    this.#close(ended);
  }

  /** Ends the wait for a proposal whose end this node cannot learn. */
  forget(id: Uint8Array): void {
    const ended: Open[] = [];
    this.#settle(id, 0, ended);
    this.#close(ended);
  }

  /** True from the submit of a client's proposal until its decision or its lapse. */
  isOpen(id: Uint8Array): boolean {
    return this.#submitsOf(id) !== undefined;
  }

  /** The open submits from before the last recovery, also those of a previous home or a backup. `ids` gives their open proposals. */
  recoveredSubmits(): { readonly takenMs: number; readonly ids: () => Uint8Array[] }[] {
    return Array.from(this.#recovered, (open) => ({
      takenMs: open.takenMs,
      ids: () => idsOf(open).filter((id) => this.isOpen(id)),
    }));
  }

  /** Gives the owners of a record to its ruling, or to the proposal that has claimed its key. Throws `ARCHIVE_DAMAGED`. */
  pass(from: ArchivedDecision, to: ArchivedDecision): void {
    this.#add(to, this.at(from.cursor, from.decided.id));
  }

  /** Call it after a recovery. A snapshot may have skipped the decisions on open submits. */
  recovered(): void {
    this.#mayHaveMissed = true;
    this.#recovered = new Set(this.#open);
  }

  /** Finds the decisions that a snapshot has skipped, once the archive has fetched them. Throws `ARCHIVE_DAMAGED`. */
  catchUp(): void {
    const { archive } = this.#parts;
    if (!this.#mayHaveMissed || !archive.isSettled) return;
    for (const id of [...this.#open].flatMap(idsOf)) {
      const decision = this.#submitsOf(id) && archive.byId(id);
      if (decision === undefined) continue;
      const ended: Open[] = [];
      const owners = this.#settle(id, 0, ended).map(({ owner }) => owner);
      this.#add(decision, owners);
      this.#close(ended);
    }
    this.#mayHaveMissed = false;
  }

  /** The owners of the decision at a cursor. */
  at({ commit, position }: Cursor, id: Uint8Array): string[] {
    return [...this.#parts.table.ownersAt(commit, position, id), ...this.#openOwnersOf(id)];
  }

  /** The owners of a proposal that no commit has decided. */
  ofUndecided(id: Uint8Array): string[] {
    return [...this.#openOwnersOf(id), ...(this.#parts.table.lapsed.get(id)?.owners ?? [])];
  }

  /** The name of the client that first submitted a decided proposal; empty if there is none. The id begins at position `at`. */
  clientAt({ commit, position }: Cursor, ids: Uint8Array, at = 0): string {
    return this.#nameOf(this.#parts.table.ownersAt(commit, position, ids.subarray(at))[0] ?? UNNAMED);
  }

  /** Sentences that name the owners which this node lacks. Empty if it lacks none. */
  get lostText(): string {
    const { table, awaitsHandOver } = this.#parts;
    if (awaitsHandOver()) return ' This node still lacks owners of records from its previous home: tell its operator.';
    const timeOf = (ms: number): string => new Date(ms).toISOString();
    const spans = table
      .lostSpans()
      .map(({ fromMs, untilMs }) => `from ${fromMs === 0 ? 'its backup' : timeOf(fromMs)} until ${timeOf(untilMs)}`);
    if (spans.length === 0) return '';
    const named = `${spans.slice(-MAX_NAMED_SPANS).join(', ')}${spans.length > MAX_NAMED_SPANS ? ' and earlier' : ''}`;
    return ` This node has lost the owners of records ${named}. A record of that time may be approved: the node's operator can give it back with pq clients assign.`;
  }

  /** As {@link OwnerTable.places}. */
  places(...range: Parameters<OwnerTable['places']>): Generator<Cursor> {
    return this.#parts.table.places(...range);
  }

  /** Stores the client's name too, if it is new. */
  #ownerOf({ owner = UNNAMED, client }: Submitter): string {
    if (owner !== UNNAMED && client !== undefined && this.#nameOf(owner) !== client) {
      this.#parts.table.setName(owner, client);
      this.#names.set(owner, client);
    }
    return owner;
  }

  #nameOf(owner: string): string {
    if (owner === UNNAMED) return '';
    if (!this.#names.has(owner)) this.#names.set(owner, this.#parts.table.nameOf(owner) ?? '');
    return this.#names.get(owner)!;
  }

  #add({ cursor: { commit, position }, decided }: ArchivedDecision, owners: readonly string[]): boolean {
    const { table } = this.#parts;
    const held = table.ownersAt(commit, position, decided.id);
    const added = [...new Set(owners)].filter((owner) => !held.includes(owner));
    const owned = added.map((owner) => ({ position, ids: decided.id, at: 0, owner }));
    return owned.length > 0 && table.add(commit, owned);
  }

  #addLapsed(id: Uint8Array, owners: readonly string[]): boolean {
    const { table, clock } = this.#parts;
    const commitMs = this.#parts.commitMs();
    return table.lapsed.add({ id, owners, timeMs: Math.max(commitMs, Math.floor(clock.systemMs())) }, commitMs);
  }

  #submitsOf(ids: Uint8Array, at = 0): readonly Open[] | undefined {
    const place = this.#places.find(ids, at);
    return place < 0 ? undefined : this.#submits[place];
  }

  #openOwnersOf(id: Uint8Array): string[] {
    return this.#submitsOf(id)?.map(({ owner }) => owner) ?? [];
  }

  #track(submit: OpenSubmit): void {
    const open = { ...submit, left: 0 };
    const [{ ids, owner }, alone] = [open, [open]];
    for (let at = 0; at + DIGEST_BYTES <= ids.length; at += DIGEST_BYTES) {
      const others = this.#submitsOf(ids, at);
      if (others?.some((other) => other.owner === owner)) continue;
      if (others === undefined) this.#submits[this.#places.add(ids, at)] = alone;
      else this.#submits[this.#places.find(ids, at)] = [...others, open];
      open.left += 1;
    }
    if (open.left > 0) this.#open.add(open);
    else this.#close([open]);
  }

  /** Ends the wait for one proposal, and returns its submits. Those that wait for no other proposal are added to `ended`. */
  #settle(ids: Uint8Array, at: number, ended: Open[]): readonly Open[] {
    const place = this.#places.remove(ids, at);
    if (place < 0) return NO_SUBMITS;
    const submits = this.#submits[place]!;
    this.#submits[place] = undefined;
    for (let i = 0; i < submits.length; i++) if (--submits[i]!.left === 0) ended.push(submits[i]!);
    return submits;
  }

  #close(ended: readonly Open[]): void {
    for (const submit of ended) {
      this.#open.delete(submit);
      this.#recovered.delete(submit);
    }
    this.#parts.table.removeSubmits(ended.map(({ number }) => number));
  }

  #tidy(passedMs: number): void {
    const { table, archive, hasRetention } = this.#parts;
    if (this.#isPruning) this.#isPruning = table.prune(archive.oldest.commit + 1, PRUNED_AT_ONCE);
    if (this.#isPruningLapsed) this.#isPruningLapsed = table.lapsed.prune(passedMs - KEEP_LAPSED_MS, PRUNED_AT_ONCE);
    if (passedMs < this.#tidiedMs + TIDY_MS) return;
    // After an outage, commit time jumps before the open proposals are decided. So the time of the previous search counts.
    const beforeMs = this.#tidiedMs - OPEN_MS;
    [this.#tidiedMs, this.#isPruning, this.#isPruningLapsed] = [passedMs, hasRetention, true];
    try {
      this.catchUp();
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
    }
    if (this.#mayHaveMissed) return;
    const old = [...this.#open.difference(this.#recovered)].filter(({ takenMs }) => takenMs < beforeMs);
    for (const id of old.flatMap(idsOf)) this.forget(id);
  }
}

const NO_SUBMITS: readonly Open[] = [];

/** False for the node's own parts. Their proposals have no owner. */
function isClient(submitter: Submitter): boolean {
  return submitter !== REVIEW_CLIENT && submitter !== LEARNING_CLIENT && submitter !== LABELS_CLIENT;
}

function idsOf({ ids }: OpenSubmit): Uint8Array[] {
  return Array.from({ length: ids.length / DIGEST_BYTES }, (_, i) =>
    ids.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES),
  );
}
