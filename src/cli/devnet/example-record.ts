/** The record that `pq testnet start` suggests. */

import { ServedModel } from '../../agent/served/served-model.ts';
import type { JsonObject, JsonRecord } from '../../app/record-format.ts';
import { recordData } from '../../node/drive/described.ts';
import { fieldUsersOf } from '../../records/kind-readers.ts';
import { ANY_KIND, judgesOf } from '../../records/proposals.ts';
import { addedNamesOf } from '../../records/windows/window-set.ts';
import { withAnyWindows } from '../../records/windows/window-values.ts';
import { EXAMPLE_TIME, exampleData, fittedTo } from '../model/example-data.ts';
import { DEFAULT_KIND } from '../model/records.ts';
import { harmless } from '../ui/terminal.ts';
import type { NodeLaunch } from './launch.ts';
import type { LaunchPolicy } from './launch-policy.ts';

/** Undefined if the user gave no policy. It has no data if the policy would refuse the invented values. */
export function exampleRecord(policy: LaunchPolicy): { kind: string; data?: JsonObject } | undefined {
  const { own, shipped, rulebook, windows, schemas } = policy;
  const kinds = [...own, ...rulebook.rules, ...windows].map(({ kind }) => kind).concat(...schemas.keys());
  if (kinds.length === 0) return undefined;
  const models = own.length > 0 ? own : shipped;

  const kind = kinds.find((each) => each !== ANY_KIND) ?? DEFAULT_KIND;
  const judges = judgesOf(models, kind);
  // A server may refuse invented categories.
  if (judges.some((model) => model instanceof ServedModel)) return { kind };
  const set = windows.find((each) => each.kind === kind);
  const schema = schemas.get(kind)?.plain ?? schemas.get(kind);
  const fields = fieldUsersOf({ models, rulebook, windows, schemas }, kind)
    .flatMap((user) => user.fields)
    .filter(({ path }) => !addedNamesOf(set).includes(path));
  const categories = judges.flatMap((model) => ('exampleCategories' in model ? [...model.exampleCategories] : []));
  const wanted = exampleData(fields, new Map(categories));
  const data = schema === undefined ? wanted : (fittedTo(schema, wanted) as JsonObject);
  if (schema?.breachOf(data) !== undefined) return { kind };
  const item = withAnyWindows(recordData({ kind, data }), set);
  const outcome = rulebook.forPlainRecords().judge(item);
  const isUnread = judges.some(({ reader }) => reader.missing(item).length > 0);
  return isUnread || outcome?.failed || outcome?.verdict === 'veto' ? { kind } : { kind, data };
}

/** The shell fills in the time, because windows may refuse an old record. */
export function curlLine({ api }: NodeLaunch, record: JsonRecord, wait: string): string {
  const quoted = harmless(JSON.stringify({ record, wait })).replaceAll("'", String.raw`'\''`);
  const body = quoted.replaceAll(EXAMPLE_TIME, "'$(date -u +%FT%TZ)'");
  return `curl -s localhost:${api}/pq.v1.Decisions/Propose -H 'Content-Type: application/json' -d '${body}'`;
}
