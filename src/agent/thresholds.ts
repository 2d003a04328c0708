/**
 * Two thresholds that turn a model's probability into a vote. Where bad records are rare, both lie far below one half.
 *
 * If several models score a record, their thresholds are averaged in log-odds. The joint verdict is never milder than the mildest model's,
 * or stricter than the strictest one's.
 */
import { PqError } from '../common/errors.ts';
import { POOLED_MARGIN } from '../protocol/constants.ts';
import { ANY_KIND, KIND_NAME } from '../records/proposals.ts';
import { logit, sigmoid } from './calibration.ts';
import { STEPS_PER_LOGIT, VERDICT, type Verdict } from './opinion.ts';

/** Limits for p, the probability that a record should be rejected. Between the two, the validator abstains. */
export interface Thresholds {
  /** A lower p approves. 0 … `rejectAbove`. */
  readonly approveBelow: number;
  /** A higher p rejects. `approveBelow` … 1. */
  readonly rejectAbove: number;
}

/** Thresholds by the kind of the records. `*` stands for all kinds that are not named. */
export type ThresholdsByKind = Readonly<Record<string, Thresholds>>;

/** Smallest distance between the thresholds, in logits, that sets the slope of {@link scaledToVote}. */
const MIN_LOGIT_DISTANCE = 0.25;

/** The threshold that gives the verdicts of {@link verdictBy} on the results of {@link scaledToVote}. */
export const SCALED_THRESHOLD = sigmoid((POOLED_MARGIN - 0.5) / STEPS_PER_LOGIT);

/** The highest result of {@link scaledToVote} that does not reject. */
export const HIGHEST_ABSTENTION = sigmoid((POOLED_MARGIN - 1) / STEPS_PER_LOGIT);

/** NaN abstains. */
export function verdictBy(p: number, { approveBelow, rejectAbove }: Thresholds): Verdict {
  if (p > rejectAbove) return VERDICT.REJECT;
  return p < approveBelow ? VERDICT.APPROVE : VERDICT.ABSTAIN;
}

/**
 * Moves p to the scale on which pooled scores are counted, and on which modules have their weight. The log-odds are mapped linearly, so
 * that the two thresholds land on the margins of the pooled score. NaN stays NaN.
 */
export function scaledToVote(p: number, thresholds: Thresholds): number {
  const [low, high] = [logit(thresholds.approveBelow), logit(thresholds.rejectAbove)];
  const steps = (POOLED_MARGIN * (2 * logit(p) - low - high)) / Math.max(high - low, MIN_LOGIT_DISTANCE);
  // A vote carries whole steps. Rounding must not move it across a margin.
  const [least, most] = STEPS_OF[verdictBy(p, thresholds)];
  return sigmoid(Math.max(least, Math.min(most, steps)) / STEPS_PER_LOGIT);
}

const STEPS_OF = {
  [VERDICT.APPROVE]: [Number.NEGATIVE_INFINITY, -POOLED_MARGIN],
  [VERDICT.ABSTAIN]: [1 - POOLED_MARGIN, POOLED_MARGIN - 1],
  [VERDICT.REJECT]: [POOLED_MARGIN, Number.POSITIVE_INFINITY],
} as const;

/** Stands in for a model without thresholds among models that have some. */
export const SYMMETRIC: Thresholds = { approveBelow: 0.3, rejectAbove: 0.7 };

/**
 * Fitted thresholds come wholly or partly from a calibration, so they may only tighten the operator's choice. This map has the thresholds
 * that would count without the calibration. It is no field, because files and hashes contain thresholds.
 */
const unfitted = new WeakMap<Thresholds, Thresholds | undefined>();

export function asFitted(thresholds: Thresholds, chosen?: Thresholds): Thresholds {
  unfitted.set(thresholds, chosen);
  return thresholds;
}

export const isFitted = (thresholds: Thresholds | undefined): thresholds is Thresholds =>
  thresholds !== undefined && unfitted.has(thresholds);

export const withoutFitted = (thresholds: Thresholds | undefined): Thresholds | undefined =>
  isFitted(thresholds) ? unfitted.get(thresholds) : thresholds;

