/** The agreed rules by which an amendment changes the terms. docs/protocol.md, section 9, has them in words. */

import { concatBytes, fromHex, toHex, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { isJsonObject, parseJson } from '../common/json.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { type AmendmentPart, hashesIn, MAX_PARTS } from '../protocol/committee/amendment-parts.ts';
import { canonicalJson } from '../protocol/committee/genesis.ts';
import { MAX_RECORD_BYTES } from '../protocol/constants.ts';
import type { BlockToFinalize } from './application.ts';
import { MAX_SHARED_MODELS, parseSpecs, type SharedModelSpec } from './learning/model-spec.ts';
import { readsBehaviour } from './learning/payment-book.ts';
import { KEEP_BODIES_MS } from './records.ts';
import { bodiesUpToMs, recordBytesIn, retentionIn, statusOfTerms, type Terms, type TermsStatus } from './terms.ts';

/** Room for the largest amendment, beside one that was abandoned. */
const MAX_KEPT_PARTS = 2 * MAX_PARTS;
const FIELDS: readonly string[] = ['keepBodiesMs', 'maxRecordBytes', 'addModels', 'retireModels'];

/** The text of an amendment is this object as canonical JSON. */
export interface Amendment {
  /** How long validators keep a record's content. Null means for ever. */
  readonly keepBodiesMs?: number | null;
  readonly maxRecordBytes?: number;
  readonly addModels?: readonly SharedModelSpec[];
  readonly retireModels?: readonly string[];
}

type Place = Pick<BlockToFinalize, 'index' | 'timestampMs'>;

/** The bytes of the terms in the state root and in snapshots. Throws `JSON_…`. */
export function encodeTerms(terms: Terms): Uint8Array {
  return utf8(canonicalJson(terms));
}

/**
 * The terms after an approved part, in this commit. Throws `AMENDMENT_INVALID`, `APP_STATE_INVALID` and `JSON_…`. Validators vote
 * against a part for which it throws.
 */
export function withPart(kernels: Kernels, terms: Terms, part: AmendmentPart, commit: Place): Terms {
  const hashOf = (bytes: Uint8Array): string => toHex(kernels.sha3_256(bytes));
  const hashes = hashesIn(part).map(toHex);
  if (!hashes.includes(hashOf(part.bytes))) refuse('This part is not of the amendment that it names.');
  const own = toHex(part.bytes);
  const parts = [...terms.parts.filter((each) => each !== own), own].slice(-MAX_KEPT_PARTS);
  if (!part.isLast) return { ...terms, parts };
  const byHash = new Map(parts.map(fromHex).map((bytes) => [hashOf(bytes), bytes]));
  const pieces = hashes.map(
    (hash) => byHash.get(hash) ?? refuse('A part of the amendment is missing: propose it again.'),
  );
  const amendment = amendmentIn(concatBytes(...pieces));
  requireValid(statusOfTerms(kernels, terms), amendment);
  const next = amended(terms, amendment, commit);
  // A model may be nested too deeply for its place in the terms.
  encodeTerms(next);
  return next;
}

/** Checks only the form. Throws `AMENDMENT_INVALID` and `JSON_…`. */
export function amendmentIn(bytes: Uint8Array): Amendment {
  let json: unknown;
  try {
    json = parseJson(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    refuse('The amendment is not JSON.');
  }
  if (!isJsonObject(json) || Object.keys(json).some((name) => !FIELDS.includes(name)))
    refuse(`An amendment is an object with some of the fields ${FIELDS.join(', ')}.`);
  canonicalJson(json);
  const { addModels = [], retireModels = [] } = json;
  return Array.isArray(addModels) && Array.isArray(retireModels) ? json : refuse('The models must be lists.');
}

/** Throws `AMENDMENT_INVALID` unless the amendment fits these terms, and `APP_STATE_INVALID` for a malformed model. */
export function requireValid(terms: TermsStatus, amendment: Amendment): void {
  const { keepBodiesMs = terms.keepRecordsMs, maxRecordBytes = terms.maxRecordBytes } = amendment;
  const { addModels = [], retireModels = [] } = amendment;
  if (terms.fixed === 'records') refuse('Only a network with records can be amended.');
  if (keepBodiesMs !== null && !isWithin(keepBodiesMs, ...KEEP_BODIES_MS))
    refuse('Records must be kept for a day to 100 years, or for ever.');
  if ((keepBodiesMs ?? Number.POSITIVE_INFINITY) < (terms.leastKeepMs ?? Number.POSITIVE_INFINITY))
    refuse(
      'Records must be kept at least as long as the genesis document says, because clients rely on that. A member can delete its own sooner with the setting keepDecisions.',
    );
  // Stored blocks and waiting records must stay valid.
  if (!isWithin(maxRecordBytes, terms.maxRecordBytes, MAX_RECORD_BYTES))
    refuse(`The limit for records can only rise, from ${terms.maxRecordBytes} up to ${MAX_RECORD_BYTES} bytes.`);
  if (addModels.length + retireModels.length > 0) requireValidModels(terms, addModels, retireModels);
  else if (keepBodiesMs === terms.keepRecordsMs && maxRecordBytes === terms.maxRecordBytes)
    refuse('The amendment changes nothing.');
}

function requireValidModels(terms: TermsStatus, added: readonly SharedModelSpec[], retired: readonly string[]): void {
  const present = terms.sharedModels.map(({ name }) => name);
  const kept = new Set(present);
  for (const name of retired) {
    if (!kept.delete(name))
      refuse(
        `There is no shared model ${JSON.stringify(name)} to retire. The network has: ${present.join(', ') || 'none'}.`,
      );
  }
  if (kept.size + added.length > MAX_SHARED_MODELS)
    refuse(`A network has at most ${MAX_SHARED_MODELS} shared models: retire one.`);
  const used = new Set([...present, ...terms.retiredModels]);
  for (const spec of added) {
    const { name } = parseSpecs({ models: [spec] })[0]!;
    if (used.has(name))
      refuse(
        `The name ${name} is taken, or belongs to a retired model. Give a new model another one with pq learn --name. To approve a model that the network has, give the proposer's file.`,
      );
    used.add(name);
  }
  // Remembered payments are stored by the places of the models.
  if (terms.fixed === 'models' || added.some(readsBehaviour))
    refuse('Shared models cannot change if one of them reads how the accounts of payments behave.');
}

function amended(
  terms: Terms,
  { addModels = [], retireModels = [], ...limits }: Amendment,
  { index, timestampMs }: Place,
): Terms {
  const { learning, ...others } = terms.state;
  const { keepBodiesMs = null, ...sizes } = { ...terms.state.records, ...limits };
  const records = keepBodiesMs === null ? sizes : { ...sizes, keepBodiesMs };
  const models = [...(learning?.models ?? []).filter(({ name }) => !retireModels.includes(name)), ...addModels];
  return {
    count: terms.count + 1,
    state: { ...others, records, ...(models.length > 0 && { learning: { models } }) },
    leastKeepMs: terms.leastKeepMs,
    deletedUpToMs: Math.max(0, bodiesUpToMs(retentionIn(terms), timestampMs)),
    last: { commit: index, earlierRecordBytes: recordBytesIn(terms) },
    added: [...terms.added, ...addModels.map(({ name }) => name)],
    retired: [...terms.retired, ...retireModels],
    parts: [],
  };
}

function isWithin(value: unknown, least: number, most: number): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= least && value <= most;
}

function refuse(message: string): never {
  throw new PqError('AMENDMENT_INVALID', message);
}
