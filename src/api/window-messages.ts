/** Converts the values of windows for `ShowWindows` and `Explain`. */

import type { JsonObject, MessageInitShape } from '@bufbuild/protobuf';
import { parseJson } from '../common/json.ts';
import type { SeenWindows } from '../node/drive/judge.ts';
import type { WindowSchema } from './gen/pq/v1/pq_pb.ts';

const CAUSES: Readonly<Record<string, string>> = { unknown: 'NOT_FILLED', 'no time': 'NO_TIME', late: 'LATE' };

export function windowMessagesOf({ set, values }: SeenWindows): MessageInitShape<typeof WindowSchema>[] {
  return set.windows.map(({ name }, i) => {
    const seen = values[i];
    const value = typeof seen === 'object' && seen !== null ? seen.decided : seen;
    if (typeof value === 'number') return { name, value };
    return value === null ? { name } : { name, unknown: CAUSES[value ?? 'unknown'] ?? 'UNUSABLE' };
  });
}

export function setMessagesOf(sets: readonly SeenWindows['set'][]): JsonObject[] {
  return parseJson(JSON.stringify(sets)) as JsonObject[];
}
