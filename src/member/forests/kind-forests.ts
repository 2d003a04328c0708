/** The forests of one kind at a validator: when they are trained and measured, and which of them it judges by. */

import type { Agent } from '../../agent/agent.ts';
import type { Built, OwnSeat, Seat } from '../../agent/forest/builder.ts';
import { type Column, isIgnored, type Lesson, readerOf, valuesOf } from '../../agent/forest/columns.ts';
import { MAX_FOREST_BYTES, readForest } from '../../agent/forest/format.ts';
import { Guard } from '../../agent/forest/guard.ts';
import { Panel, type PanelMember } from '../../agent/forest/panel.ts';
import { ForestScorer } from '../../agent/forest/scorer.ts';
import { leastGoodFor } from '../../agent/pooling/rarity.ts';
import { TreeModel } from '../../agent/tree-model.ts';
import type { ForestStatus } from '../../client/messages.ts';
import { utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Clock } from '../../node/clock.ts';
import type { Alarm, Log } from '../../node/log.ts';
import { errorText } from '../../records/budget.ts';
import type { FieldReader } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { Builders } from './builders.ts';
import { guardProblem, labelProblems, refusalProblem, unknownMemberProblem } from './problems.ts';
import type { ForestSetting } from './setting.ts';
import type { StoredKind, StoredSeat } from './stored.ts';

/** A build waits until no record has come for the first time, but no longer than the second. Milliseconds. */
const [QUIET_MS, MAX_WAIT_MS] = [1000, 30_000];
/** Time for a table to be read before the operator is told that records are missing. Milliseconds. */
const FIRST_BUILD_MS = 3000;
/** After a restart, the stored forests stay for so long while the records of the table are missing. Milliseconds. */
const TABLE_WAIT_MS = 600_000;
/** New labels begin a build only after this multiple of the time that the last measuring took. */
const REST = 4;
/** Lessons that go to the builder in one message. */
const LESSONS_PER_MESSAGE = 500;

/** The committee, as forests need it. */
export interface Members {
  /** Empty while this validator is no member. */
  readonly own: string;
  readonly peers: readonly string[];
  /** The most peers that may lie. */
  readonly faulty: number;
}

export interface KindParts {
  readonly kind: string;
  readonly isPooled: boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly agent: Pick<Agent, 'usePanel'>;
  readonly builders: Builders;
  /** The names of this kind's windows. */
  readonly windows: () => readonly string[];
  /** True if the own forest must not leave this validator. */
  readonly withholds: () => boolean;
  /** Called when a forest has come or gone. */
  readonly onChanged: () => void;
}

/** One member's forest, or the place for it. */
interface Holder<Kept extends Seat = Seat> {
  readonly member: string;
  seat: Kept | undefined;
  sinceMs: number;
  readonly guard: Guard;
  /** The peer's last answer. Its `text` is kept until it is the seat, because later columns may fit it. */
  received?: { readonly sha256: string; readonly atMs: number; text: string | undefined };
  problem?: string | undefined;
}

export class KindForests {
  #setting: ForestSetting;
  readonly #parts: KindParts;
  #members: Members;
  #own: Holder<OwnSeat>;
  readonly #peers = new Map<string, Holder>();
  #columns: readonly Column[];
  #required: readonly string[];
  #reader: FieldReader;
  #freeTexts: readonly string[];
  /** By the text of each copy in use. */
  #opened = new Map<string, Pick<PanelMember, 'model' | 'scorer'>>();
  #built: Built | undefined;
  #lessons: Lesson[] = [];
  #isTaught = false;
  #wasTaught: boolean;
  #windows: string;
  /** Times of the monotonic clock. `dueMs` is that of the next build. */
  #dueMs: number;
  #waitingSinceMs: number | undefined;
  #restMs = 0;
  #trainMs = 0;
  readonly #tableMs: number;
  #isBuilding = false;
  #failure: string | undefined;
  #isClosed = false;

