import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import { Owners } from './owners.ts';

export function createOwners({ parts: { store, clock, history }, archivist }: FeatureHost): Owners {
  const hasRetention = history.keepDecisions !== 'all';
  return new Owners({ table: store.owners, archive: archivist.reader, clock, hasRetention });
}

export function ownersFeature(owners: Owners): Feature {
  return { recovered: () => owners.recovered() };
}
