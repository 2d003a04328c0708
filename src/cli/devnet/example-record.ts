/** The record or the kind that `pq testnet start` suggests. */
import type { JsonRecord } from '../../app/record-format.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import { DEFAULT_KIND } from '../model/records.ts';
import { harmless } from '../ui/terminal.ts';
import type { NodeLaunch } from './launch.ts';
import type { LaunchPolicy } from './launch-policy.ts';

/** The first kind that the user's policy names. Undefined if the user gave no policy. */
export function ownKindOf({ own, rulebook, windows, schemas, moduleKinds }: LaunchPolicy): string | undefined {
  const kinds = [...own, ...rulebook.rules, ...windows]
    .map(({ kind }) => kind)
    .concat(...schemas.keys(), ...moduleKinds);
  return kinds.length === 0 ? undefined : (kinds.find((each) => each !== ANY_KIND) ?? DEFAULT_KIND);
}

export function curlLine({ api }: NodeLaunch, record: JsonRecord, wait: string): string {
  const body = harmless(JSON.stringify({ record, wait })).replaceAll("'", String.raw`'\''`);
  return `curl -s localhost:${api}/pq.v1.Decisions/Propose -H 'Content-Type: application/json' -d '${body}'`;
}
