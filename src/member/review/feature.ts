import { fromHex, toHex } from '../../common/bytes.ts';
import type { Screening } from '../../node/admission/screening.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import { recordData } from '../../node/drive/described.ts';
import type { Feature } from '../../node/feature.ts';
import { REVIEW_CLIENT } from '../../qzmq/shares.ts';
import type { ReadRecord } from '../../records/reader.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';
import { type WindowValue, withWindows } from '../../records/windows/window-values.ts';
import type { FeatureHost } from '../host.ts';
import type { Owners } from '../owners/owners.ts';
import type { Stop } from '../policies/outvoted-rules.ts';
import type { Policies } from '../policies/policies.ts';
import { isKeptForPerson } from '../policies/vote-reasons.ts';
import type { IsWithheld } from '../policies/withheld-records.ts';
import type { AsJudged, Windows } from '../windows/windows.ts';
import type { Case } from './case-book.ts';
import { CaseVetoes } from './case-vetoes.ts';
import type { Judged } from './causes.ts';
import { Reviews } from './reviews.ts';
import { totalsIn, WITHOUT_TOTALS } from './totals.ts';
import { type ReviewVoter, ReviewVotes } from './votes.ts';

interface OtherFeatures {
  readonly owners: Owners;
  readonly policies: Policies | undefined;
  readonly screening: Screening;
  readonly windows: Pick<Windows, 'setOf' | 'lackingIn' | 'updated'>;
  readonly asJudged: AsJudged;
  readonly isWithheld: IsWithheld;
}

export function createReviews(
  core: FeatureHost,
  { owners, policies, screening, windows, asJudged, isWithheld }: OtherFeatures,
): Reviews {
  const { kernels, store, agent, clock, log, handOver, identity, lastSigned, review = {} } = core.parts;
  const { reader: archive, keys } = core.archivist;
  const vetoes = new CaseVetoes(archive, screening, () => agent.readers.policy.rulebook);
  const valuesNow = (decision: ArchivedDecision, record: ReadRecord, set: WindowSet): readonly WindowValue[] => {
    // This lets the windows read the newest decisions.
    windows.lackingIn(set);
    return windows.updated(decision, record, policies?.windowsAtVote(decision, set) ?? []);
  };
  return new Reviews({
    kernels,
    store,
    agent,
    clock,
    log,
    archive,
    keys,
    handOver,
    ownKey: lastSigned.read() === null || lastSigned.isLogLost ? undefined : toHex(identity.signing.publicKey),
    asJudged,
    asToday(decision, item) {
      const record = agent.readers.one(item);
      const set = windows.setOf(item.kind);
      if (set === undefined || decision === undefined) return record;
      return withWindows(record, set, valuesNow(decision, record, set));
    },
    totalsOn({ kind, cursor }) {
      const set = windows.setOf(kind);
      if (set === undefined) return WITHOUT_TOTALS;
      return totalsIn(set, agent.readers.policy.rulebook, () => {
        const decision = archive.at(cursor);
        const record = decision?.record();
        return record ? valuesNow(decision!, agent.readers.one(recordData(record)), set) : [];
      });
    },
    hasWindows: (kind) => windows.setOf(kind) !== undefined,
    isWithheld,
    loggedVote: (decision) => policies && loggedVoteOn(decision, policies),
    time: clock,
    options: review,
    committeeOf: (epoch) => core.committeeOf(epoch),
    vetoes,
    isForPerson:
      policies &&
      (async ({ id, kind, cursor: { commit }, openedMs }, isSlow) =>
        isWithheld(archive.byId(fromHex(id))) ||
        isKeptForPerson(policies, { id: fromHex(id), kind, commit, timeMs: openedMs }, isSlow)),
    rules: core.application.rules ?? {},
    channel: core.sessions.channel,
    consensus: core.consensus,
    submit: (proposals) => core.submit(proposals, REVIEW_CLIENT),
    onCase(changed, review, by) {
      core.hub.emit({ type: 'review', atMs: clock.systemMs(), id: changed.id, kind: changed.kind, ...review });
      if (policies === undefined || by === undefined || review.answer !== 'APPROVE') return;
      policies.counts.drop(changed.id);
      const { committee, self } = core.consensus;
      const stop = stopOn(changed, changed.proposer === committee.validators[self ?? -1]?.name, vetoes, policies);
      // A record with a key says YES under the id that has taken the key.
      const id = changed.keyHash === undefined ? changed.id : toHex(by.decided.id);
      if (stop !== undefined) policies.outvoted.warn({ id, timeMs: by.entry.timeMs }, stop);
    },
    onFollowed: (record, by) => owners.pass(record, by),
    onAlarm: (alarm) => core.alarm(alarm),
  });
}

function loggedVoteOn({ decided, entry }: ArchivedDecision, { votes, periods, agent }: Policies): Judged | undefined {
  const vote = votes.near(decided.id, entry.commit);
  if (vote === undefined || vote.details?.check !== undefined) return undefined;
  const policy = agent.policy.id.startsWith(vote.policy)
    ? agent.policy
    : periods.find(vote.policy, entry.timeMs)?.policy;
  return policy ? { verdict: vote.verdict, details: vote.details, rules: policy.rules ?? [] } : undefined;
}

/** The rule of this member that stops a case. A veto may have begun to fire while it was open. People may overrule the other rules. */
function stopOn(ruled: Case, isOwn: boolean, vetoes: CaseVetoes, policies: Policies): Stop | undefined {
  const veto = vetoes.on(ruled, true);
  if (veto?.code === 'RECORD_VETOED') return { verdict: 'veto', cause: veto.message };
  if (!isOwn || ruled.finding?.answer === 'approve') return undefined;
  return policies.rejectionOf(fromHex(ruled.id), ruled.cursor.commit);
}

/** Votes on the records that only validators make: published labels and rulings. */
export function createReviewVoter(core: FeatureHost, reviews: Reviews, labels: ReviewVoter): ReviewVoter {
  const { kernels, reviewVoter } = core.parts;
  const { reader: archive, keys } = core.archivist;
  const rulings = new ReviewVotes({ kernels, archive, keys, rules: core.application.rules ?? {} }, reviews);
  const voter: ReviewVoter = {
    problemOf: (payload, position) => labels.problemOf(payload, position) ?? rulings.problemOf(payload, position),
    ruleOn: (payload, position) => labels.ruleOn(payload, position) ?? rulings.ruleOn(payload, position),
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
    onPolicy: () => reviews.policyChanged(),
    stop: () => reviews.stop(),
  };
}
