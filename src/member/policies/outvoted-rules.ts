/**
 * Warns when the network approves a record that a rule of this member has stopped. The API then says `YES`, so nothing else would show it.
 *
 * Beyond 20 records a minute, the log gets summaries.
 */
import type { Basis } from '../../agent/reasons/grounds.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import type { Range } from '../../node/archive/ranges.ts';
import { commitsText } from '../../node/archive/wanted.ts';
import type { Clock } from '../../node/clock.ts';
import type { JudgedRecord } from '../../node/drive/judge.ts';
import type { Log } from '../../node/log.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import type { RuleOutcome, RuleVerdict } from '../../records/rules/rulebook.ts';

/** The most stopped records that wait for a decision. The same number of ids is remembered after their warning. */
const MAX_WATCHED = 100_000;
/** Records that the log names in one minute, for each verdict. Summaries then count the further ones. */
export const MAX_OUTVOTED_LINES = 20;
/** The number of ids in a summary. It names the newest records, because a node that catches up finds old records first. */
export const MAX_FURTHER_IDS = 100;
const MINUTE_MS = 60_000;
/** The wait before the first summary of a minute, milliseconds. It is short because a crash loses an unwritten summary. Each further wait is twice as long. */
const FIRST_SUMMARY_MS = 1000;
/** A vote that comes this long after the decision may have seen later records in its windows. Milliseconds. */
const LATE_VOTE_MS = 1000;

type Stopping = Exclude<RuleVerdict, 'approve'>;

const ADVICE: Readonly<Record<Stopping, string>> = {
  veto: 'A veto stops only records that this validator takes while the veto fires, so check before you act on this one.',
  reject: 'The verdict reject is only one vote. If you must never act on such records, change it to veto.',
  review: 'The verdict review only abstains, so no person has seen the record. Check it before you act on it.',
};

const CHECK_ADVICE = 'A check is only one vote, so look at this record before you act on it.';

export interface OutvotedParts {
  readonly clock: Pick<Clock, 'after' | 'systemMs'>;
  readonly log: Log;
  /** Undefined while the record has no decision. */
  readonly decisionOn: (id: Uint8Array) => { readonly isApproved: boolean; readonly timeMs: number } | undefined;
}

export interface Stop {
  /** The strictest verdict of the rules on a record. */
  readonly verdict: Stopping;
  /** A sentence that names the rules. */
  readonly cause: string;
  /** Default: the usual advice for the verdict. */
  readonly advice?: string;
  /** The system time of the vote, if the record has windows. */
  readonly countedMs?: number;
}

/** The outvoted records of one verdict, since its first line of a minute. */
interface Minute {
  lines: number;
  /** The records that no line or summary has counted yet, and their newest ids. */
  further: number;
  ids: string[];
  waitMs: number;
  cancelSummary?: () => void;
  readonly cancel: () => void;
}

/** Members' rules may differ, so only a veto concerns the records of other members. */
export function stopOf(outcome: RuleOutcome | undefined, isOwn: boolean): Stop | undefined {
  const verdict = outcome?.verdict;
  if (verdict === undefined || verdict === 'approve') return undefined;
  if (verdict !== 'veto' && !isOwn) return undefined;
  const { fired, checks, asking } = outcome!;
  if (asking !== undefined && verdict === 'review')
    return { verdict, cause: `These checks ask for a person: ${asking.join(', ')}.` };
  if (checks === undefined || verdict === 'veto')
    return { verdict, cause: `These rules have fired: ${fired.join(', ')}.` };
  return { verdict, cause: `These checks have rejected it: ${checks.join(', ')}.`, advice: CHECK_ADVICE };
}

