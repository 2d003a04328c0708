/** A list as a shared field of a masked kind sees it. */
import { PSEUDONYM } from '../../app/masked-format.ts';
import { type PseudonymKey, pseudonymOf } from '../mask.ts';
import { converted, Unusable } from '../values.ts';
import { finderIn, type Lookup, type SortedTexts, sortedTexts } from './entry-list.ts';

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

/** A plain value gets the same answer as its pseudonym, so a veto and a rehearsal agree with the vote. */
export function pseudonymLookup(pseudonyms: SortedTexts, key: PseudonymKey): Lookup {
  const isListed = finderIn(pseudonyms);
  return {
    hasName: () => false,
    has(value) {
      const id = converted(value, 'id') as string | Unusable | undefined;
      if (typeof id !== 'string') return id ?? false;
      if (!PSEUDONYM.test(id)) return isListed(pseudonymOf(key, id));
      return id.startsWith(key.prefix) ? isListed(id) : FOREIGN;
    },
  };
}
