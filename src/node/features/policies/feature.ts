import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import { Policies } from './policies.ts';

export function createPolicies({ parts, archivist: { reader }, application }: FeatureHost): Policies | undefined {
  const { policies, clock, log, store } = parts;
  const { keepBodiesMs = Number.POSITIVE_INFINITY } = application;
  const oldestMs = (): number => {
    const [oldest] = reader.isComplete ? reader.after(reader.oldest) : [];
    return Math.max(oldest?.entry.timeMs ?? 0, clock.systemMs() - keepBodiesMs);
  };
  return policies && new Policies({ ...policies, clock, log, oldestMs, commit: () => store.lastCommitIndex });
}

export function policiesFeature(policies: Policies): Feature {
  return {
    check: () => policies.checkStart(),
    open() {
      policies.notePolicy();
      return policies.settled();
    },
    onPolicy: () => policies.notePolicy(),
    close: () => policies.close(),
  };
}
