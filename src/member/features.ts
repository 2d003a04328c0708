/**
 * This folder holds the features: the work that a member does beside the consensus. It may import `src/node` and the folders above that.
 * A feature's `feature.ts` connects it with the core, and its `home-part.ts` declares its stored data. Features may import each other.
 * `pq backup` loads this list too, so a feature imports the readers of models only when it needs them.
 */
import { statusOfTerms } from '../app/terms.ts';
import { toHex } from '../common/bytes.ts';
import { Screening } from '../node/admission/screening.ts';
import type { Feature, FeatureHooks } from '../node/feature.ts';
import { Agreement } from './agreement/agreement.ts';
import { Changes } from './changes/changes.ts';
import { CHANGES_PART } from './changes/home-part.ts';
import { costsFeature } from './costs/feature.ts';
import { createForests, forestsFeature } from './forests/feature.ts';
import type { Forests } from './forests/forests.ts';
import { FORESTS_PART } from './forests/home-part.ts';
import type { FeatureHost } from './host.ts';
import { createPublisher, labelsFeature } from './labels/feature.ts';
import { LABELS_PART } from './labels/home-part.ts';
import { createLearning, learningFeature } from './learning/feature.ts';
import { LEARNING_PART, PRIVACY_PART } from './learning/home-part.ts';
import type { NodeLearning } from './learning/node-learning.ts';
import { MaskGuard } from './masks/feature.ts';
import { createOwners, ownersFeature } from './owners/feature.ts';
import { OWNERS_PART } from './owners/home-part.ts';
import type { Owners } from './owners/owners.ts';
import { createPolicies, policiesFeature } from './policies/feature.ts';
import { POLICIES_PART } from './policies/home-part.ts';
import type { Policies } from './policies/policies.ts';
import { type IsWithheld, withholdingBy } from './policies/withheld-records.ts';
import { createReviews, createReviewVoter, reviewsFeature } from './review/feature.ts';
import { REVIEW_PART } from './review/home-part.ts';
import type { Reviews } from './review/reviews.ts';
import type { HomePart } from './stored/part.ts';
import { asJudgedBy, createWindows, windowsFeature } from './windows/feature.ts';
import { WINDOWS_PART } from './windows/home-part.ts';
import type { AsJudged, Windows } from './windows/windows.ts';

/** The objects that other features or the API call. */
interface Shared {
  readonly owners: Owners;
  readonly policies: Policies | undefined;
  readonly windows: Windows;
  readonly learning: NodeLearning;
  readonly forests: Forests | undefined;
  readonly reviews: Reviews;
  readonly asJudged: AsJudged;
  readonly isWithheld: IsWithheld;
  readonly masks: MaskGuard;
  readonly screening: Screening;
  readonly agreement: Agreement;
  readonly changes: Changes;
}

export type Features = Shared & FeatureHooks;

interface ListedFeature {
  /** Its stored data. */
  readonly parts: readonly HomePart[];
  /** Undefined if this node runs without it. */
  connect(core: FeatureHost, shared: Shared): Feature | undefined;
}

/** The one list of features, in the order in which the core calls them. */
const FEATURES: readonly ListedFeature[] = [
  { parts: [OWNERS_PART], connect: (_, { owners }) => ownersFeature(owners) },
  { parts: [LEARNING_PART, PRIVACY_PART], connect: (core, { learning }) => learningFeature(core, learning) },
  { parts: [LABELS_PART], connect: ({ parts }, { learning }) => labelsFeature(learning.labeller, parts.clock) },
  {
    parts: [POLICIES_PART],
    connect: ({ parts }, { policies, screening }) =>
      policies && policiesFeature(policies, screening, () => parts.store.lastCommitIndex),
  },
  { parts: [WINDOWS_PART], connect: (core, { windows }) => windowsFeature(core, windows) },
  { parts: [FORESTS_PART], connect: (core, { forests }) => forests && forestsFeature(core, forests) },
  { parts: [REVIEW_PART], connect: (_, { reviews }) => reviewsFeature(reviews) },
  { parts: [], connect: (_, { masks }) => masks },
  { parts: [], connect: costsFeature },
  { parts: [], connect: (_, { agreement }) => agreement },
  { parts: [CHANGES_PART], connect: (_, { changes }) => changes },
];

export const FEATURE_PARTS: readonly HomePart[] = FEATURES.flatMap(({ parts }) => parts);

export function createFeatures(core: FeatureHost): Features {
  const policies = createPolicies(core, {
    isOfClient: ({ cursor, decided }): boolean => owners.at(cursor, decided.id).length > 0,
    contestOn: (decision): string | undefined => windows.rivals.contestOn(decision),
    wasRejectedHere: (decision): boolean => reviews.wasRejectedBefore(decision),
  });
  const masks: MaskGuard = new MaskGuard(core, () => reviews.rulings);
  const windows = createWindows(core, masks);
  const asJudged = asJudgedBy(core, windows, policies);
  const isWithheld: IsWithheld = withholdingBy(core, policies, (decision) => {
    const { isClaim, first } = reviews.standings.of(decision);
    return isClaim ? first! : decision;
  });
  const owners = createOwners(core);
  const publisher = createPublisher(core);
  const forests = createForests(core, () => learning.learner.hasDroppedPrivacy());
  const learning: NodeLearning = createLearning(core, { forests, publisher, policies, windows, asJudged, isWithheld });
  const screening = new Screening({
    maskRefusalOf: (mask) => masks.refusalOf(mask),
    onVetoed: (vetoed) => policies?.noteVeto(vetoed),
    onCompeting: (...refusal) => policies?.noteCompeting(...refusal),
    plainKinds: core.parts.plainKinds,
    clock: core.parts.clock,
    readers: () => core.parts.agent.readers,
    reading: core.reading,
    windows,
    windowsAtVote: (decision, set) => policies?.windowsAtVote(decision, set),
    isPending: (id) => core.isPending(id),
    windowMs: () => core.consensus.committee.parameters.openMs,
  });
  const reviews = createReviews(core, { owners, policies, screening, windows, asJudged, isWithheld });
  const voter = createReviewVoter(core, reviews, publisher);
  const { consensus, application } = core;
  const { clock, agent, store, kernels } = core.parts;
  const agreement = new Agreement({ clock, consensus, policyId: () => toHex(agent.modelId()) });
  const changes = new Changes({ store, consensus, terms: () => statusOfTerms(kernels, application.terms()) });
  const shared = {
    owners,
    policies,
    windows,
    learning,
    forests,
    reviews,
    asJudged,
    isWithheld,
    masks,
    screening,
    agreement,
    changes,
  };
  return {
    ...shared,
    all: FEATURES.flatMap(({ connect }) => connect(core, shared) ?? []),
    problemOf: (payload, position) => voter.problemOf(payload, position),
    ruleOn(payload, position) {
      const ruled = voter.ruleOn(payload, position);
      if (ruled !== undefined) agreement.noteRuled(payload.idOf(position));
      return ruled ?? learning.ruleOn(payload, position);
    },
  };
}
