import { confidenceIn, VERDICT_NAMES } from '../../agent/opinion.ts';
import type { DecidedVotes, ValidatorVote } from '../../node/archive/votes.ts';
import type { Clock } from '../../node/clock.ts';
import type { Feature } from '../../node/feature.ts';
import { LABELS_CLIENT } from '../../qzmq/shares.ts';
import type { FeatureHost } from '../host.ts';
import type { VoteLog } from '../policies/vote-log.ts';
import type { Labeller } from './labeller.ts';
import { LabelPublisher } from './publisher.ts';

export function createPublisher(core: FeatureHost): LabelPublisher {
  const { kernels, identity, store, clock } = core.parts;
  return new LabelPublisher({
    kernels,
    store,
    clock,
    consensus: core.consensus,
    channel: core.sessions.channel,
    rules: core.application.rules ?? {},
    archive: core.archivist.reader,
    sign: (message, context) => identity.signing.sign(message, context),
    submit: (proposals) => core.submit(proposals, LABELS_CLIENT),
    isPending: (id) => core.isPending(id),
  });
}

/** The other members usually decide a record before its proposer's vote arrives. A member's figures must not lack its own records. */
export function uncountedVote(
  { consensus, archivist }: FeatureHost,
  log: VoteLog,
  { proposal, votes }: DecidedVotes,
): ValidatorVote | undefined {
  const validator = consensus.committee.validators[consensus.self ?? -1]?.name;
  if (validator === undefined || votes.some((vote) => vote.validator === validator)) return undefined;
  const decision = archivist.reader.byId(proposal.id);
  const logged = decision && log.near(proposal.id, decision.entry.commit);
  if (logged === undefined || logged.details?.check === 'expired') return undefined;
  return {
    validator,
    model: logged.policy,
    verdict: VERDICT_NAMES[logged.verdict].toUpperCase() as ValidatorVote['verdict'],
    confidence: Number.isNaN(logged.p) ? 1 : confidenceIn(logged.verdict, logged.p),
  };
}

/** Time between two steps through the labels of retired models. Milliseconds. */
const SETTLE_MS = 1000;

export function labelsFeature(labeller: Labeller, clock: Clock): Feature {
  let cancel: (() => void) | undefined;
  const settleSoon = (): void => {
    if (cancel !== undefined || !labeller.untaught.isOpen) return;
    cancel = clock.after(SETTLE_MS, () => {
      cancel = undefined;
      if (labeller.untaught.dropSettled()) settleSoon();
    });
  };
  return {
    open: () => labeller.book.open(),
    recovered(from) {
      if (from === 'store') labeller.start();
      settleSoon();
    },
    onEvent: settleSoon,
    stop() {
      cancel?.();
      // No later event may begin a timer.
      cancel = () => undefined;
    },
    problems: () => labeller.problems(),
    closesBefore: 'agent',
    close: () => labeller.close(),
  };
}
