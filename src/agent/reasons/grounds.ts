/**
 * Reasons: why an agent voted as it did on a record. This folder holds the facts of a vote, the contributions of a record's fields, and the
 * reference that they are measured against. Nothing here runs while a vote waits, except {@link Basis.detailsAt}.
 */

import { entryFor, type ProposalData } from '../../records/proposals.ts';
import type { RuleOutcome } from '../../records/rules/rulebook.ts';
import type { WindowValue } from '../../records/windows/window-values.ts';
import type { ForestFacts, PolicyForests } from '../forest-panel.ts';
import type { Model } from '../model.ts';
import { modelKeyOf } from '../model-source.ts';
import { isAsked, type NamedVerdict, type PolicyModule, shownVerdict } from '../modules.ts';
import { strayTestOf } from '../own-kinds.ts';
import { modelsFor, type Policy } from '../policy.ts';
import { type Thresholds, thresholdsInForce, tightened } from '../thresholds.ts';
import type { Answer } from '../vote/answers.ts';
import { type Ballot, ballotOf } from '../vote/ballot.ts';

/** One model's part in a vote. */
export interface Score {
  /** See `modelKeyOf`. */
  readonly key: string;
  /** Null if it gave no number. */
  readonly p: number | null;
  /** Its share of the pooled opinion; 0 if it was not asked, because it had drifted. */
  readonly weight: number;
  readonly name: string;
  readonly sha256: string;
}

/** The facts of a vote that do not follow from its policy. A node stores them as JSON. */
export interface Details {
  /** Absent if the policy's only model for the kind has voted alone. Only models outside the policy have `name` and `sha256`. */
  readonly scores?: readonly (Pick<Score, 'key' | 'p' | 'weight'> & Partial<Score>)[];
  /** Those in the files of several models, or those of a calibration together with the setting. */
  readonly thresholds?: Thresholds | undefined;
  /** The keys of the models whose score has counted, if other models have a score too. */
  readonly deciding?: readonly string[];
  /** The names of the models that an approval needs, and that have not judged the whole record. */
  readonly lacking?: readonly string[] | undefined;
  /** The private copy of a shared model has withheld the approval. */
  readonly doubted?: true;
  /** The answers of modules that are functions, unless they abstained. */
  readonly modules?: readonly NamedVerdict[];
  /** Absent unless a rule fired or failed. */
  readonly rules?: RuleOutcome;
  /** A model or module was late or failed. */
  readonly failed?: true;
  /** A sentence about a module or check that failed. */
  readonly problem?: string;
  /** The same about further ones. Releases up to 0.9.0 did not note them. */
  readonly otherProblems?: readonly string[];
  /** The values of the policy's windows for the kind, in their order. */
  readonly windows?: readonly WindowValue[];
  readonly forests?: ForestFacts;
}

/** True if slow models must not settle the record: it breaks its schema, a rule asks for a person, or a part that might have stopped it has not judged it. */
export function needsPerson({ rules, problem, lacking }: Details = {}): boolean {
  return rules?.verdict === 'review' || (rules?.failed ?? rules?.breach ?? problem ?? lacking) !== undefined;
}

/** The facts of one vote on one record. */
export interface Grounds extends Pick<Details, 'deciding' | 'lacking' | 'doubted'> {
  readonly verdict: 'approve' | 'reject' | 'abstain';
  /** P(should be rejected) of the models that have decided; null if none gave a number. */
  readonly p: number | null;
  readonly thresholds: Thresholds;
  readonly scores: readonly Score[];
  readonly modules: readonly NamedVerdict[];
  readonly failed: boolean;
  readonly problem?: string | undefined;
  readonly rules?: RuleOutcome | undefined;
  readonly forests?: (PolicyForests & ForestFacts) | undefined;
}

/** The policy, the answers and the ballots behind an opinion on a list of proposals. */
export class Basis {
  readonly policy: Policy;
  readonly ballots: readonly Ballot[];
  readonly #answers: readonly Answer[];

  constructor(policy: Policy, items: readonly ProposalData[], answers: readonly Answer[]) {
    this.policy = policy;
    this.#answers = answers;
    this.ballots = answers.map((answer, i) => ballotOf(answer, policy, entryFor(policy.thresholds, items[i]!.kind)));
  }

