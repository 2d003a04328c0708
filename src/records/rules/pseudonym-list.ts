/** A list as a shared field of a masked kind sees it. */
import { PSEUDONYM } from '../../app/masked-format.ts';
import { type PseudonymKey, pseudonymOf } from '../mask.ts';
import { converted, Unusable } from '../values.ts';
import { type Lookup, RESPELT } from './entry-list.ts';
import { type SortedTexts, sortedTexts, TextIndex } from './sorted-texts.ts';

/** A thread can get it. */
export interface PseudonymRequest {
  /** The entries of a list in UTF-8, one in each line. */
  readonly lines: Uint8Array;
  readonly key: PseudonymKey;
}

const FOREIGN = new Unusable('is not masked with the shared secret of this member');

export function pseudonymsOf({ lines, key }: PseudonymRequest): SortedTexts {
  const ids = Buffer.from(lines)
    .toString()
    .split('\n')
    .map((entry) => converted(entry, 'id'));
  // A member may know a bad account only from the masked records of others.
  return sortedTexts(
    ids.filter((id) => typeof id === 'string').map((id) => (PSEUDONYM.test(id) ? id : pseudonymOf(key, id))),
  );
}

/** A plain value gets the same answer as its pseudonym, so a rehearsal agrees with the vote. */
export function pseudonymLookup(pseudonyms: Record<'entries' | 'beginnings', SortedTexts>, key: PseudonymKey): Lookup {
  const entries = new TextIndex(pseudonyms.entries);
  const beginnings = new TextIndex(pseudonyms.beginnings);
  return {
    hasName: () => false,
    has(value) {
      const id = converted(value, 'id') as string | Unusable | undefined;
      if (typeof id !== 'string') return id ?? false;
      const pseudonym = PSEUDONYM.test(id) ? id : pseudonymOf(key, id);
      if (!pseudonym.startsWith(key.prefix)) return FOREIGN;
      return entries.has(pseudonym) || (beginnings.has(pseudonym) && RESPELT);
    },
  };
}

/** The owner of a record has its plain value. So its veto also stops the spellings and ranges that no pseudonym can match. */
export function orPlain(pseudonyms: Lookup, plain: Lookup): Lookup {
  return {
    hasName: () => false,
    has(value) {
      const found = pseudonyms.has(value);
      // A fraction has a pseudonym, although a plain list cannot find it.
      return found === false && typeof value === 'string' && !PSEUDONYM.test(value) ? plain.has(value) : found;
    },
  };
}
