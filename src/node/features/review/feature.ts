import { fromHex } from '../../../bytes.ts';
import { REVIEW_CLIENT } from '../../../qzmq/shares.ts';
import type { Screening } from '../../admission/screening.ts';
import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import type { Owners } from '../owners/owners.ts';
import type { Policies } from '../policies/policies.ts';
import { isKeptForPerson } from '../policies/vote-reasons.ts';
import type { AsJudged } from '../windows/windows.ts';
import type { Case } from './case-book.ts';
import { CaseVetoes } from './case-vetoes.ts';
import { Reviews } from './reviews.ts';
import { type ReviewVoter, ReviewVotes } from './votes.ts';

interface OtherFeatures {
  readonly owners: Owners;
  readonly policies: Policies | undefined;
  readonly screening: Screening;
  readonly asJudged: AsJudged;
}

export function createReviews(core: FeatureHost, { owners, policies, screening, asJudged }: OtherFeatures): Reviews {
  const { kernels, store, agent, clock, log, handOver, review = {} } = core.parts;
  const { reader: archive, keys } = core.archivist;
  const vetoes = new CaseVetoes(archive, screening, () => agent.readers.policy.rulebook);
  return new Reviews({
    kernels,
    store,
    agent,
    clock,
    log,
    archive,
    keys,
    handOver,
    asJudged,
    time: clock,
    options: review,
    committeeOf: (epoch) => core.committeeOf(epoch),
    vetoes,
    isForPerson:
      policies &&
      (({ id, kind, cursor: { commit }, openedMs }, isSlow) =>
        isKeptForPerson(policies, { id: fromHex(id), kind, commit, timeMs: openedMs }, isSlow)),
    rules: core.application.rules ?? {},
    channel: core.sessions.channel,
    consensus: core.consensus,
    submit: (proposals) => core.submit(proposals, REVIEW_CLIENT),
    onCase(changed, review) {
      core.hub.emit({ type: 'review', atMs: clock.systemMs(), id: changed.id, kind: changed.kind, ...review });
      const { committee, self } = core.consensus;
      if (policies !== undefined && review.answer === 'APPROVE')
        warnIfOutvoted(changed, changed.proposer === committee.validators[self ?? -1]?.name, vetoes, policies);
    },
    onFollowed: (record, by) => owners.pass(record, by),
    onAlarm: (alarm) => core.alarm(alarm),
  });
}

/** For a case that a ruling has approved. A veto may have begun to fire while it was open. People may overrule their member's other rules. */
function warnIfOutvoted(ruled: Case, isOwn: boolean, vetoes: CaseVetoes, policies: Policies): void {
  const veto = vetoes.on(ruled, true);
  if (veto?.code === 'RECORD_VETOED') policies.outvoted.warn(ruled.id, { verdict: 'veto', cause: veto.message });
  else if (isOwn && ruled.finding?.answer !== 'approve')
    policies.warnIfRejected(fromHex(ruled.id), ruled.cursor.commit);
}

/** Votes on the records that only validators make: published labels and rulings. */
export function createReviewVoter(core: FeatureHost, reviews: Reviews, labels: ReviewVoter): ReviewVoter {
  const { kernels, reviewVoter } = core.parts;
  const { reader: archive, keys } = core.archivist;
  const rulings = new ReviewVotes({ kernels, archive, keys, rules: core.application.rules ?? {} }, reviews);
  const voter: ReviewVoter = {
    problemOf: (proposal) => labels.problemOf(proposal) ?? rulings.problemOf(proposal),
    ruleOn: (proposal) => labels.ruleOn(proposal) ?? rulings.ruleOn(proposal),
  };
  return reviewVoter?.(voter) ?? voter;
}

export function reviewsFeature(reviews: Reviews): Feature {
  return {
    recovered(from) {
      if (from === 'store') reviews.start();
    },
    onEvent(event) {
      if (event.type === 'executed') reviews.executed(event);
      if (event.type === 'epoch') reviews.epochBegan();
    },
    stop: () => reviews.stop(),
  };
}
