import { PqError } from '../errors.ts';
import { metaKey } from './keys.ts';

/** Version of the format on disk. A store with another version is refused. */
export const FORMAT = 5;
export const FORMAT_KEY = metaKey('format');

/** Throws `STORE_FORMAT` for a store that another version of this program wrote. `found`: the value of {@link FORMAT_KEY}. */
export function requireFormat(found: Uint8Array | undefined): void {
  if (found === undefined || found[0] === FORMAT) return;
  const message = `The store has format ${found[0]}, this version reads ${FORMAT}: use the version that wrote it`;
  throw new PqError('STORE_FORMAT', message, { found: found[0], expected: FORMAT });
}
