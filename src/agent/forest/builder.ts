/** Keeps a member's labelled records of one kind, trains its forest, and measures all forests on its good records. It takes seconds. */

import { hash } from 'node:crypto';
import { isPqError, PqError } from '../../common/errors.ts';
import { weightOf } from '../../protocol/record-weight.ts';
import type { Row } from '../../records/fields.ts';
import { Columns } from '../../records/vector.ts';
import { type Reference, referenceOf } from '../pooling/rarity.ts';
import { generator } from '../training/random.ts';
import { type Column, type LabelledRow, type Layout, type Lesson, layoutOf, rowsOf } from './columns.ts';
import { type Forest, forestText, MAX_FOREST_BYTES, readForest } from './format.ts';
import { ForestScorer } from './scorer.ts';
import { trainForest } from './trainer.ts';

/** The newest records that are kept: good ones of a table, bad ones of a table, and reported ones. */
const MAX_LESSONS = 50_000;
/** Bad records that a member needs for a forest of its own. */
export const LEAST_BAD = 5;
/** Good records that give a copy its covers. */
const COVER_ROWS = 2000;

/** A forest that a validator judges by. Plain data. */
export interface Seat {
  /** Of the forest as its member has published it. */
  readonly sha256: string;
  /** The forest with this validator's covers. */
  readonly copy: string;
  readonly reference: Reference;
}

export interface OwnSeat extends Seat {
  readonly published: string;
  /** The forest that has not seen the held-out records. Its scores on these are the reference. */
  readonly unpublished: string;
  /** The hash of the rows that it was trained on. */
  readonly rowsHash: string;
}

export interface Order {
  readonly windows: readonly string[];
  readonly ignore: readonly string[];
  /** With fewer good records, nothing is trained or measured. */
  readonly leastGood: number;
  readonly own: OwnSeat | undefined;
  /** False if the own forest must stay as long as it fits the columns. */
  readonly mayTrain: boolean;
  /** For each peer: the forest in use, and one that it has sent since. */
  readonly peers: readonly { readonly seat: Seat | undefined; readonly offered: string | undefined }[];
}

export interface Built extends Layout {
  readonly good: number;
  readonly bad: number;
  /** Records with a value of the wrong type, or with an unknown window. */
  readonly unread: number;
  /** Those of them that were reported. */
  readonly unreadReports: number;
  /** Absent with too few good records. */
  readonly seats?: {
    readonly own: OwnSeat | undefined;
    /** True if the rows have changed since the own forest was trained. */
    readonly isStale: boolean;
    /** In the order of `peers`. `problem` says why the newest forest of a peer is refused. */
    readonly peers: readonly { readonly seat?: Seat | undefined; readonly problem?: string | undefined }[];
  };
}

export class ForestBuilder {
  readonly #kind: string;
  readonly #taught: [good: Lesson[], bad: Lesson[]] = [[], []];
  readonly #reported = new Map<string, Lesson>();
  #reportedWeight = 0;

  constructor(kind: string) {
    this.#kind = kind;
  }

