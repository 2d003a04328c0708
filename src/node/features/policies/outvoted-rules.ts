/** Warns when the network approves a record that a rule of this member forbids. The API then says `YES`, so nothing else would show it. */
import type { Basis } from '../../../agent/reasons/grounds.ts';
import type { PolicyRule, RuleOutcome } from '../../../agent/rules/rulebook.ts';
import { BoundedMap } from '../../../bounded-map.ts';
import { toHex } from '../../../bytes.ts';
import type { DecisionList } from '../../../protocol/blocks/decisions.ts';
import type { Clock } from '../../clock.ts';
import type { JudgedRecord } from '../../drive/judge.ts';
import type { Log } from '../../log.ts';

/** Forbidden records that wait for their decision. */
const MAX_WATCHED = 100_000;
/** Lines of the log in one minute. */
export const MAX_OUTVOTED_LINES = 20;
const MINUTE_MS = 60_000;
const NO_OUTCOME: RuleOutcome = { fired: [] };

export interface OutvotedParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  /** Undefined while the record has no decision. */
  readonly isApproved: (id: Uint8Array) => boolean | undefined;
}

export class OutvotedRules {
  readonly #parts: OutvotedParts;
  readonly #watched = new BoundedMap<string, PolicyRule>(MAX_WATCHED);
  #minute = { endMs: Number.NEGATIVE_INFINITY, lines: 0 };

  constructor(parts: OutvotedParts) {
    this.#parts = parts;
  }

  /** Members' rules may differ, so the verdict `reject` is watched only on this member's own records. */
  voted(records: readonly JudgedRecord[], basis: Basis, isOwn: boolean): void {
    for (const { id, by } of records) {
      if (typeof by === 'string') continue;
      const { verdict, fired } = basis.rulesAt(by.place) ?? NO_OUTCOME;
      if (verdict !== 'veto' && (verdict !== 'reject' || !isOwn)) continue;
      const rule = basis.policy.rules?.find(
        (each) => each.kind === by.kind && each.verdict === verdict && fired.includes(each.name),
      );
      if (rule === undefined) continue;
      // The other members may have been quicker than this vote.
      const isApproved = this.#parts.isApproved(id);
      if (isApproved === undefined) this.#watched.set(toHex(id), rule);
      else if (isApproved) this.#warn(toHex(id), rule);
    }
  }

  executed(decisions: DecisionList): void {
    for (let i = 0; i < decisions.length && this.#watched.size > 0; i++) {
      const { id, decision } = decisions.at(i);
      const name = toHex(id);
      const rule = this.#watched.get(name);
      if (rule === undefined) continue;
      this.#watched.delete(name);
      if (decision === 'APPROVED') this.#warn(name, rule);
    }
  }

  #warn(id: string, { kind, name: rule, verdict }: PolicyRule): void {
    const { clock, log } = this.#parts;
    if (clock.now() >= this.#minute.endMs) this.#minute = { endMs: clock.now() + MINUTE_MS, lines: 0 };
    if (++this.#minute.lines > MAX_OUTVOTED_LINES) return;
    const advice =
      verdict === 'veto'
        ? 'A veto stops only records that this validator takes while the veto fires, so check before you act on this one.'
        : 'The verdict reject is only one vote. If you must never act on such records, change it to veto.';
    const end = this.#minute.lines === MAX_OUTVOTED_LINES ? ' Further ones are not logged for up to a minute.' : '';
    const message = `The other members have approved the record ${id} against this member's rule ${rule}. ${advice}${end}`;
    log({ level: 'warn', code: 'RULE_OUTVOTED', message, data: { id, kind, rule } });
  }
}
