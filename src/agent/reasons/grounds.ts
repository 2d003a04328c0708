/**
 * Reasons: why an agent voted as it did on a record. This folder holds the facts of a vote, the contributions of a record's fields, and the
 * reference that they are measured against. Nothing here runs while a vote waits, except {@link Basis.detailsAt}.
 */

import type { Cause } from '../../common/cause.ts';
import { entryFor, type ProposalData } from '../../records/proposals.ts';
import type { RuleOutcome } from '../../records/rules/rulebook.ts';
import { conditionText } from '../../records/windows/declared-limits.ts';
import type { WindowValue } from '../../records/windows/window-values.ts';
import type { Voice } from '../assessment.ts';
import type { ForestFacts, PolicyForests } from '../forest-panel.ts';
import type { Model } from '../model.ts';
import { modelKeyOf } from '../model-source.ts';
import { isAsked, type NamedVerdict, objectorsIn, type PolicyModule, shownVerdict } from '../modules.ts';
import { VERDICT } from '../opinion.ts';
import { strayTestOf } from '../own-kinds.ts';
import { modelsFor, type Policy, type PolicyModel } from '../policy.ts';
import { type Thresholds, thresholdsInForce, tightened } from '../thresholds.ts';
import type { Answers } from '../vote/answers.ts';
import { type Ballots, ballotsOf } from '../vote/ballot.ts';
import { causeAt } from '../vote/causes.ts';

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
  readonly ballots: Ballots;
  readonly #answers: Answers;
  readonly #items: readonly ProposalData[];
  readonly #modelsByKind = new Map<string, readonly PolicyModel[]>();

  constructor(policy: Policy, items: readonly ProposalData[], answers: Answers) {
    this.policy = policy;
    this.#answers = answers;
    this.#items = items;
    this.ballots = ballotsOf(answers, policy, (i) => entryFor(policy.thresholds, items[i]!.kind));
  }

  /** The models that were asked about any of the proposals. */
  get models(): ReadonlySet<Model> {
    return new Set([...new Set(this.#answers.voices)].flatMap((voices) => voices.map(({ model }) => model)));
  }

  /** The score of the models alone; NaN if there is none. */
  pAt(place: number): number {
    return this.ballots.by[place]?.score ?? this.#answers.scores[place]!;
  }

  /** Undefined for an approval. `competing`: the limits that object only because of other records in flight. */
  causeAt(place: number, competing?: readonly string[]): Cause | undefined {
    const verdict = this.ballots.verdicts[place]!;
    if (verdict === VERDICT.APPROVE) return undefined;
    const { policy } = this;
    const { kind } = this.#items[place]!;
    const cause = causeAt(this.#answers, place, verdict, {
      policy,
      kind,
      configured: entryFor(policy.thresholds, kind),
    });
    const isRejection = cause.code === 'VETO' || cause.code === 'RULE_REJECTS';
    return isRejection && competing?.includes(cause.rule!) ? { code: 'COMPETING', rule: cause.rule! } : cause;
  }

  /** Undefined unless a rule fired or failed. */
  rulesAt(place: number): RuleOutcome | undefined {
    return this.#answers.sums[place]!.rules;
  }

  objectorsAt(place: number): string[] {
    return objectorsIn(this.#answers.sums[place]!, this.policy.rules);
  }

  /** Names of the checks that failed; undefined if nothing did. */
  failedChecksAt(place: number): string[] | undefined {
    return this.#answers.sums[place]!.failed?.flatMap(({ name, isCheck }) => (isCheck ? name : []));
  }

  /** Undefined if the policy and {@link pAt} say all. */
  detailsAt(place: number, kind: string, hasFailed = this.ballots.failed?.[place] === 1): Details | undefined {
    const answers = this.#answers;
    const voices = answers.voices[place]!;
    const { fired, rules, failed } = answers.sums[place]!;
    const by = this.ballots.by[place];
    const own = this.#modelsFor(kind);
    const stated = by === undefined ? answers.thresholds[place] : by.thresholds;
    const thresholds = thresholdsInForce(stated, this.policy.confidenceThreshold);
    const isAlone = voices.length < 2 && own.length < 2 && (voices[0] && modelKeyOf(voices[0].model)) === own[0]?.key;
    const isPlain = isAlone && thresholds === stated;
    const forests = answers.forests[place]?.facts;
    const lacking = answers.guards[place]?.lacking;
    const isDoubted = answers.doubted[place];
    if (isPlain && !fired?.length && !lacking?.length && rules === undefined && !hasFailed && !isDoubted)
      return forests && { forests };
    const scores = scoresOf(this.policy, voices, answers.voicedAt[place]!);
    const [problem, ...otherProblems] = failed?.map((each) => each.problem) ?? [];
    const isByAll = by === undefined || by.singles.length === scores.filter(({ p }) => p !== null && p >= 0).length;
    return {
      ...(!isPlain && { scores, thresholds }),
      ...(!isPlain && !isByAll && { deciding: by.singles.map(({ model }) => modelKeyOf(model)) }),
      ...(lacking?.length && { lacking }),
      ...(isDoubted && { doubted: true }),
      ...(fired?.length && { modules: fired }),
      ...(rules && { rules }),
      ...(forests && { forests }),
      ...(hasFailed && {
        failed: true,
        ...(problem && { problem }),
        ...(otherProblems.length > 0 && { otherProblems }),
      }),
    };
  }

  #modelsFor(kind: string): readonly PolicyModel[] {
    if (!this.#modelsByKind.has(kind)) this.#modelsByKind.set(kind, modelsFor(this.policy, kind));
    return this.#modelsByKind.get(kind)!;
  }
}

/** `at`: the place of a record in the `p` of these voices. */
function scoresOf(policy: Policy, voices: readonly Voice[], at: number): NonNullable<Details['scores']> {
  return voices.map(({ model, p, weight }) => {
    const key = modelKeyOf(model);
    const isOwn = policy.models.some((each) => each.key === key);
    return { key, p: numberOr(p[at]!), weight, ...(!isOwn && { name: model.name, sha256: model.sha256 }) };
  });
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
    .map((fired): NamedVerdict => {
      const { name, verdict, reason } = fired;
      return {
        name,
        verdict: verdict === 'review' ? 'abstain' : verdict === 'veto' ? 'reject' : verdict,
        weight: 0,
        rule: conditionText(fired),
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