  /** A lesson with an id replaces the former one with this id. */
  add(lessons: readonly Lesson[]): void {
    for (const lesson of lessons) {
      if (lesson.id === undefined) this.#taught[Number(lesson.reject)]!.push(lesson);
      else this.#report(lesson.id, lesson);
    }
    for (const some of this.#taught) some.splice(0, some.length - MAX_LESSONS);
    for (const [id, oldest] of this.#reported) {
      if (this.#reportedWeight <= MAX_LESSONS) break;
      this.#reported.delete(id);
      this.#reportedWeight -= lessonWeightOf(oldest);
    }
  }

  #report(id: string, lesson: Lesson): void {
    const former = this.#reported.get(id);
    this.#reportedWeight += lessonWeightOf(lesson) - (former ? lessonWeightOf(former) : 0);
    this.#reported.set(id, lesson);
  }

  build(order: Order): Built {
    const lessons = [...this.#taught.flat(), ...this.#reported.values()];
    const layout = layoutOf(lessons, order.windows, order.ignore);
    const { columns } = layout;
    const rows = rowsOf(lessons, columns, order.windows);
    const good = rows.flatMap(({ row, reject }) => (reject ? [] : [row]));
    const unread = columns.length === 0 ? 0 : lessons.length - rows.length;
    const reports = [...this.#reported.values()];
    const unreadReports = unread === 0 ? 0 : reports.length - rowsOf(reports, columns, order.windows).length;
    const counts = { ...layout, good: good.length, bad: rows.length - good.length, unread, unreadReports };
    if (good.length < order.leastGood) return counts;
    const rowsHash = hash('sha256', JSON.stringify([columns, rows]));
    const kept = order.own && remeasured(order.own, columns, rows);
    const isStale = kept?.rowsHash !== rowsHash;
    const mayTrain = order.mayTrain || kept === undefined;
    const own = isStale && mayTrain ? this.#train(columns, rows, rowsHash) : kept;
    const peers = order.peers.map((peer) => this.#admit(peer, columns, good));
    return { ...counts, seats: { own, isStale: isStale && !mayTrain, peers } };
  }

  /** The same rows give the same forest. */
  #train(columns: readonly Column[], rows: readonly LabelledRow[], rowsHash: string): OwnSeat | undefined {
    const learning = rows.filter(({ isHeldOut }) => !isHeldOut);
    if (
      rows.filter(({ reject }) => reject).length < LEAST_BAD ||
      new Set(learning.map(({ reject }) => reject)).size < 2
    )
      return undefined;
    const random = generator(Number.parseInt(rowsHash.slice(0, 8), 16));
    const [all, part] = [rows, learning].map((some) => trainForest(this.#kind, columns, some, random));
    if (all === undefined || part === undefined) return undefined;
    const published = forestText(withinBounds(all));
    const good = rows.flatMap(({ row, reject }) => (reject ? [] : [row]));
    const seat = this.#seatOf(published, columns, good);
    return remeasured({ ...seat, published, unpublished: forestText(part), rowsHash }, columns, rows);
  }

  /** A refused forest leaves the member's former one in use. */
  #admit({ seat, offered }: Order['peers'][number], columns: readonly Column[], good: readonly Row[]) {
    const fresh = offered === undefined ? undefined : attempt(() => this.#seatOf(offered, columns, good));
    if (typeof fresh === 'object') return { seat: fresh };
    const former = seat && attempt(() => ({ ...seat, reference: referenceOf(scoresOf(seat.copy, columns, good)) }));
    return typeof former === 'string' ? { problem: fresh ?? former } : { seat: former, problem: fresh };
  }

  /** Throws `FOREST_INVALID`, `FOREST_FIELD`. */
  #seatOf(published: string, columns: readonly Column[], good: readonly Row[]): Seat {
    const { forest, trained } = readForest(published);
    if (forest.kind !== this.#kind)
      throw new PqError('FOREST_INVALID', `The forest cannot be used: it is for the kind ${forest.kind}.`);
    const scorer = new ForestScorer(trained, columns);
    const step = Math.ceil(good.length / COVER_ROWS);
    const copy = forestText({ ...forest, covers: scorer.covers(Columns.of(good.filter((_, i) => i % step === 0))) });
    return { sha256: hash('sha256', published), copy, reference: referenceOf(scorer.scores(Columns.of(good))) };
  }
}

/** Long categories can make a forest larger than peers take. It then loses its last trees. */
function withinBounds(forest: Forest): Forest {
  const trees = [...forest.trees];
  while (Buffer.byteLength(forestText({ ...forest, trees })) > MAX_FOREST_BYTES) trees.pop();
  return { ...forest, trees };
}

/** Undefined if the forest does not fit the columns any more, or if no good record is held out. */
function remeasured(own: OwnSeat, columns: readonly Column[], rows: readonly LabelledRow[]): OwnSeat | undefined {
  const heldOut = rows.flatMap(({ row, reject, isHeldOut }) => (isHeldOut && !reject ? [row] : []));
  const both = attempt(() => [own.unpublished, own.copy].map((text) => scoresOf(text, columns, heldOut).sort()));
  if (typeof both === 'string' || heldOut.length === 0) return undefined;
  // The two forests differ a little on every record. Where all good records score alike, that alone could put each above the reference.
  return { ...own, reference: referenceOf(both[0]!.map((score, rank) => Math.max(score, both[1]![rank]!))) };
}

function scoresOf(text: string, columns: readonly Column[], rows: readonly Row[]): Float64Array {
  return new ForestScorer(readForest(text).trained, columns).scores(Columns.of(rows));
}

/** The result, or the message of a coded error. */
function attempt<Result extends object>(work: () => Result): Result | string {
  try {
    return work();
  } catch (error) {
    if (!isPqError(error)) throw error;
    return error.message;
  }
}

function lessonWeightOf({ values }: Lesson): number {
  const texts = Object.values(values).filter((value) => typeof value === 'string');
  return weightOf(texts.reduce((sum, { length }) => sum + length, 0));
}
