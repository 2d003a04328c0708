/** An amendment in few words, for lists of changes. */
import { UNIT_MS } from '../common/duration.ts';
import type { Amendment } from './amendment.ts';

/** Puts a retention into words, such as "for 30d". Null gives "for ever". */
export function keptText(ms: number | null): string {
  return ms === null ? 'for ever' : `for ${Number((ms / UNIT_MS.d).toFixed(2))}d`;
}

/** The amendment must be valid. */
export function amendmentWords({ keepBodiesMs, maxRecordBytes, addModels = [], retireModels = [] }: Amendment): string {
  return [
    ...(keepBodiesMs === undefined ? [] : [`records are kept ${keptText(keepBodiesMs)}`]),
    ...(maxRecordBytes === undefined ? [] : [`a record may have ${maxRecordBytes} bytes`]),
    ...retireModels.map((name) => `the shared model ${name} ends`),
    ...addModels.map(({ name, kind }) => `the members train the model ${name} for ${kind}`),
  ].join(', ');
}
