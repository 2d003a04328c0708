/** Compares a rehearsal of exported decisions with what the network has decided. */

import { plural } from '../../common/format.ts';
import type { TableRow } from '../../tables/row.ts';

/** The network's decision on a row of `pq decisions --records`. Undefined for any other row. */
export function liveDecisionIn({ envelope }: TableRow): string | undefined {
  const { decision, cursor } = envelope ?? {};
  return cursor !== undefined && typeof decision === 'string' && /^[A-Z]+$/.test(decision) ? decision : undefined;
}

/** `live` and `rehearsed` have a decision for each record. Empty if no record has a live one. */
export function liveChangesOf(live: readonly (string | undefined)[], rehearsed: readonly string[]): string[] {
  const compared = live.flatMap((before, i) => (before === undefined ? [] : [{ before, after: rehearsed[i]! }]));
  if (compared.length === 0) return [];
  const changed = compared.filter(({ before, after }) => before !== after);
  const ways = Map.groupBy(changed, ({ before, after }) => `from ${before} to ${after}`);
  const counts = Array.from(ways, ([way, some]) => `${some.length} ${way}`).join(', ');
  return [`${changed.length} of ${plural(compared.length, 'live decision')} would change${counts && `: ${counts}`}.`];
}
