/** Options that name kinds of records. */

import { UsageError } from '../common/errors.ts';
import { RECORD_KIND_NAME } from '../protocol/constants.ts';
import { collect } from './options.ts';

/** Throws `USAGE_RECORD_KIND`. */
export function kindNamed(text: string): string {
  if (RECORD_KIND_NAME.test(text)) return text;
  const message = `A kind is a name such as loan or fraud.alert, not ${JSON.stringify(text)}.`;
  throw new UsageError('USAGE_RECORD_KIND', message);
}

export const POOLED_OPTION = [
  '--pooled <kind>',
  'decide on records of this kind by pooled score (docs/voting.md); may be given several times',
  collect(kindNamed),
  [] as readonly string[],
] as const;
