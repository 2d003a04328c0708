/** Converts probabilities to votes: thresholds, verdicts, and the quantised confidence that gets signed. */
import { CONFIDENCE_MAX } from '../protocol/constants.ts';
import { logit } from './calibration.ts';

/** These numbers are used inside a process only. On the wire a vote has two bitlists. */
export const VERDICT = { APPROVE: 1, REJECT: 2, ABSTAIN: 3 } as const;
export type Verdict = (typeof VERDICT)[keyof typeof VERDICT];

export const VERDICT_NAMES = {
  [VERDICT.APPROVE]: 'approve',
  [VERDICT.REJECT]: 'reject',
  [VERDICT.ABSTAIN]: 'abstain',
} as const;

/** An agent's opinion on a block's proposals, with one entry per proposal in block order. */
export interface Opinion {
  /** 0 … 10000: mean of {@link confidenceIn}. A sure rejection has a high confidence. */
  readonly confidence: number;
  /** {@link VERDICT} per proposal. */
  readonly verdicts: Uint8Array;
  /** P(should be rejected) per proposal, 0 … 1; 0.5 where nothing could judge it. */
  readonly p: Float64Array;
  /** The values of `p` for kinds that are decided by pooled score. Absent if no proposal has `thresholds`. */
  readonly scaled?: Float64Array;
  /** 1 for each proposal on which a model or module was late or failed. Absent if there is none. */
  readonly failed?: Uint8Array;
}

/** p ≤ 1 − t approves, p ≥ t rejects. Any other p abstains, NaN included. */
export function verdictOf(p: number, threshold: number): Verdict {
  if (p >= threshold) return VERDICT.REJECT;
  if (p <= 1 - threshold) return VERDICT.APPROVE;
  return VERDICT.ABSTAIN;
}

export const STEPS_PER_LOGIT = 16;
/** Largest distance from {@link LOGIT_ZERO} that fits into one byte, in steps. */
const LOGIT_STEPS = 127;
const LOGIT_ZERO = 128;

/** Converts p, 0 … 1, to the byte that a vote carries: 128 + 16 · ln(p / (1 − p)), rounded, 1 … 255. */
export function logitByte(p: number): number {
  const steps = Math.round(STEPS_PER_LOGIT * logit(p));
  return LOGIT_ZERO + Math.max(-LOGIT_STEPS, Math.min(LOGIT_STEPS, steps));
}

/**
 * Forms the opinion from one p per proposal. NaN means that nothing could judge the proposal: it gets an abstention and counts as
 * 0.5. An empty list gives confidence 0.
 */
export function opinionOf(probabilities: Float64Array, threshold: number): Opinion {
  const verdicts = new Uint8Array(probabilities.length);
  const p = new Float64Array(probabilities.length);
  for (const [index, raw] of probabilities.entries()) {
    const known = raw >= 0 && raw <= 1 ? raw : 0.5;
    p[index] = known;
    verdicts[index] = verdictOf(known, threshold);
  }
  return { confidence: meanConfidence(verdicts, p), verdicts, p };
}

/** The probability that a verdict is right. With low `thresholds`, that of a rejection can be below one half. An abstention has the larger side. */
export function confidenceIn(verdict: number, p: number): number {
  if (verdict === VERDICT.REJECT) return p;
  return verdict === VERDICT.APPROVE ? 1 - p : Math.max(p, 1 - p);
}

/** The confidence of a vote, 0 … 10000. */
export function meanConfidence(verdicts: Uint8Array, p: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < p.length; i++) sum += confidenceIn(verdicts[i]!, p[i]!);
  return p.length === 0 ? 0 : Math.round((sum / p.length) * CONFIDENCE_MAX);
}