  /** The models that were asked about any of the proposals. */
  get models(): ReadonlySet<Model> {
    const all = new Set<Model>();
    for (const { models } of this.#answers) for (const { model } of models.voices) all.add(model);
    return all;
  }

  /** The score of the models alone; NaN if there is none. */
  pAt(place: number): number {
    return this.ballots[place]!.by?.score ?? this.#answers[place]!.models.score;
  }

  /** Undefined unless a rule fired or failed. */
  rulesAt(place: number): RuleOutcome | undefined {
    return this.#answers[place]!.sum.rules;
  }

  /** Names of the checks that failed. */
  failedChecksAt(place: number): string[] {
    return this.#answers[place]!.sum.failed?.flatMap(({ name, isCheck }) => (isCheck ? name : [])) ?? [];
  }

  /** Undefined if the policy and {@link pAt} say all. */
  detailsAt(place: number, kind: string): Details | undefined {
    return detailsOf(this.policy, kind, this.#answers[place]!, this.ballots[place]!);
  }
}

export function detailsOf(
  policy: Policy,
  kind: string,
  { models, sum, forest }: Answer,
  { by, hasFailed }: Ballot,
): Details | undefined {
  const { voices, guards, isDoubted } = models;
  const { fired = [], rules, failed } = sum;
  const own = modelsFor(policy, kind);
  const stated = (by ?? models).thresholds;
  const thresholds = thresholdsInForce(stated, policy.confidenceThreshold);
  const isAlone = voices.length < 2 && own.length < 2 && (voices[0] && modelKeyOf(voices[0].model)) === own[0]?.key;
  const isPlain = isAlone && thresholds === stated;
  const forests = forest?.facts;
  const lacking = guards?.lacking ?? [];
  if (isPlain && fired.length + lacking.length === 0 && rules === undefined && !hasFailed && !isDoubted)
    return forests && { forests };
  const scoreOf = ({
    model,
    p,
    weight,
  }: Answer['models']['voices'][number]): NonNullable<Details['scores']>[number] => {
    const key = modelKeyOf(model);
    const isOwn = policy.models.some((each) => each.key === key);
    return { key, p: numberOr(p), weight, ...(!isOwn && { name: model.name, sha256: model.sha256 }) };
  };
  const [problem, ...otherProblems] = failed?.map((each) => each.problem) ?? [];
  const isByAll = by === undefined || by.singles.length === voices.filter(({ p }) => p >= 0).length;
  return {
    ...(!isPlain && { scores: voices.map(scoreOf), thresholds }),
    ...(!isPlain && !isByAll && { deciding: by.singles.map(({ model }) => modelKeyOf(model)) }),
    ...(lacking.length > 0 && { lacking }),
    ...(isDoubted && { doubted: true }),
    ...(fired.length > 0 && { modules: fired }),
    ...(rules && { rules }),
    ...(forests && { forests }),
    ...(hasFailed && { failed: true, ...(problem && { problem }), ...(otherProblems.length > 0 && { otherProblems }) }),
  };
}

/** `p`: see {@link Basis.pAt}. */
export function groundsOf(
  policy: Policy,
  kind: string,
  {
    verdict,
    p,
    details = {},
  }: Pick<Grounds, 'verdict'> & { readonly p: number; readonly details?: Details | undefined },
): Grounds {
  const own = modelsFor(policy, kind);
  const given = details.scores ?? own.map(({ key }) => ({ key, p: numberOr(p), weight: 1 }));
  const scores = [
    ...own.map(({ key, name, sha256 }) => ({
      ...{ key, name, sha256, p: null, weight: 0 },
      ...given.find((score) => score.key === key),
    })),
    ...given
      .filter(({ key }) => !own.some((model) => model.key === key))
      .map((each) => ({ name: '', sha256: '', ...each })),
  ];
  const isIgnored = ({ kinds, verdict }: PolicyModule): boolean =>
    kinds === null && verdict?.verdict === 'approve' && strayTestOf(policy)(kind);
  const fixed = policy.modules.flatMap((module) =>
    module.verdict && module.verdict.verdict !== 'abstain' && isAsked(module, kind) && !isIgnored(module)
      ? [shownVerdict(module.name, module.verdict)]
      : [],
  );
  const { confidenceThreshold } = policy;
  const stated = details.scores === undefined ? own[0]?.thresholds : details.thresholds;
  const chosen = entryFor(policy.thresholds, kind) ??
    stated ?? { approveBelow: Number((1 - confidenceThreshold).toPrecision(12)), rejectAbove: confidenceThreshold };
  const { rules } = details;
  const fired = (policy.rules ?? [])
    .filter(({ name }) => rules?.fired.includes(name))
    .map(({ name, when, verdict, reason }): NamedVerdict => {
      return {
        name,
        verdict: verdict === 'review' ? 'abstain' : verdict === 'veto' ? 'reject' : verdict,
        weight: 0,
        rule: when,
        ...(reason && { reason }),
      };
    });
  if (rules?.breach !== undefined)
    fired.push({
      name: 'schema',
      // In the stored votes of release 0.3.0, the breach itself rejects.
      verdict: rules.verdict === 'reject' && rules.fired.length === 0 && !rules.checks ? 'reject' : 'abstain',
      weight: 0,
      rule: 'the record does not fit',
      reason: `${rules.breach}.`,
    });
  const panel = policy.forests?.find((each) => each.kind === kind);
  const modules = [...fired, ...fixed, ...(details.modules ?? [])];
  return {
    verdict,
    p: numberOr(p),
    thresholds: tightened(chosen, policy),
    scores,
    modules,
    failed: details.failed === true,
    problem: details.problem,
    ...(details.deciding && { deciding: details.deciding }),
    ...(details.lacking && { lacking: details.lacking }),
    ...(details.doubted && { doubted: true }),
    ...(panel && details.forests && { forests: { ...panel, ...details.forests } }),
    ...(rules && { rules }),
  };
}

function numberOr(p: number): number | null {
  return Number.isNaN(p) ? null : p;
}
