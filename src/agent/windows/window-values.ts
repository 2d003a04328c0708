/** The values of a record's windows, and the record as models and modules see it. */
import { parseJson } from '../../json.ts';
import { LazyData, type ProposalData } from '../proposals.ts';
import { ReadRecord } from '../records/reader.ts';
import { Unusable } from '../records/values.ts';
import type { WindowSet } from './window-set.ts';

/**
 * Null is a missing value. `unknown`: the node lacks some of the window's records. `no time`: the record has no usable time. `late`: its time is
 * too far behind. `unusable`: a field that the window needs cannot be used, and the rest of the text says why. A node stores these values as JSON.
 */
export type WindowValue = number | null | 'unknown' | 'no time' | 'late' | `unusable: ${string}`;

/** The field and its problem, if that makes the window unknown. */
export function unusableIn(value: WindowValue | undefined): string | undefined {
  return typeof value === 'string' ? /^unusable: (.*)/s.exec(value)?.[1] : undefined;
}

/** A module that computes with it fails, and so does not help to approve. */
class UnknownWindow extends Unusable {
  [Symbol.toPrimitive](): never {
    throw new Error(`A window ${this.problem}.`);
  }

  toJSON(): string {
    return 'unknown';
  }
}

const UNKNOWN: Readonly<Record<string, UnknownWindow>> = {
  unknown: new UnknownWindow('is unknown at this validator'),
  'no time': new UnknownWindow('is unknown, because the time of the record is missing, not ISO 8601, or in the future'),
  late: new UnknownWindow('is unknown, because the time of the record is further behind than "late" allows'),
};

const windowNames = new WeakMap<WindowSet, ReadonlySet<string>>();

/** The data of a record with one field for each window. A field of the same name is replaced, or removed. */
export function dataWithWindows<Data extends ProposalData['data']>(
  data: Data,
  { windows }: WindowSet,
  values: readonly WindowValue[],
): Data {
  const all: Record<string, unknown> = { ...data };
  for (let i = 0; i < windows.length; i++) {
    const [{ name }, value] = [windows[i]!, values[i]];
    if (typeof value === 'number') all[name] = value;
    else if (value !== null)
      all[name] = UNKNOWN[value ?? 'unknown'] ?? new UnknownWindow(`is unknown, because ${unusableIn(value)}`);
    else if (name in all) delete all[name];
  }
  return all as Data;
}

/** A value that `values` lacks is unknown. */
export function withWindows(
  item: ProposalData,
  set: WindowSet | undefined,
  values: readonly WindowValue[],
): ProposalData {
  if (set === undefined) return item;
  const whole = new LazyData(item.kind, dataWithWindows(item.data, set, values), () => {
    const record = parseJson(item.text) as Pick<ProposalData, 'data'>;
    const entries = Object.entries(dataWithWindows(record.data, set, values)).sort(([a], [b]) => (a < b ? -1 : 1));
    return JSON.stringify({ ...record, data: Object.fromEntries(entries) });
  });
  if (!(item instanceof ReadRecord)) return whole;
  if (!windowNames.has(set)) windowNames.set(set, new Set(set.windows.map(({ name }) => name)));
  return item.with(whole, windowNames.get(set)!);
}

/** For a check of a record's own fields before its windows are counted. */
export function withAnyWindows(item: ProposalData, set: WindowSet | undefined): ProposalData {
  return withWindows(item, set, set?.windows.map(() => 1) ?? []);
}
