import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { IdMap } from '../../protocol/id-map.ts';
import type { DecisionName, ReasonName } from '../../protocol/types.ts';
import type { DecidedId } from './decided-ids.ts';
import type { PooledScore } from './pooled-score.ts';

export interface Verdict {
  readonly decision: DecisionName;
  readonly reason: ReasonName;
}

/** The entry of one slot of the tally. It is used again, because thousands of new objects in a second would keep the garbage collector busy. */
export interface OpenProposal extends DecidedId {
  readonly slot: number;
  payload: Payload;
  position: number;
  ids: Uint8Array;
  idAt: number;
  expiryMs: number;
  /** The author whose block opened it. */
  author: number;
  /** Its conflict keys. The count is 0 if it is malformed. */
  keys: Uint8Array;
  keysAt: number;
  keyCount: number;
  /** True when the application cannot read the proposal. */
  isMalformed: boolean;
  /** Decided by the pooled score of all votes. */
  isPooled: boolean;
  pooled: PooledScore | null;
  window: VotingWindow;
  /** Number of proposals that were opened before it. Decisions follow this order. */
  place: number;
  /** The verdict of the present commit; undefined while the proposal stays open. */
  verdict: Verdict | undefined;
  /** Opened or voted on since the last call of {@link OpenProposals.takeDue}. */
  hasChanged: boolean;
}

/** The time in which votes on proposals can decide them. Proposals that were opened in the same round share it. */
export interface VotingWindow {
  readonly openedRound: number;
  /** Commit time of the first commit with leader round ≥ openedRound + 2, which is the first that can have votes on them. */
  votableFromMs: number | null;
  /** Long enough open: every proposal that is not decided by now expires. */
  isOver: boolean;
  /** No proposal of the window expires before this time. */
  firstExpiryMs: number;
  /** All that were opened in it. Those that are decided have another window. */
  readonly proposals: OpenProposal[];
  /** The number of those that are open. */
  open: number;
}

/** Stands for the window and the payload of an entry that is free. */
const NO_WINDOW: VotingWindow = {
  openedRound: 0,
  votableFromMs: null,
  isOver: true,
  firstExpiryMs: Number.POSITIVE_INFINITY,
  proposals: [],
  open: 0,
};
const NOTHING = new Uint8Array(0);
const NO_PAYLOAD = {} as Payload;

/**
 * The proposals that wait for a decision, in opening order. A commit can decide only a few of them: those that it opened, those that it has
 * votes on, and those whose time is over. So only these are looked at, however many proposals are open.
 */
export class OpenProposals {
  readonly #slots: IdMap;
  #size = 0;
  /** The entry of each slot. */
  readonly #entries: OpenProposal[] = [];
  readonly #windows = new Set<VotingWindow>();
  /** Those that have changed. */
  #changed: OpenProposal[] = [];
  #newest: VotingWindow | undefined;
  #opened = 0;

  /** `seed`: see {@link IdMap}. */
  constructor(seed: Uint8Array) {
    this.#slots = new IdMap(seed);
  }

  get size(): number {
    return this.#size;
  }

  /** The number of proposals that were ever opened, which is the place of the next one. */
  get opened(): number {
    return this.#opened;
  }

  /** `ids`: an array that has the id from position `at` on. */
  has(ids: Uint8Array, at = 0): boolean {
    return this.#slots.has(ids, at);
  }

  /** The open proposal with this id. */
  get(ids: Uint8Array, at: number): OpenProposal | undefined {
    return this.#entries[this.#slots.get(ids, at)];
  }

  /** True while the proposal is open that was opened at this place and got this slot. */
  isAt(slot: number, place: number): boolean {
    const entry = this.#entries[slot]!;
    return entry.place === place && entry.window !== NO_WINDOW;
  }

  /** In opening order. */
  all(): OpenProposal[] {
    return this.#entries.filter(({ window }) => window !== NO_WINDOW).sort((a, b) => a.place - b.place);
  }

