import type { Feature } from '../../node/feature.ts';
import { lastCommitMs } from '../../node/time/kept-time.ts';
import type { FeatureHost } from '../host.ts';
import { Owners } from './owners.ts';

export function createOwners({ parts: { store, clock, history, handOver }, archivist }: FeatureHost): Owners {
  const hasRetention = history.keepDecisions !== 'all';
  const commitMs = (): number => lastCommitMs(store);
  const awaitsHandOver = (): boolean => handOver?.lacks('owners') === true;
  return new Owners({ table: store.owners, archive: archivist.reader, clock, commitMs, awaitsHandOver, hasRetention });
}

export function ownersFeature(owners: Owners): Feature {
  return { recovered: () => owners.recovered() };
}
