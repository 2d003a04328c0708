import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import { storedCommitMs } from '../../stored-commit-time.ts';
import { Owners } from './owners.ts';

export function createOwners({ parts: { store, clock, history }, archivist }: FeatureHost): Owners {
  const hasRetention = history.keepDecisions !== 'all';
  const commitMs = (): number => storedCommitMs(store, store.lastCommitIndex);
  return new Owners({ table: store.owners, archive: archivist.reader, clock, commitMs, hasRetention });
}

export function ownersFeature(owners: Owners): Feature {
  return { recovered: () => owners.recovered() };
}
