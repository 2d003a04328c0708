/** Reads the fields of an answer as any parser might, so that no spelling of a field escapes its check. It runs in a browser too. */
import { PqError } from '../../common/errors.ts';
import { fromBase64 } from './json-outcome.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** The fields of an answer that make its id. */
export const SUBMISSION_FIELDS = ['record', 'salt', 'expiryMs', 'expireTime'];
/** The fields of an answer that speak of a decision. */
export const DECISION_FIELDS = [
  'id',
  'state',
  'act',
  'accepted',
  'decision',
  'reason',
  'confidence',
  'execution',
  'record',
  'plain',
  'plainKey',
  'signedVotes',
];
/** The fields by which a decision is found. A proof covers some of them. */
const INDEX_FIELDS = ['kind', 'key', 'decideTime', 'decidedMs', 'cursor', 'proposer'];
/** The fields of a vote that an archive proof covers. */
export const VOTE_FIELDS = ['validator', 'verdict'];
/** The fields of a review that the proof of its ruling covers. */
export const RULING_FIELDS = ['state', 'answer', 'ruling', 'ruleTime', 'ruledMs', 'evidence', 'verified'];
const EVIDENCE_FIELDS = ['winner', 'copyOf', 'head', 'winnerProof', 'winnerHead', 'winnerSalt', 'rejection'];
const CHECKED_NAMES = new Map(
  [DECISION_FIELDS, SUBMISSION_FIELDS, INDEX_FIELDS, VOTE_FIELDS, RULING_FIELDS, EVIDENCE_FIELDS]
    .concat([['review', 'commit', 'proof', 'votes', 'signedVotes', 'model']])
    .flat()
    .map((name) => [folded(name), name]),
);

const EXACT_NAMES = new Set(CHECKED_NAMES.values());

export function mismatch(field: string, proved: unknown): PqError {
  const message = `The field "${field}" of the answer is not what the proof shows, which is ${/^(?:key|plain|plainKey)$/.test(field) ? 'another one' : (proved ?? 'none')}: do not use this answer.`;
  return new PqError('PROOF_MISMATCH', message, { field, proved });
}

/** The name under which a field is checked. The schema has `expire_time`, and parsers such as Go's read `Accepted` as `accepted`. */
export function checkedName(name: string): string {
  return EXACT_NAMES.has(name) ? name : (CHECKED_NAMES.get(folded(name)) ?? name);
}

function folded(name: string): string {
  // Sorting a long run of marks takes quadratic time, and no checked name has a mark.
  return name
    .replace(/[\p{M}\uff9e\uff9f]{8,}/gu, '\u0301')
    .normalize('NFKC')
    .toUpperCase()
    .replace(/[\s_\p{Cf}-]/gu, '');
}

/** The fields that say something, by {@link checkedName}. Throws `PROOF_MISMATCH` if one is there in two spellings. */
export function fieldsOf(answer: object): Fields {
  const copy: Fields = { ...answer };
  if (Object.keys(copy).every((name) => checkedName(name) === name && !isEmpty(copy[name]))) return copy;
  const fields = new Map<string, unknown>();
  for (const [name, value] of Object.entries(withoutEmpty(copy))) {
    const field = checkedName(name);
    if (fields.has(field)) {
      const message = `The answer has the field "${field}" in two spellings: do not use this answer.`;
      throw new PqError('PROOF_MISMATCH', message, { field });
    }
    fields.set(field, value);
  }
  return Object.fromEntries(fields);
}

/** Some gRPC tools print fields that are not set: as null, as an empty text or as an empty list. Such a field says nothing. */
export function withoutEmpty(fields: unknown): Fields {
  return Object.fromEntries(Object.entries(fields ?? {}).filter(([, value]) => !isEmpty(value)));
}

function isEmpty(value: unknown): boolean {
  return (value ?? '') === '' || (Array.isArray(value) && value.length === 0);
}

/** Undefined for anything but bytes and base64. */
export function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  try {
    return typeof value === 'string' ? fromBase64(value) : undefined;
  } catch {
    return undefined;
  }
}
