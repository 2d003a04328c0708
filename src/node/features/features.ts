/**
 * Each folder here is a feature: something that a member does beside the consensus. Its `feature.ts` connects it with the core, and its
 * `home-part.ts` declares its stored data. Features may import the core and each other, but the core imports no feature.
 */
import { Screening } from '../admission/screening.ts';
import type { FeatureHost } from '../core.ts';
import type { FeatureHooks } from '../feature.ts';
import { createForests, forestsFeature } from './forests/feature.ts';
import type { Forests } from './forests/forests.ts';
import { createPublisher, labelsFeature } from './labels/feature.ts';
import { createLearning, learningFeature } from './learning/feature.ts';
import type { NodeLearning } from './learning/node-learning.ts';
import { createOwners, ownersFeature } from './owners/feature.ts';
import type { Owners } from './owners/owners.ts';
import { createPolicies, policiesFeature } from './policies/feature.ts';
import type { Policies } from './policies/policies.ts';
import { createReviews, createReviewVoter, reviewsFeature } from './review/feature.ts';
import type { Reviews } from './review/reviews.ts';
import { asJudgedBy, createWindows, windowsFeature } from './windows/feature.ts';
import type { AsJudged, Windows } from './windows/windows.ts';

export interface Features extends FeatureHooks {
  readonly owners: Owners;
  readonly policies: Policies | undefined;
  readonly windows: Windows;
  readonly learning: NodeLearning;
  readonly forests: Forests | undefined;
  readonly reviews: Reviews;
  readonly asJudged: AsJudged;
}

export function createFeatures(core: FeatureHost): Features {
  const policies = createPolicies(core);
  const windows = createWindows(core);
  const asJudged = asJudgedBy(core, windows, policies);
  const owners = createOwners(core);
  const publisher = createPublisher(core);
  const forests = createForests(core, () => learning.learner.withholds());
  const learning: NodeLearning = createLearning(core, { forests, publisher, windows, asJudged });
  const screening = new Screening({
    clock: core.parts.clock,
    readers: () => core.parts.agent.readers,
    windows,
    asJudged,
    isPending: (id) => core.isPending(id),
    windowMs: () => core.consensus.committee.parameters.openMs,
  });
  const reviews = createReviews(core, { owners, policies, screening, asJudged });
  const voter = createReviewVoter(core, reviews, publisher);
  const all = [
    ownersFeature(owners),
    learningFeature(core, learning),
    labelsFeature(learning.labeller),
    policies && policiesFeature(policies),
    windowsFeature(core, windows),
    forests && forestsFeature(core, forests),
    reviewsFeature(reviews),
  ].filter((feature) => feature !== undefined);
  return {
    all,
    owners,
    policies,
    windows,
    learning,
    forests,
    reviews,
    screening,
    asJudged,
    problemOf: (proposal) => voter.problemOf(proposal),
    ruleOn: (proposal) => voter.ruleOn(proposal) ?? learning.ruleOn(proposal),
  };
}
