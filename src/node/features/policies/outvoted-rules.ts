/** Warns when the network approves a record that a rule of this member has stopped. The API then says `YES`, so nothing else would show it. */
import type { Basis } from '../../../agent/reasons/grounds.ts';
import type { RuleOutcome, RuleVerdict } from '../../../agent/rules/rulebook.ts';
import { BoundedMap } from '../../../bounded-map.ts';
import { toHex } from '../../../bytes.ts';
import type { DecisionList } from '../../../protocol/blocks/decisions.ts';
import type { Clock } from '../../clock.ts';
import type { JudgedRecord } from '../../drive/judge.ts';
import type { Log } from '../../log.ts';

/** The most stopped records that wait for a decision. The same number of ids is remembered after their warning. */
const MAX_WATCHED = 100_000;
/** Records that the log names in one minute, for each verdict. One line then counts the further ones. */
export const MAX_OUTVOTED_LINES = 20;
/** The number of ids in that line. It names the newest records, because a node that catches up finds old records first. */
export const MAX_FURTHER_IDS = 100;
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
  readonly decisionOn: (id: Uint8Array) => { readonly isApproved: boolean; readonly timeMs: number } | undefined;
}

export interface Stop {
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
  readonly #warned = new BoundedMap<string, true>(MAX_WATCHED);
  /** For each verdict that has had a line within a minute: the outvoted records since. */
  readonly #minutes = new Map<Stopping, { records: number; readonly ids: string[]; readonly cancel: () => void }>();
  #hasMissed = false;

  constructor(parts: OutvotedParts) {
    this.#parts = parts;
  }

  /** `isOwn`: the records are those of this member's clients. */
  voted(records: readonly JudgedRecord[], basis: Basis, isOwn: boolean): void {
    for (const { id, by } of records) {
      const stop = typeof by === 'string' ? undefined : stopOf(basis.rulesAt(by.place), isOwn);
      if (stop === undefined) continue;
      // The other members may have been quicker than this vote.
      const decided = this.#parts.decisionOn(id);
      if (decided === undefined) this.#watched.set(toHex(id), stop);
      else if (decided.isApproved) this.warn({ id: toHex(id), timeMs: decided.timeMs }, stop);
    }
  }

  /** `vetoAt`: a veto that fires on the record of a decision now. A node that was behind has not voted, and a list may have changed since a vote. */
  executed(decisions: DecisionList, timeMs: number, vetoAt?: (i: number) => string | undefined): void {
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
  warn({ id, timeMs }: { readonly id: string; readonly timeMs: number }, { verdict, cause }: Stop): void {
    if (this.#warned.has(id)) return;
    this.#warned.set(id, true);
    const minute = this.#minutes.get(verdict) ?? {
      records: 0,
      ids: [],
      cancel: this.#parts.clock.after(MINUTE_MS, () => this.#endMinute(verdict)),
    };
    this.#minutes.set(verdict, minute);
    if (++minute.records > MAX_OUTVOTED_LINES) {
      if (minute.ids.push(id) > MAX_FURTHER_IDS) minute.ids.shift();
      return;
    }
    const end = minute.records === MAX_OUTVOTED_LINES ? ' Any further ones follow in one line, within a minute.' : '';
    const message = `At ${new Date(timeMs).toISOString()}, the network approved the record ${id} against this member's verdict ${verdict}. ${cause} ${ADVICE[verdict]}${end}`;
    this.#parts.log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { id, verdict } });
  }

  /** Call it when this node has vetoes, and learns of approvals whose records it cannot read. It warns once. */
  unchecked(): void {
    if (this.#hasMissed) return;
    this.#hasMissed = true;
    const message =
      'While this validator was away, records were approved that it cannot check against its vetoes: they are deleted, or lie before its snapshot. Check such a record before you act on it.';
    this.#parts.log({ level: 'warn', code: 'VETO_UNCHECKED', message });
  }

  /** Logs the counts that are open. */
  close(): void {
    for (const verdict of this.#minutes.keys()) this.#endMinute(verdict);
  }

  #endMinute(verdict: Stopping): void {
    const { records, ids, cancel } = this.#minutes.get(verdict)!;
    const further = records - MAX_OUTVOTED_LINES;
    cancel();
    this.#minutes.delete(verdict);
    if (further <= 0) return;
    const message = `Within a minute, ${further} further records were approved against this member's verdict ${verdict}. The newest are ${ids.join(', ')}.`;
    this.#parts.log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { verdict, further, ids } });
  }
}
