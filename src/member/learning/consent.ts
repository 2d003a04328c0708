/**
 * A quorum can add a shared model that reads further fields, and gradients can reveal these. So a member trains an added model only after its
 * own operator has approved it. The models of the genesis document need no approval, because every member has accepted that document.
 */
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { Terms } from '../../app/terms.ts';
import type { Clock } from '../../node/clock.ts';
import type { Problem } from '../../node/problem.ts';

/** The time between two looks at the approvals while one is missing. Milliseconds. */
export const CONSENT_LOOK_MS = 2_000;

export interface ConsentParts {
  readonly terms: () => Pick<Terms, 'added'>;
  /** Asks the operator's approvals. */
  readonly isApproved: (spec: SharedModelSpec) => boolean;
  readonly clock: Pick<Clock, 'now'>;
}

export class Consent {
  readonly #parts: ConsentParts;
  /** The last answer for each model, by its name. */
  readonly #answers = new Map<string, { readonly isGiven: boolean; readonly atMs: number }>();

  constructor(parts: ConsentParts) {
    this.#parts = parts;
  }

  /** An answer may be {@link CONSENT_LOOK_MS} old, because every commit asks. */
  isGiven(spec: SharedModelSpec): boolean {
    const { terms, isApproved, clock } = this.#parts;
    if (!terms().added.includes(spec.name)) return true;
    const last = this.#answers.get(spec.name);
    if (last !== undefined && Math.abs(clock.now() - last.atMs) < CONSENT_LOOK_MS) return last.isGiven;
    const isGiven = isApproved(spec);
    this.#answers.set(spec.name, { isGiven, atMs: clock.now() });
    return isGiven;
  }
}

export function unapprovedProblem(name: string): Problem {
  const message = `This member has labels for the shared model ${name}, and sends no gradients, because its operator has not approved the model. To agree, run pq committee approve --shared-model FILE with the proposer's file. A new home can also copy the line "send gradients …" from the old approvals.txt.`;
  return { code: 'MODEL_UNAPPROVED', level: 'warn', about: 'models', message };
}
