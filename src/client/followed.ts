/**
 * The proposals that a client follows: submitted, acknowledged, decided, certified. There may be thousands in a second, so they are kept in
 * lists, as they travel, and a decision becomes an object only for the program that waits for it.
 */
import { PqError } from '../common/errors.ts';
import { DECISION_LEAF_BYTES, decodeDecisionLeaf, splitLeaves } from '../protocol/blocks/commit.ts';
import { IdPlaces } from '../protocol/id-places.ts';
import { type Acknowledged, type Certified, type Decided, RefusedError } from './followed-proposal.ts';
import { ID_BYTES, type Submitted, submitEnd } from './messages.ts';

/** Proposals that one client follows at once. */
const MAX_FOLLOWED = 100_000;

/** Gets the end of a proposal, by its place in the submitted list: the certified decision, or the error that ended it. */
export type OnEnd = (place: number, end: Certified | PqError) => void;

/** The callbacks of a program for the list of proposals that it has submitted. */
export interface Watcher {
  readonly onEnd: OnEnd;
  /** The steps before the end. Absent: the program does not wait for them. */
  readonly onAcknowledged?: (place: number, acknowledged: Acknowledged) => void;
  readonly onDecided?: (place: number, decided: Decided) => void;
}

/** A part of a submitted list that fits one message. */
export interface Part {
  readonly proposals: readonly Uint8Array[];
  /** The place of its first proposal in the list. */
  readonly from: number;
  readonly watcher: Watcher;
  readonly submittedMs: number;
  /** True if it was submitted before, on a session that was lost: the node may have taken and decided its proposals since. */
  again: boolean;
  /** The ids of its proposals, once the node has acknowledged them. */
  ids: Uint8Array;
  acknowledgedMs: number;
}

/** Proposal i of a part. */
interface Entry {
  readonly part: Part;
  readonly i: number;
}

/** Decisions that were reported together, as 40 bytes each. */
interface Reported {
  readonly index: number;
  readonly decidedMs: number;
  readonly leaves: Uint8Array;
}

/** For each decision leaf: null if commit `index` is proved to hold it, or else the error. */
type Prove = (index: number, leaves: readonly Uint8Array[]) => Promise<(PqError | null)[]>;

export class Followed {
  readonly #prove: Prove | undefined;
  /** Gives each acknowledged proposal its place in the next three lists. */
  readonly #places = new IdPlaces(crypto.getRandomValues(new Uint8Array(16)));
  readonly #parts: (Part | undefined)[] = [];
  /** The positions of the proposals in their parts. */
  readonly #positions: number[] = [];
  /** True for the proposals whose decision was reported. A node may repeat it without end, and each report is kept until its certificate comes. */
  readonly #isDecided: boolean[] = [];
  /** Further submits of a proposal that has a place already, by this place. The same bytes are the same proposal. */
  readonly #copies = new Map<number, Entry[]>();
  readonly #unacknowledged = new Set<Part>();
  /** Decisions that wait for the certificates of their commits. */
  #reported: Reported[] = [];
  #pending = 0;
  #certifiedIndex = 0;

  /** Without `prove`, the word of the node makes a decision certified. */
  constructor(prove?: Prove) {
    this.#prove = prove;
  }

  /** Proposals that have no end yet. */
  get pending(): number {
    return this.#pending;
  }

