import { cutsLongTexts } from '../../agent/untrained-model.ts';
import { inSystemTime } from '../../node/clock.ts';
import type { Feature } from '../../node/feature.ts';
import { LEARNING_CLIENT } from '../../qzmq/shares.ts';
import type { FeatureHost } from '../host.ts';
import { uncountedVote } from '../labels/feature.ts';
import type { Policies } from '../policies/policies.ts';
import type { IsWithheld } from '../policies/withheld-records.ts';
import type { AsJudged, Windows } from '../windows/windows.ts';
import { NodeLearning, type NodeLearningParts } from './node-learning.ts';
import { SharedVoter } from './shared-voter.ts';

interface OtherFeatures extends Pick<NodeLearningParts, 'forests' | 'publisher'> {
  readonly policies: Policies | undefined;
  readonly windows: Windows;
  readonly asJudged: AsJudged;
  readonly isWithheld: IsWithheld;
}

/** Also lets the shared models vote. */
export function createLearning(
  core: FeatureHost,
  { forests, publisher, policies, windows, asJudged, isWithheld }: OtherFeatures,
): NodeLearning {
  const { parts, consensus, application } = core;
  const { kernels, committee, agent } = parts;
  const learning = new NodeLearning({
    kernels,
    agent,
    application,
    forests,
    publisher,
    clock: inSystemTime(parts.clock),
    log: parts.log,
    store: parts.store,
    audit: parts.audit,
    labelDisk: parts.labels,
    options: parts.learning ?? {},
    certificates: core.certificates,
    chainId: committee.chainId,
    committee: () => consensus.committee,
    committeeAt: (timeMs) => core.epochs.committeeAt(kernels, committee, consensus.committee, timeMs),
    author: () => consensus.self,
    sign: (message, context) => parts.identity.signing.sign(message, context),
    submit: (proposals) => core.submit(proposals, LEARNING_CLIENT),
    withWindows: (id, item) => asJudged(windows.setOf(item.kind) && core.archivist.reader.byId(id), item),
    isWithheld: ({ id }) => isWithheld(core.archivist.reader.byId(id), 'models'),
    uncountedVote: (decided) => policies && uncountedVote(core, policies.votes, decided),
    onFailed: (error) => core.warn('LEARNING_FAILED', 'This validator could not propose what it learned', error),
  });
  for (const [index, { spec }] of application.sharedModels().entries()) {
    const mayCut = (): boolean =>
      agent.models?.().some((model) => model.kind === spec.kind && cutsLongTexts(model)) === true;
    agent.shareModel(new SharedVoter(kernels, () => application.sharedModels()[index]!, mayCut));
  }
  return learning;
}

export function learningFeature({ parts, consensus }: FeatureHost, learning: NodeLearning): Feature {
  return {
    recovered: (from) =>
      from === 'store'
        ? learning.start(consensus.status().executedIndex)
        : learning.installed(parts.store.lastCommitIndex),
    onEvent: (event) => learning.record(event),
    stop: () => learning.learner.stop(),
  };
}
