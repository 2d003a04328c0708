/**
 * Sets of registered domains that a model treats as known, stored as truncated hashes. Spelling alone cannot tell a brand from
 * its imitations.
 */
import { hash } from 'node:crypto';
import { PqError } from '../../common/errors.ts';
import { type OriginParts, partsOf } from './origin.ts';

/** Bytes of SHA-256 that are kept. To match one of 4 096 known domains, an attacker must try 2^52 names. */
const PREFIX_BYTES = 8;
const MAX_KNOWN = 100_000;

export const domainIn = ({ label, suffix }: OriginParts): string => (suffix === '' ? label : `${label}.${suffix}`);
/** The registered domain of an origin: `example.co.uk` of `shop.example.co.uk`. */
export const domainOf = (origin: string): string => domainIn(partsOf(origin));
const prefixOf = (domain: string): Buffer =>
  hash('sha256', `pq/known-domain/1:${domain}`, 'buffer').subarray(0, PREFIX_BYTES);

/** The registered domains of the origins as base64 of their sorted hashes. */
export function encodeKnown(origins: Iterable<string>): string {
  const prefixes = [...new Set([...origins].map((origin) => prefixOf(domainOf(origin)).toString('hex')))].sort();
  return Buffer.from(prefixes.join(''), 'hex').toString('base64');
}

/**
 * Returns a function that tells whether a registered domain is in the set. Throws `MODEL_INPUT` if `text` does not come
 * from {@link encodeKnown}.
 */
export function decodeKnown(text: string): (domain: string) => boolean {
  const bytes = Buffer.from(text, 'base64');
  const count = bytes.length / PREFIX_BYTES;
  if (!Number.isInteger(count) || count > MAX_KNOWN || bytes.toString('base64') !== text) {
    throw new PqError(
      'MODEL_INPUT',
      `"known" must be base64 of at most ${MAX_KNOWN} prefixes of ${PREFIX_BYTES} bytes.`,
      { bytes: bytes.length },
    );
  }
  const known = new Set(Array.from({ length: count }, (_, i) => bytes.readBigUInt64BE(i * PREFIX_BYTES)));
  return (domain) => known.has(prefixOf(domain).readBigUInt64BE());
}
