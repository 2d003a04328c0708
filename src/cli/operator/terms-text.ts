/** The terms of a network in words. */
import { keptText } from '../../app/amendment-words.ts';
import type { TermsStatus } from '../../app/terms.ts';

export function termsText({ keepRecordsMs, maxRecordBytes, sharedModels }: TermsStatus): string {
  const models = sharedModels.length === 0 ? '' : `; shared models: ${sharedModels.map(({ name }) => name).join(', ')}`;
  return `records of up to ${maxRecordBytes} bytes, kept ${keptText(keepRecordsMs)}${models}`;
}
