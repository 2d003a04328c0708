/** The terms of a network in words. */
import type { TermsStatus } from '../../app/terms.ts';
import { UNIT_MS } from '../../common/duration.ts';

/** Puts a retention into words, such as "for 30d". Null gives "for ever". */
export function keptText(ms: number | null): string {
  return ms === null ? 'for ever' : `for ${Number((ms / UNIT_MS.d).toFixed(2))}d`;
}

export function termsText({ keepRecordsMs, maxRecordBytes, sharedModels }: TermsStatus): string {
  const models = sharedModels.length === 0 ? '' : `; shared models: ${sharedModels.map(({ name }) => name).join(', ')}`;
  return `records of up to ${maxRecordBytes} bytes, kept ${keptText(keepRecordsMs)}${models}`;
}
