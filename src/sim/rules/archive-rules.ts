import { toHex } from '../../bytes.ts';
import type { NodeService } from '../../node/service/service.ts';
import type { SimValidator } from '../validator.ts';
import type { Invariants } from './invariants.ts';

/**
 * Checks the archives when the network is quiet. Each must be complete and have every decision once, in order. All must have the same votes,
 * and prove their first and last decision.
 */
export function checkArchives(invariants: Invariants, validators: readonly SimValidator[]): void {
  const expected = invariants.decided.map(({ id }) => toHex(id));
  const entries = new Map<string, string>();
  for (const { index: validator, node } of validators) {
    const fail = (what: string): void => invariants.fail('SIM_ARCHIVE', { validator, what });
    if (node === null) continue;
    const { service }: { readonly service: NodeService } = node;
    if (!service.archive.isComplete) return fail('is incomplete');
    const decisions = [...service.archive.after({ commit: 0, position: 0 })];
    if (decisions.map(({ decided }) => toHex(decided.id)).join() !== expected.join())
      return fail('has other decisions');
    for (const { cursor, entry } of decisions) {
      const [place, text] = [`${cursor.commit} ${cursor.position}`, JSON.stringify(entry)];
      if ((entries.get(place) ?? text) !== text) return fail(`has another entry at ${place}`);
      entries.set(place, text);
    }
    for (const each of [decisions[0], decisions.at(-1)]) {
      if (each !== undefined && service.proposals.proof(each.decided.id).length === 0)
        fail(`cannot prove commit ${each.cursor.commit}`);
    }
  }
}