export class OutvotedRules {
  readonly #parts: OutvotedParts;
  readonly #watched = new BoundedMap<string, Stop>(MAX_WATCHED);
  readonly #warned = new BoundedMap<string, true>(MAX_WATCHED);
  readonly #minutes = new Map<Stopping, Minute>();
  /** The time of the newest commit that this process has seen. */
  #commitMs: number | undefined;
  /** The system time of the last warning about deleted records. */
  #uncheckedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: OutvotedParts) {
    this.#parts = parts;
  }

  /** `isOwn`: the records are those of this member's clients. */
  voted(records: readonly JudgedRecord[], basis: Basis, isOwn: boolean): void {
    for (let i = 0; i < records.length; i++) {
      const { payload, position, answer, windows } = records[i]!;
      const fired = answer === undefined ? undefined : stopOf(basis.rulesAt(answer), isOwn);
      if (fired === undefined) continue;
      const id = payload.idOf(position);
      const stop = windows === undefined ? fired : { ...fired, countedMs: this.#parts.clock.systemMs() };
      // The other members may have been quicker than this vote.
      const decided = this.#parts.decisionOn(id);
      if (decided === undefined) this.#watched.set(toHex(id), stop);
      else if (decided.isApproved) this.warn({ id: toHex(id), timeMs: decided.timeMs }, stop);
    }
  }

  /** `vetoAt`: a veto that fires on the record of a decision now. A node that was behind has not voted, and a list may have changed since a vote. */
  executed(decisions: DecisionList, timeMs: number, vetoAt?: (i: number) => string | undefined): void {
    this.#commitMs = timeMs;
    if (vetoAt === undefined && this.#watched.size === 0) return;
    for (let i = 0; i < decisions.length; i++) {
      const isApproved = decisions.decisionOf(i) === 'APPROVED';
      const cause = isApproved ? vetoAt?.(i) : undefined;
      if (cause === undefined && this.#watched.size === 0) continue;
      const id = toHex(decisions.at(i).id);
      const stop = cause === undefined ? this.#watched.get(id) : ({ verdict: 'veto', cause } as const);
      this.#watched.delete(id);
      if (isApproved && stop !== undefined) this.warn({ id, timeMs }, stop);
    }
  }

  /** Takes the id that says `YES`, and the time of its approval. */
  warn(
    { id, timeMs }: { readonly id: string; readonly timeMs: number },
    { verdict, cause, advice = ADVICE[verdict], countedMs = 0 }: Stop,
  ): void {
    if (this.#warned.has(id)) return;
    this.#warned.set(id, true);
    const { clock, log } = this.#parts;
    const minute = this.#minutes.getOrInsertComputed(verdict, () => ({
      lines: 0,
      further: 0,
      ids: [],
      waitMs: FIRST_SUMMARY_MS,
      cancel: clock.after(MINUTE_MS, () => this.#endMinute(verdict)),
    }));
    if (minute.lines === MAX_OUTVOTED_LINES) {
      if (minute.ids.push(id) > MAX_FURTHER_IDS) minute.ids.shift();
      if (++minute.further === 1)
        minute.cancelSummary = clock.after(minute.waitMs, () => this.#summarize(verdict, minute));
      return;
    }
    const late =
      countedMs > timeMs + LATE_VOTE_MS
        ? ' This validator judged it only later, so its windows may have counted later records.'
        : '';
    const end = ++minute.lines === MAX_OUTVOTED_LINES ? ' Any further ones of this minute follow in summaries.' : '';
    const message = `At ${new Date(timeMs).toISOString()}, the network approved the record ${id} against this member's verdict ${verdict}. ${cause}${late} ${advice}${end}`;
    log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { id, verdict } });
  }

  /** Call it when this node has vetoes, and takes a snapshot in place of commits. `commits`: those that its member has never executed. */
  skipped(commits: Range): void {
    if (commits.first <= commits.last)
      this.#warnUnchecked('a snapshot has replaced them', `in ${commitsText(commits)}`);
  }

  /** Call it when this node has vetoes, and learns of an approval whose record is deleted. It warns once a minute. */
  foundDeleted(): void {
    const nowMs = this.#parts.clock.systemMs();
    if (Math.abs(nowMs - this.#uncheckedMs) < MINUTE_MS) return;
    this.#uncheckedMs = nowMs;
    const since =
      this.#commitMs === undefined ? 'while it was away' : `since ${new Date(this.#commitMs).toISOString()}`;
    this.#warnUnchecked('their records are deleted', since);
  }

  /** Logs the counts that are open. */
  close(): void {
    for (const verdict of this.#minutes.keys()) this.#endMinute(verdict);
  }

  #warnUnchecked(cause: string, period: string): void {
    const message = `This validator cannot check some decisions against its vetoes, because ${cause}. If a record was approved ${period}, check it before you act on it.`;
    this.#parts.log({ level: 'warn', code: 'VETO_UNCHECKED', message });
  }

  #endMinute(verdict: Stopping): void {
    const minute = this.#minutes.get(verdict)!;
    minute.cancel();
    minute.cancelSummary?.();
    this.#minutes.delete(verdict);
    this.#summarize(verdict, minute);
  }

  #summarize(verdict: Stopping, minute: Minute): void {
    const { further, ids } = minute;
    if (further === 0) return;
    Object.assign(minute, { further: 0, ids: [], waitMs: 2 * minute.waitMs });
    const message = `Further records were approved against this member's verdict ${verdict}: ${further}. The newest are ${ids.join(', ')}.`;
    this.#parts.log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { verdict, further, ids } });
  }
}
