/** The cause for which a record has no `YES`, as the member that took it sees it. docs/reference/causes.md explains each code. */

export type CauseCode =
  | 'VETO'
  | 'RULE_REJECTS'
  | 'COMPETING'
  | 'RULE_ASKS'
  | 'RULE_FAILED'
  | 'SCHEMA'
  | 'FIELD_UNUSABLE'
  | 'GAP'
  | 'MODEL_UNSURE'
  | 'MODEL_REJECTS'
  | 'MODEL_FAILED'
  | 'UNJUDGED'
  | 'OUTVOTED'
  | 'TIMEOUT'
  | 'REVIEW_REJECTS'
  | 'KEY_TAKEN'
  | 'INVALID';

/** A declared limit that has too little room for a record. */
export interface LimitState {
  /** The amount or number that would still fit. Only for a caller that may see all records. */
  readonly room?: number;
  /** The start of the next period, such as `2027-01-10T23:00:00Z`. A sliding limit has none. */
  readonly resets?: string;
}

/** It is only this member's word, which no proof covers. It has no score, and no value of a record or list. */
export interface Cause {
  readonly code: CauseCode;
  /** The field or window. */
  readonly field?: string;
  /** The rule, check or module. */
  readonly rule?: string;
  /** The name of the model's file. */
  readonly model?: string;
  /** For a veto: a sentence with the rule's `reason`. */
  readonly message?: string;
  /** If the veto is a declared limit. */
  readonly limit?: LimitState;
  /** For `OUTVOTED`: the members whose approval the record lacks. */
  readonly members?: readonly string[];
}

/** The field, rule, model or members that a cause names; empty if it names none. */
export function causeName({ field, rule, model, members = [] }: Cause): string {
  return field ?? rule ?? model ?? members.join(' & ');
}

/** Such as `GAP amount`. Records are counted by this text. */
export function causeText(cause: Cause): string {
  return `${cause.code} ${causeName(cause)}`.trimEnd();
}

/** Such as `9 GAP amount, 2 OUTVOTED bob & carol`, the most frequent first. */
export function causeCountsText(counts: Iterable<readonly [string, number]>): string {
  return [...counts]
    .sort(([, a], [, b]) => b - a)
    .map(([text, count]) => `${count} ${text}`)
    .join(', ');
}
