import type { Feature } from '../../node/feature.ts';
import type { FeatureHost } from '../host.ts';
import type { Forests } from './forests.ts';

/** `withholds`: true if this member has spent privacy budgets on its records. */
export function createForests(core: FeatureHost, withholds: () => boolean): Forests | undefined {
  const { forests, genesis, clock, log, store, plainKinds } = core.parts;
  return forests?.({
    clock,
    log,
    store,
    plainKinds,
    decide: genesis.application.decide,
    consensus: core.consensus,
    channel: core.sessions.channel,
    withholds,
    onAlarm: (problem) => core.alarm(problem),
  });
}

export function forestsFeature(core: FeatureHost, forests: Forests): Feature {
  return {
    recovered(from) {
      if (from === 'snapshot') return;
      // The stored forests have changed the policy since the consensus was made.
      core.post({ type: 'models', modelId: core.parts.agent.modelId() });
      forests.start();
    },
    problems: () => forests.problems(),
    closesBefore: 'archive',
    close: () => forests.close(),
  };
}