  /** The commit time at which the next voting window ends or proposal expires. Undefined without a window, or while one has not begun. */
  timeoutAtMs(openMs: number): number | undefined {
    let atMs: number | undefined;
    for (const { votableFromMs, firstExpiryMs } of this.#windows) {
      if (votableFromMs === null) return undefined;
      atMs = Math.min(atMs ?? Number.POSITIVE_INFINITY, votableFromMs + openMs, firstExpiryMs + 1);
    }
    return atMs;
  }

  /** The window of proposals that are opened now. */
  windowOf(openedRound: number, votableFromMs: number | null): VotingWindow {
    const newest = this.#newest;
    if (newest?.openedRound === openedRound && newest.votableFromMs === votableFromMs) return newest;
    this.#newest = {
      openedRound,
      votableFromMs,
      isOver: false,
      firstExpiryMs: Number.POSITIVE_INFINITY,
      proposals: [],
      open: 0,
    };
    return this.#newest;
  }

  /** Opens the proposal at a position of a payload. The caller fills in its author and its keys. */
  add(slot: number, payload: Payload, position: number, window: VotingWindow): OpenProposal {
    this.#entries[slot] ??= freeEntry(slot);
    const entry = this.#entries[slot];
    entry.payload = payload;
    entry.position = position;
    entry.ids = payload.ids;
    entry.idAt = position * DIGEST_BYTES;
    entry.expiryMs = payload.expiryOf(position);
    entry.window = window;
    entry.place = this.#opened++;
    window.proposals.push(entry);
    window.open += 1;
    window.firstExpiryMs = Math.min(window.firstExpiryMs, entry.expiryMs);
    this.#windows.add(window);
    this.#size += 1;
    this.#slots.set(entry.ids, entry.idAt, slot);
    this.#change(entry);
    return entry;
  }

  /** The slot of the open proposal with this id, which gets a vote; −1 if it is not open. */
  votedOn(ids: Uint8Array, at: number): number {
    const slot = this.#slots.get(ids, at);
    if (slot >= 0) this.#change(this.#entries[slot]!);
    return slot;
  }

  /** As {@link votedOn}, for a proposal whose place and slot are known. */
  votedAt(slot: number, place: number): number {
    if (!this.isAt(slot, place)) return -1;
    this.#change(this.#entries[slot]!);
    return slot;
  }

  #change(entry: OpenProposal): void {
    if (!entry.hasChanged) this.#changed.push(entry);
    entry.hasChanged = true;
  }

  /** The proposals that this commit may decide, in opening order. `update` brings a window up to the commit. */
  takeDue(nowMs: number, update: (window: VotingWindow) => void): OpenProposal[] {
    for (const window of this.#windows) {
      update(window);
      if (!window.isOver && nowMs <= window.firstExpiryMs) continue;
      window.firstExpiryMs = Number.POSITIVE_INFINITY;
      for (const entry of window.proposals) {
        if (entry.window !== window) continue;
        const { expiryMs } = entry;
        if (window.isOver || nowMs > expiryMs) this.#change(entry);
        else window.firstExpiryMs = Math.min(window.firstExpiryMs, expiryMs);
      }
    }
    const due = this.#changed.sort((a, b) => a.place - b.place);
    this.#changed = [];
    for (let i = 0; i < due.length; i++) due[i]!.hasChanged = false;
    return due;
  }

  delete(entry: OpenProposal): void {
    const { window } = entry;
    this.#slots.delete(entry.ids, entry.idAt);
    this.#size -= 1;
    window.open -= 1;
    if (window.open === 0) this.#windows.delete(window);
    entry.window = NO_WINDOW;
    // The block that the proposal came in must not stay in memory.
    entry.payload = NO_PAYLOAD;
    entry.ids = NOTHING;
    entry.keys = NOTHING;
    entry.pooled = null;
    entry.verdict = undefined;
  }
}

function freeEntry(slot: number): OpenProposal {
  return {
    slot,
    payload: NO_PAYLOAD,
    position: 0,
    ids: NOTHING,
    idAt: 0,
    expiryMs: Number.POSITIVE_INFINITY,
    author: 0,
    keys: NOTHING,
    keysAt: 0,
    keyCount: 0,
    isMalformed: false,
    isPooled: false,
    pooled: null,
    window: NO_WINDOW,
    place: 0,
    verdict: undefined,
    hasChanged: false,
  };
}
