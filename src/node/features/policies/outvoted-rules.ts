/** Warns when the network approves a record that a rule of this member has stopped. The API then says `YES`, so nothing else would show it. */
import type { Basis } from '../../../agent/reasons/grounds.ts';
import type { RuleOutcome, RuleVerdict } from '../../../agent/rules/rulebook.ts';
import { BoundedMap } from '../../../bounded-map.ts';
import { toHex } from '../../../bytes.ts';
import type { DecisionList } from '../../../protocol/blocks/decisions.ts';
import type { Clock } from '../../clock.ts';
import type { JudgedRecord } from '../../drive/judge.ts';
import type { Log } from '../../log.ts';

/** Stopped records that wait for their decision. */
const MAX_WATCHED = 100_000;
/** Records that the log names in one minute, for each verdict. Further ones are only counted. */
export const MAX_OUTVOTED_LINES = 20;
const MINUTE_MS = 60_000;

type Stopping = Exclude<RuleVerdict, 'approve'>;

const ADVICE: Readonly<Record<Stopping, string>> = {
  veto: 'A veto stops only records that this validator takes while the veto fires, so check before you act on this one.',
  reject: 'The verdict reject is only one vote. If you must never act on such records, change it to veto.',
  review: 'The verdict review only abstains, so no person has seen the record. Check it before you act on it.',
};

export interface OutvotedParts {
  readonly clock: Pick<Clock, 'after'>;
  readonly log: Log;
  /** Undefined while the record has no decision. */
  readonly isApproved: (id: Uint8Array) => boolean | undefined;
}

interface Stop {
  /** The strictest verdict of the rules on a record. */
  readonly verdict: Stopping;
  /** A sentence that names the rules. */
  readonly cause: string;
}

/** Members' rules may differ, so only a veto concerns the records of other members. */
export function stopOf(outcome: RuleOutcome | undefined, isOwn: boolean): Stop | undefined {
  const verdict = outcome?.verdict;
  if (verdict === undefined || verdict === 'approve') return undefined;
  if (verdict !== 'veto' && !isOwn) return undefined;
  return { verdict, cause: `These rules have fired: ${outcome!.fired.join(', ')}.` };
}

export class OutvotedRules {
  readonly #parts: OutvotedParts;
  readonly #watched = new BoundedMap<string, Stop>(MAX_WATCHED);
  /** For each verdict that has had a line within a minute: the outvoted records since. */
  readonly #minutes = new Map<Stopping, { records: number; readonly cancel: () => void }>();

  constructor(parts: OutvotedParts) {
    this.#parts = parts;
  }

  /** `isOwn`: the records are those of this member's clients. */
  voted(records: readonly JudgedRecord[], basis: Basis, isOwn: boolean): void {
    for (const { id, by } of records) {
      const stop = typeof by === 'string' ? undefined : stopOf(basis.rulesAt(by.place), isOwn);
      if (stop === undefined) continue;
      // The other members may have been quicker than this vote.
      const isApproved = this.#parts.isApproved(id);
      if (isApproved === undefined) this.#watched.set(toHex(id), stop);
      else if (isApproved) this.warn(toHex(id), stop);
    }
  }

  executed(decisions: DecisionList): void {
    for (let i = 0; i < decisions.length && this.#watched.size > 0; i++) {
      const { id, decision } = decisions.at(i);
      const name = toHex(id);
      const stop = this.#watched.get(name);
      if (stop === undefined) continue;
      this.#watched.delete(name);
      if (decision === 'APPROVED') this.warn(name, stop);
    }
  }

  /** `id`: an approved record. */
  warn(id: string, { verdict, cause }: Stop): void {
    const minute = this.#minutes.get(verdict) ?? {
      records: 0,
      cancel: this.#parts.clock.after(MINUTE_MS, () => this.#endMinute(verdict)),
    };
    this.#minutes.set(verdict, minute);
    if (++minute.records > MAX_OUTVOTED_LINES) return;
    const message = `The other members have approved the record ${id} against this member's verdict ${verdict}. ${cause} ${ADVICE[verdict]}`;
    this.#parts.log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { id, verdict } });
  }

  /** Logs the counts that are open. */
  close(): void {
    for (const verdict of this.#minutes.keys()) this.#endMinute(verdict);
  }

  #endMinute(verdict: Stopping): void {
    const { records, cancel } = this.#minutes.get(verdict)!;
    const further = records - MAX_OUTVOTED_LINES;
    cancel();
    this.#minutes.delete(verdict);
    if (further <= 0) return;
    const message = `Within a minute, ${further} further records were approved against this member's verdict ${verdict}. pq explain shows the rules that fired on a record.`;
    this.#parts.log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { verdict, further } });
  }
}