  /** The committee is not known before the node has recovered, so it begins with the members that are stored. */
  constructor(parts: KindParts, setting: ForestSetting, stored: StoredKind | undefined) {
    this.#parts = parts;
    this.#setting = setting;
    this.#columns = (stored?.columns ?? []).filter(({ path }) => !isIgnored(path, setting.ignore));
    this.#required = stored?.required ?? [];
    this.#reader = readerOf(this.#columns, this.#required);
    this.#freeTexts = stored?.freeTexts ?? [];
    this.#wasTaught = stored?.wasTaught === true;
    this.#windows = JSON.stringify(parts.windows());
    this.#dueMs = parts.clock.now() + FIRST_BUILD_MS;
    this.#tableMs = parts.clock.now() + TABLE_WAIT_MS;
    this.#own = stored === undefined ? holderOf('') : { ...stored.own, guard: new Guard(stored.own.guard) };
    for (const peer of stored?.peers ?? []) this.#peers.set(peer.member, { ...peer, guard: new Guard(peer.guard) });
    this.#members = { own: this.#own.member, peers: [...this.#peers.keys()], faulty: stored?.faulty ?? 1 };
    this.#seatPanel();
  }

  /** Fields that need not be kept of a reported record. */
  get leftOut(): readonly string[] {
    return [...this.#setting.ignore, ...this.#freeTexts];
  }

  configure(setting: ForestSetting): void {
    this.#setting = setting;
    this.#buildSoon();
    this.#seatPanel();
  }

  /** The forest of a member goes when the member leaves. New keys keep a member's name, and so its forest. */
  setMembers(members: Members): void {
    this.#members = members;
    this.#own = { ...this.#own, member: members.own };
    for (const member of this.#peers.keys()) if (!members.peers.includes(member)) this.#peers.delete(member);
    for (const member of members.peers) if (!this.#peers.has(member)) this.#peers.set(member, holderOf(member));
    this.#seatPanel();
    this.#parts.onChanged();
  }

  /** Takes a record of a table or a program. Its ignored fields are kept too, because a reload may want them. */
  teach(data: ProposalData['data'], reject: boolean): void {
    const { ignore } = this.#setting;
    // A record has a bound on its values, and the wanted ones must not lose their room.
    this.add({ values: { ...(ignore.length > 0 && valuesOf(data, [])), ...valuesOf(data, ignore) }, reject });
  }

  add(lesson: Lesson): void {
    const nowMs = this.#parts.clock.now();
    if (lesson.id === undefined && !this.#isTaught) [this.#isTaught, this.#trainMs] = [true, 0];
    this.#waitingSinceMs ??= nowMs;
    this.#dueMs = Math.max(this.#restMs, Math.min(nowMs + QUIET_MS, this.#waitingSinceMs + MAX_WAIT_MS));
    if (this.#lessons.push(lesson) === LESSONS_PER_MESSAGE) this.#sendLessons();
  }

  /** The forest that peers may have. */
  get published(): OwnSeat | undefined {
    return this.#parts.withholds() ? undefined : this.#own.seat;
  }

  /** The hash of the last forest that came from this member, even if it was refused. */
  hashOf(member: string): string {
    const peer = this.#peers.get(member);
    return peer?.received?.sha256 ?? peer?.seat?.sha256 ?? '';
  }

  takesFrom(member: string): boolean {
    const peer = this.#peers.get(member);
    if (peer === undefined || this.#isClosed || this.#setting.without.includes(member)) return false;
    const lastMs = peer.received?.atMs ?? (peer.seat && peer.sinceMs);
    return lastMs === undefined || Math.abs(this.#parts.clock.systemMs() - lastMs) >= this.#setting.every;
  }

  take(member: string, bytes: Uint8Array, sha256: string): void {
    const peer = this.#peers.get(member)!;
    const text = bytes.length > MAX_FOREST_BYTES ? undefined : new TextDecoder().decode(bytes);
    peer.received = { sha256, atMs: this.#parts.clock.systemMs(), text };
    peer.problem = text === undefined ? `The forest has more than ${MAX_FOREST_BYTES} bytes.` : undefined;
    if (text !== undefined) this.#buildSoon();
  }

  /** While records are coming in, the build waits for them. Otherwise it would train on the top of a table alone. */
  #buildSoon(): void {
    if (this.#waitingSinceMs === undefined) this.#dueMs = 0;
  }

  /** Begins a build if one is due. */
  run(): void {
    const nowMs = this.#parts.clock.now();
    const windows = JSON.stringify(this.#parts.windows());
    if (windows !== this.#windows) this.#buildSoon();
    this.#windows = windows;
    const lacksTable = this.#wasTaught && !this.#isTaught && nowMs < this.#tableMs;
    const isTrainingDue =
      this.#built?.seats?.isStale === true && nowMs >= this.#trainMs && this.#waitingSinceMs === undefined;
    const isDue = nowMs >= this.#dueMs || isTrainingDue;
    if (!isDue || lacksTable || this.#isBuilding || this.#failure !== undefined) return;
    [this.#dueMs, this.#waitingSinceMs, this.#isBuilding] = [Number.POSITIVE_INFINITY, undefined, true];
    void this.#build()
      .catch((error: unknown) => {
        this.#failure = errorText(error);
      })
      .finally(() => {
        this.#isBuilding = false;
      });
  }

  close(): void {
    this.#isClosed = true;
  }

  #sendLessons(): void {
    this.#parts.builders.add(this.#parts.kind, this.#lessons);
    this.#lessons = [];
  }

  async #build(): Promise<void> {
    const { kind, clock, log, builders, windows, onChanged } = this.#parts;
    const [startedMs, isTaught] = [clock.now(), this.#isTaught];
    const asked = Array.from(this.#peers.values(), (peer) => ({ peer, received: peer.received }));
    this.#sendLessons();
    const built = await builders.build(kind, {
      ...{ windows: windows(), ignore: this.#setting.ignore, leastGood: leastGoodFor(this.#setting) },
      ...{ own: this.#own.seat, mayTrain: startedMs >= this.#trainMs },
      peers: asked.map(({ peer, received }) => ({ seat: peer.seat, offered: received?.text })),
    });
    if (this.#isClosed) return;
    this.#built = built;
    const { columns, required, seats, good, bad } = built;
    const isTrained = seats?.own !== undefined && seats.own.rowsHash !== this.#own.seat?.rowsHash;
    if (!isTrained) this.#restMs = clock.now() + REST * (clock.now() - startedMs);
    // Without enough records, the forests in use stay as they were last measured.
    if (seats === undefined) return;
    if (JSON.stringify([columns, required]) !== JSON.stringify([this.#columns, this.#required])) {
      [this.#columns, this.#required, this.#reader] = [columns, required, readerOf(columns, required)];
      this.#opened.clear();
    }
    [this.#freeTexts, this.#wasTaught, this.#own.seat] = [built.freeTexts, isTaught, seats.own];
    let isChanged = isTrained;
    if (isTrained) {
      this.#own.sinceMs = clock.systemMs();
      // The first records of a table may have come during this training.
      if (isTaught === this.#isTaught) this.#trainMs = clock.now() + this.#setting.every;
      const texts =
        built.freeTexts.length === 0 ? '' : ` It leaves out these fields as free text: ${built.freeTexts.join(', ')}.`;
      const message = `This validator has trained its forest for ${kind} on ${good} good and ${bad} bad records. It can reveal something about them to the members that get it.${texts}`;
      log({ level: 'info', code: 'FOREST_TRAINED', message, data: { kind, good, bad, sha256: seats.own!.sha256 } });
    }
    for (const [i, { peer, received }] of asked.entries()) {
      const { seat, problem } = seats.peers[i]!;
      // A forest that no longer fits the columns is fetched again, and kept until later columns fit it.
      if (seat === undefined && peer.seat !== undefined && peer.received?.text === undefined) delete peer.received;
      peer.seat = seat;
      if (received?.text !== undefined || problem !== undefined) peer.problem = problem;
      if (received?.text === undefined || problem !== undefined) continue;
      [received.text, peer.sinceMs, isChanged] = [undefined, received.atMs, true];
      const message = `This validator now judges records of kind ${kind} with a new forest of ${peer.member}.`;
      log({
        level: 'info',
        code: 'FOREST_RECEIVED',
        message,
        data: { kind, member: peer.member, sha256: seat!.sha256 },
      });
    }
    this.#seatPanel();
    if (isChanged) onChanged();
  }

  get #holders(): Holder[] {
    return [this.#own, ...this.#members.peers.map((member) => this.#peers.get(member)!)];
  }

  #isUsed(holder: Holder): boolean {
    return holder.seat !== undefined && (holder === this.#own || !this.#setting.without.includes(holder.member));
  }

  #seatPanel(): void {
    const { kind, agent, isPooled } = this.#parts;
    const before = this.#opened;
    this.#opened = new Map();
    const forests = this.#holders.flatMap((holder): PanelMember[] => {
      if (!this.#isUsed(holder)) return [];
      const { member, seat, guard } = holder;
      const { copy, sha256, reference } = seat!;
      const opened = before.get(copy) ?? this.#open(holder, copy);
      if (opened === undefined) return [];
      this.#opened.set(copy, opened);
      return [{ member, isOwn: holder === this.#own, sha256, reference, guard, ...opened }];
    });
    const { falseAlarms, reviews, alone } = this.#setting;
    agent.usePanel(
      new Panel(
        kind,
        { falseAlarms, reviews, alone, faulty: this.#members.faulty, ...(isPooled && { isPooled }) },
        this.#reader,
        forests,
      ),
    );
  }

  /** A stored forest may read a field that is ignored now. It is dropped then. */
  #open(holder: Holder, copy: string): Pick<PanelMember, 'model' | 'scorer'> | undefined {
    try {
      const { trained } = readForest(copy);
      const scorer = new ForestScorer(trained, this.#columns);
      return { scorer, model: TreeModel.ofForest(`forest of ${holder.member}`, utf8(copy), trained) };
    } catch (error) {
      if (!isPqError(error)) throw error;
      holder.seat = undefined;
      return undefined;
    }
  }

  get stored(): StoredKind {
    const storedOf = <Kept extends Seat>({ member, seat, sinceMs, guard }: Holder<Kept>): StoredSeat<Kept> => ({
      ...{ member, seat, sinceMs, guard: guard.state },
    });
    return {
      ...{
        columns: this.#columns,
        required: this.#required,
        freeTexts: this.#freeTexts,
        wasTaught: this.#wasTaught,
        faulty: this.#members.faulty,
      },
      own: storedOf(this.#own),
      peers: Array.from(this.#peers.values(), storedOf),
    };
  }

  /** One entry for each member, also without a forest. */
  status(): ForestStatus[] {
    const { kind, clock, isPooled } = this.#parts;
    return this.#holders.map((holder) => {
      const { member, seat, sinceMs, guard } = holder;
      const { judged, stopped, recent, rejectedAlone, isClosed } = guard;
      const used = this.#isUsed(holder) && { sha256: seat!.sha256, ageMs: Math.max(0, clock.systemMs() - sinceMs) };
      return {
        ...{ kind, member, isOwn: holder === this.#own, ...used, judged, stoppedAlone: stopped, recent, rejectedAlone },
        ...{ isGuarded: isClosed && !isPooled, isRefused: holder.problem !== undefined },
      };
    });
  }

  problems(): Alarm[] {
    const { kind, withholds, isPooled } = this.#parts;
    const forests = this.#holders.filter((holder) => this.#isUsed(holder)).length;
    const peers = [...this.#peers.values()].filter(({ member }) => !this.#setting.without.includes(member));
    return [
      ...labelProblems(kind, this.#setting, {
        built: this.#built,
        failure: this.#failure,
        forests,
        withholds: withholds(),
      }),
      ...this.#setting.without.flatMap((name) => (this.#peers.has(name) ? [] : unknownMemberProblem(kind, name))),
      ...peers.flatMap(({ member, problem }) => (problem === undefined ? [] : refusalProblem(kind, member, problem))),
      ...peers.flatMap(({ member, guard, seat }) =>
        guard.isClosed && seat ? guardProblem(kind, member, isPooled) : [],
      ),
    ];
  }
}

function holderOf<Kept extends Seat>(member: string): Holder<Kept> {
  return { member, seat: undefined, sinceMs: 0, guard: new Guard() };
}
