/** Converts the values of windows for `ShowWindows` and `Explain`. */

import type { JsonObject, MessageInitShape } from '@bufbuild/protobuf';
import { decidedOf } from '../agent/windows/window-values.ts';
import { parseJson } from '../json.ts';
import type { SeenWindows } from '../node/drive/judge.ts';
import type { WindowSchema } from './gen/pq/v1/pq_pb.ts';

const CAUSES: Readonly<Record<string, string>> = { unknown: 'NOT_FILLED', 'no time': 'NO_TIME', late: 'LATE' };

export function windowMessagesOf({ set, values }: SeenWindows): MessageInitShape<typeof WindowSchema>[] {
  return set.windows.map(({ name }, i) => {
    const value = decidedOf(values[i]);
    if (typeof value === 'number') return { name, value };
    return value === null ? { name } : { name, unknown: CAUSES[value] ?? 'UNUSABLE' };
  });
}

export function setMessagesOf(sets: readonly SeenWindows['set'][]): JsonObject[] {
  return parseJson(JSON.stringify(sets)) as JsonObject[];
}