/** The thresholds that count under this `confidenceThreshold`. Only fitted ones can differ from the given ones. */
export function thresholdsInForce(stated: Thresholds | undefined, confidence: number): Thresholds | undefined {
  if (!isFitted(stated) || confidence === SYMMETRIC.rejectAbove) return stated;
  const chosen = withoutFitted(stated) ?? {
    approveBelow: Number((1 - confidence).toPrecision(12)),
    rejectAbove: confidence,
  };
  return {
    approveBelow: Math.min(stated.approveBelow, chosen.approveBelow),
    rejectAbove: Math.min(stated.rejectAbove, chosen.rejectAbove),
  };
}

/** The setting `confidenceThreshold`. The default yields to all thresholds, but a written value `tightens` them. */
export interface Confidence {
  readonly confidenceThreshold: number;
  readonly tightens?: boolean | undefined;
}

/** Returns the same object if no threshold is looser than the written `confidenceThreshold`. */
export function tightened(given: Thresholds, { confidenceThreshold, tightens }: Confidence): Thresholds {
  if (!tightens) return given;
  const approveBelow = Math.min(given.approveBelow, Number((1 - confidenceThreshold).toPrecision(12)));
  const rejectAbove = Math.min(given.rejectAbove, confidenceThreshold);
  return approveBelow < given.approveBelow || rejectAbove < given.rejectAbove ? { approveBelow, rejectAbove } : given;
}

/** The thresholds of models whose log-odds are averaged: the mean of their log-odds. Undefined if no model has any. */
export function meanThresholds(all: readonly (Thresholds | undefined)[]): Thresholds | undefined {
  if (all.length === 1 || all.every((thresholds) => thresholds === undefined)) return all[0];
  const mean = (name: keyof Thresholds): number =>
    sigmoid(all.reduce((sum, thresholds) => sum + logit((thresholds ?? SYMMETRIC)[name]), 0) / all.length);
  const means = { approveBelow: mean('approveBelow'), rejectAbove: mean('rejectAbove') };
  return all.some(isFitted) ? asFitted(means, meanThresholds(all.map(withoutFitted))) : means;
}

/** Checks one pair of thresholds. `name`: its place, for the message. Throws `THRESHOLDS_INVALID`. */
export function parseThresholds(value: unknown, name: string): Thresholds {
  const { approveBelow, rejectAbove, ...others } = (value ?? {}) as Readonly<Record<string, unknown>>;
  const areNumbers = typeof approveBelow === 'number' && typeof rejectAbove === 'number';
  const isOrdered = areNumbers && approveBelow >= 0 && approveBelow <= rejectAbove && rejectAbove <= 1;
  if (isOrdered && Object.keys(others).length === 0) return { approveBelow, rejectAbove };
  const message = `${name} must have just two numbers, with 0 ≤ approveBelow ≤ rejectAbove ≤ 1. pq rehearse finds them.`;
  throw new PqError('THRESHOLDS_INVALID', message, { name });
}

/** Checks the setting `thresholds`. Throws `THRESHOLDS_INVALID`. */
export function parseThresholdsByKind(value: unknown): ThresholdsByKind {
  const entries = typeof value === 'object' && value !== null && !Array.isArray(value) ? Object.entries(value) : null;
  if (entries === null || entries.some(([kind]) => kind !== ANY_KIND && !KIND_NAME.test(kind))) {
    const message = 'thresholds must name kinds of records, as in {"loan": {"approveBelow": 0.1, "rejectAbove": 0.4}}.';
    throw new PqError('THRESHOLDS_INVALID', message, { name: 'thresholds' });
  }
  return Object.fromEntries(entries.map(([kind, pair]) => [kind, parseThresholds(pair, `thresholds.${kind}`)]));
}

/** Stands for `"thresholds": "unchosen"`, which the card of a retrained model has. It abstains on every score, and a validator refuses it. */
export const UNCHOSEN: Thresholds = Object.freeze({ approveBelow: 0, rejectAbove: 1 });

/** The thresholds in a model's file. Older files may use the field `thresholds` for other facts, which are ignored. */
export function thresholdsOfFile({ thresholds }: Readonly<Record<string, unknown>>): Thresholds | undefined {
  if (thresholds === 'unchosen') return UNCHOSEN;
  const isObject = typeof thresholds === 'object' && thresholds !== null;
  const isMeant = isObject && Object.keys(thresholds).some((name) => /^(approve_?below|reject_?above)$/i.test(name));
  return isMeant ? parseThresholds(thresholds, '"thresholds" of the model') : undefined;
}
