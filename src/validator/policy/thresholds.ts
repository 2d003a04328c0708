/** Thresholds belong to the model that they were chosen for. */
import { isDeepStrictEqual } from 'node:util';
import { modelsFor, type Policy } from '../../agent/policy.ts';
import type { Thresholds } from '../../agent/thresholds.ts';
import { PqError, type Refuse, throwAtOnce } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { withPeriods } from '../../member/policies/periods.ts';
import { entryFor } from '../../records/proposals.ts';

const OF_ONE =
  "Remove that setting. Only if it was chosen for this very model, remove the thresholds of the model's card instead.";
const OF_SEVERAL =
  "If that setting was chosen for this kind's models together, remove the thresholds of the model's card. Otherwise remove the setting.";

const pairText = ({ approveBelow, rejectAbove }: Thresholds): string => `${approveBelow} to ${rejectAbove}`;

/** The kinds whose models the setting `thresholds` counts for, each with its pair. */
function configuredIn({ models, thresholds }: Policy): (readonly [string, Thresholds])[] {
  const kinds = new Set([...models.map(({ kind }) => kind), ...Object.keys(thresholds)]);
  return [...kinds].flatMap((kind) => {
    const pair = entryFor(thresholds, kind);
    return pair === undefined ? [] : [[kind, pair] as const];
  });
}

/** One message for each model that has one pair in its file, and another in the settings. */
export function doubleThresholdsIn(policy: Policy): string[] {
  return configuredIn(policy).flatMap(([kind, pair]) =>
    modelsFor(policy, kind).flatMap(({ name, thresholds: own }, _, { length }) =>
      own === undefined || pairText(own) === pairText(pair)
        ? []
        : `The model ${name} has the thresholds ${pairText(own)}, and the setting thresholds has ${pairText(pair)} for ${kind}. ${length > 1 ? OF_SEVERAL : OF_ONE}`,
    ),
  );
}

/** Throws `THRESHOLDS_STALE` if a kind has other models and the same thresholds, unless the home has judged by that pairing before. */
export function requireFreshThresholds(
  home: string,
  before: Policy,
  after: Policy,
  advice = '',
  refuse: Refuse = throwAtOnce,
): void {
  const hashesOf = (policy: Policy, kind: string): string[] =>
    modelsFor(policy, kind)
      .map(({ sha256 }) => sha256)
      .sort();
  for (const [kind, pair] of configuredIn(after)) {
    const hasPair = ({ thresholds }: Policy): boolean =>
      isDeepStrictEqual({ ...entryFor(thresholds, kind) }, { ...pair });
    const hasModels = (policy: Policy): boolean => isDeepStrictEqual(hashesOf(policy, kind), hashesOf(after, kind));
    if (!hasPair(before) || hasModels(before) || modelsFor(before, kind).length === 0) continue;
    if (modelsFor(after, kind).every(({ thresholds }) => thresholds !== undefined)) continue;
    const earlier = withPeriods(homePaths(home).policies, (periods) => periods.all('')) ?? [];
    if (earlier.some(({ policy }) => hasPair(policy) && hasModels(policy))) continue;
    const message = `The models of ${kind} have changed, but the setting thresholds still has ${pairText(pair)}, which were chosen for the former ones. Choose new ones with pq rehearse, and put them where it says.${advice}`;
    refuse(new PqError('THRESHOLDS_STALE', message, { kind }));
  }
}
