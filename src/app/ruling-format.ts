/** Rulings: the records that end the review of an undecided record. Validators and verifiers read them in the same way. */
import { RECORD_KIND_NAME } from '../protocol/constants.ts';
import { type JsonRecord, RULING_KIND } from './record-format.ts';

/** The attempt of a rejection for a full queue. Only validators of release 0.1.0-c vote for it. Other attempts count from 0. */
export const CLIENT_OVERFLOW = -1;
const MAX_ATTEMPT = 2 ** 31 - 1;

export type Answer = 'approve' | 'reject';

export interface Ruling {
  /** The id of the undecided record, hex. It is the ruling's key too, so only one ruling is carried out. */
  readonly of: string;
  readonly answer: Answer;
  readonly attempt: number;
}

export function rulingRecord({ of, answer, attempt }: Ruling): JsonRecord {
  return { kind: RULING_KIND, key: of, data: { of, answer, attempt } };
}

/** The ruling in a record. Undefined unless the record has exactly the prescribed kind, key and fields. */
export function readRuling({ kind, key, data }: JsonRecord): Ruling | undefined {
  const { of, answer, attempt, ...others } = data;
  if (kind !== RULING_KIND || Object.keys(others).length > 0) return undefined;
  if (typeof of !== 'string' || !/^[0-9a-f]{64}$/.test(of) || key !== of) return undefined;
  if (answer !== 'approve' && answer !== 'reject') return undefined;
  if (typeof attempt !== 'number' || !Number.isInteger(attempt) || attempt > MAX_ATTEMPT) return undefined;
  return attempt >= (answer === 'reject' ? CLIENT_OVERFLOW : 0) ? { of, answer, attempt } : undefined;
}

/** The record whose approval begins the reviews of a kind. */
export function beginRecord(kind: string): JsonRecord & { readonly key: string } {
  return { kind: RULING_KIND, key: `begin/${kind}`, data: { begin: kind } };
}

/** The kind whose reviews a record begins; undefined for all other records. */
export function readBegin({ kind, key, data }: JsonRecord): string | undefined {
  const { begin, ...others } = data;
  if (kind !== RULING_KIND || Object.keys(others).length > 0) return undefined;
  return typeof begin === 'string' && RECORD_KIND_NAME.test(begin) && key === `begin/${begin}` ? begin : undefined;
}