  /** Returns the proposals in parts, to be sent in order. Throws `CLIENT_PENDING` above {@link MAX_FOLLOWED}. */
  add(proposals: readonly Uint8Array[], watcher: Watcher): Part[] {
    if (this.#pending + proposals.length > MAX_FOLLOWED) {
      const message = `A client follows at most ${MAX_FOLLOWED} proposals: wait for decisions first.`;
      throw new PqError('CLIENT_PENDING', message, { pending: this.#pending, limit: MAX_FOLLOWED });
    }
    this.#pending += proposals.length;
    const parts: Part[] = [];
    const rest = { watcher, submittedMs: performance.now(), again: false, ids: new Uint8Array(0), acknowledgedMs: 0 };
    for (let from = 0, end = 0; from < proposals.length; from = end) {
      end = submitEnd(proposals.length, (i) => proposals[i]!.length, from);
      parts.push({ ...rest, proposals: proposals.slice(from, end), from });
    }
    for (const part of parts) this.#unacknowledged.add(part);
    return parts;
  }

  /** The node's answer to a submit of these parts. */
  acknowledge(parts: readonly Part[], { ids, refusals }: Submitted): void {
    const count = parts.reduce((sum, { proposals }) => sum + proposals.length, 0);
    if (ids.length !== count * ID_BYTES) {
      const message =
        'The node answered for another number of proposals than were submitted: ask for their decisions by id.';
      return this.reject(parts, () => new PqError('CLIENT_ANSWER', message));
    }
    // The message that these are a view of must not stay in memory.
    const own = ids.slice();
    const acknowledgedMs = performance.now();
    let end = 0;
    for (const part of parts) {
      const first = end;
      end += part.proposals.length;
      if (!this.#unacknowledged.delete(part)) continue;
      part.ids = own.subarray(first * ID_BYTES, end * ID_BYTES);
      part.acknowledgedMs = acknowledgedMs;
      // The program is called last, because it may close the client.
      for (let i = 0; i < part.proposals.length; i++) if (!refusals.has(first + i)) this.#follow(part, i);
      for (let i = 0; i < part.proposals.length; i++) {
        const refusal = refusals.get(first + i);
        if (refusal !== undefined) this.#end(part, i, refusalOf(part, refusal.code, refusal.message));
        else part.watcher.onAcknowledged?.(part.from + i, acknowledgedOf(part, i));
      }
    }
  }

  /** Commit `index` holds these decisions, 40 bytes each. Unknown and repeated decisions are ignored: after a reconnect, one may come again. */
  decided(index: number, leaves: Uint8Array): void {
    const reported = { index, decidedMs: performance.now(), leaves };
    let isNews = false;
    for (let at = 0; at < leaves.length; at += DECISION_LEAF_BYTES) {
      const place = this.#places.find(leaves, at);
      if (place < 0 || this.#isDecided[place]) continue;
      this.#isDecided[place] = true;
      isNews = true;
      const part = this.#parts[place]!;
      const i = this.#positions[place]!;
      part.watcher.onDecided?.(part.from + i, decidedOf(part, i, reported, at));
      for (const copy of this.#copies.get(place) ?? []) {
        copy.part.watcher.onDecided?.(copy.part.from + copy.i, decidedOf(copy.part, copy.i, reported, at));
      }
    }
    if (!isNews) return;
    if (index <= this.#certifiedIndex) this.#certify(reported);
    else this.#reported.push(reported);
  }

  /** Every commit up to `index` is final. */
  certified(index: number): void {
    this.#certifiedIndex = Math.max(this.#certifiedIndex, index);
    const final = this.#reported.filter((reported) => reported.index <= index);
    this.#reported = this.#reported.filter((reported) => reported.index > index);
    for (const reported of final) this.#certify(reported);
  }

  #certify(reported: Reported): void {
    if (this.#prove === undefined) this.#endAll(reported, []);
    else
      void this.#prove(reported.index, splitLeaves(reported.leaves)).then((problems) =>
        this.#endAll(reported, problems),
      );
  }

  /** `problems`: the errors of the decisions that could not be proved, by their places. */
  #endAll(reported: Reported, problems: readonly (PqError | null)[]): void {
    const certifiedMs = performance.now();
    for (let at = 0; at < reported.leaves.length; at += DECISION_LEAF_BYTES) {
      const place = this.#places.find(reported.leaves, at);
      const problem = problems[at / DECISION_LEAF_BYTES];
      if (place >= 0) this.#finish(place, (part, i) => problem ?? { ...decidedOf(part, i, reported, at), certifiedMs });
    }
  }

  /** Ends proposals that the node has not acknowledged. */
  reject(parts: readonly Part[], errorOf: (part: Part) => PqError): void {
    for (const part of parts) {
      if (!this.#unacknowledged.delete(part)) continue;
      for (let i = 0; i < part.proposals.length; i++) this.#end(part, i, errorOf(part));
    }
  }

  /** Ends an acknowledged proposal without a decision. */
  lost(id: Uint8Array, error: PqError): void {
    const place = this.#places.find(id);
    if (place >= 0) this.#finish(place, () => error);
  }

  rejectAll(error: PqError): void {
    this.#reported = [];
    this.reject([...this.#unacknowledged], () => error);
    for (const id of this.unfinished()) this.lost(id, error);
  }

  /** The proposals that the node has not acknowledged, to be submitted again. */
  unacknowledged(): Part[] {
    for (const part of this.#unacknowledged) part.again = true;
    return [...this.#unacknowledged];
  }

  /** The ids of acknowledged proposals without a certified decision. */
  unfinished(): Uint8Array[] {
    return this.#parts.flatMap((part, place) => (part === undefined ? [] : [idOf(part, this.#positions[place]!)]));
  }

  #follow(part: Part, i: number): void {
    const held = this.#places.find(part.ids, i * ID_BYTES);
    if (held >= 0) {
      this.#copies.set(held, [...(this.#copies.get(held) ?? []), { part, i }]);
      return;
    }
    const place = this.#places.add(part.ids, i * ID_BYTES);
    this.#parts[place] = part;
    this.#positions[place] = i;
    this.#isDecided[place] = false;
  }

  #finish(place: number, endOf: (part: Part, i: number) => Certified | PqError): void {
    const part = this.#parts[place]!;
    const i = this.#positions[place]!;
    const copies = this.#copies.get(place);
    this.#places.remove(part.ids, i * ID_BYTES);
    this.#parts[place] = undefined;
    this.#copies.delete(place);
    this.#end(part, i, endOf(part, i));
    for (const copy of copies ?? []) this.#end(copy.part, copy.i, endOf(copy.part, copy.i));
  }

  #end(part: Part, i: number, end: Certified | PqError): void {
    this.#pending -= 1;
    part.watcher.onEnd(part.from + i, end);
  }
}

/** An earlier submit of the same proposal may have been taken, so its refusal proves nothing. */
export function refusalOf({ again }: Part, code: string, message: string): PqError {
  return again ? new PqError(code, message) : new RefusedError(code, message);
}

/** The ids of the proposals of an acknowledged part. */
export function idsOf(part: Part): Uint8Array[] {
  return Array.from({ length: part.ids.length / ID_BYTES }, (_, i) => idOf(part, i));
}

function idOf({ ids }: Part, i: number): Uint8Array {
  return ids.subarray(i * ID_BYTES, (i + 1) * ID_BYTES);
}

function acknowledgedOf(part: Part, i: number): Acknowledged {
  return { id: idOf(part, i), submittedMs: part.submittedMs, acknowledgedMs: part.acknowledgedMs };
}

/** `at`: the position of the decision among the reported ones. */
function decidedOf(part: Part, i: number, { index, decidedMs, leaves }: Reported, at: number): Decided {
  const { submittedMs, acknowledgedMs } = part;
  const id = idOf(part, i);
  // The id in the leaf is a view of a message, which must not stay in memory.
  const decision = { ...decodeDecisionLeaf(leaves.subarray(at, at + DECISION_LEAF_BYTES)), id };
  return { id, submittedMs, acknowledgedMs, decidedMs, index, decision };
}
