/** The single values of a record, and the fields of a model that read them. */

import { isJsonObject } from '../../common/json.ts';
import { type Field, WHOLE_RECORD } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';

/** Further fields of a record cannot be reasons. */
const MAX_FIELDS = 512;

export type Data = ProposalData['data'];
/** The names that lead to a value. */
export type Steps = readonly string[];

/** The paths of all values that are no objects, in any of the records. A list counts as one value. `read`: only those that these fields may read. */
export function leavesOf(records: readonly Data[], read?: readonly Field[]): Steps[] {
  const leaves = new Map<string, Steps>();
  const open = records.map((data): readonly [Steps, unknown] => [[], data]);
  for (const [steps, value] of open) {
    if (isJsonObject(value)) for (const [name, inner] of Object.entries(value)) open.push([[...steps, name], inner]);
    else if (value !== undefined) leaves.set(JSON.stringify(steps), steps);
  }
  const all = [...leaves.values()];
  if (read === undefined || read.some(({ path }) => path === WHOLE_RECORD)) return all.slice(0, MAX_FIELDS);
  const wanted = read.map(({ path }) => `${plainName(path)}_`);
  const isRead = (steps: Steps): boolean => {
    const name = `${plainName(steps.join('.'))}_`;
    return wanted.some((path) => name.startsWith(path) || path.startsWith(name));
  };
  return all.filter(isRead).slice(0, MAX_FIELDS);
}

/** Exporters and LightGBM write `Order Amount` as `Order_Amount`. Both have the same plain name. */
export function plainName(name: string): string {
  return name.replace(/[^\p{L}\p{N}]/gu, '_').replace(/^_+/, '');
}

export function leafAt(data: Data, steps: Steps): unknown {
  return steps.reduce<unknown>(
    (at, step) => (isJsonObject(at) && Object.hasOwn(at, step) ? at[step] : undefined),
    data,
  );
}

/** A copy in which one value is replaced. `undefined` removes it. */
export function withLeaf(data: Data, steps: Steps, value: unknown): Data {
  return steps.reduceRight((inner, step, depth) => {
    const holder = leafAt(data, steps.slice(0, depth));
    const { [step]: _, ...others } = isJsonObject(holder) ? holder : {};
    return inner === undefined ? others : { ...others, [step]: inner };
  }, value) as Data;
}
