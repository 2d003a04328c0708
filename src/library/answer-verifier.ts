/** Holds a node's answer against its proof. `pq verify`, both clients and the page use this one check. It runs in a browser too. */
import type { Outcome } from '../api/outcome.ts';
import type { ReviewAnswer } from '../api/review.ts';
import { RECEIPT, receiptName } from '../app/application.ts';
import { type JsonRecord, recordKey, recordProposal, recordText } from '../app/record-format.ts';
import { readRuling, rulingRecord } from '../app/ruling-format.ts';
import { toHex } from '../bytes.ts';
import { isPqError, PqError } from '../errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { encodeProposal, identifyProposal } from '../protocol/blocks/proposal.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { CONFIDENCE_MAX } from '../protocol/constants.ts';
import { cursorText } from '../protocol/cursor.ts';
import { type VerifiedDecision, type VerifiedEntry, Verifier } from '../protocol/proofs/verifier.ts';
import type { DecisionRules } from '../protocol/types.ts';
import { fromBase64 } from './json-outcome.ts';

/** A submitted record. The same salt and expiry in every repetition make it the same proposal at every node. */
export interface Submission {
  readonly record: JsonRecord;
  readonly salt: Uint8Array;
  readonly expiryMs: number;
}

/** The proposal that the caller of {@link AnswerVerifier.verifyAnswer} has asked about. */
export interface ExpectedAnswer {
  /** Its id, in hex. */
  readonly id?: string | undefined;
  /** Its record. The answer must then have the salt and the expiry, as it does with the option `votes`. */
  readonly record?: JsonRecord | undefined;
}

/** The result of a valid answer. */
export interface VerifiedAnswer extends VerifiedDecision {
  /** True if the proof shows that the proposal was approved and carried out. */
  readonly accepted: boolean;
  /** The record whose hash is the id. Absent if neither the answer nor the caller has named one. */
  readonly record?: JsonRecord;
  /** The ruling on an undecided record, if the answer has one. Its own proof was checked too. */
  readonly ruling?: { readonly id: string; readonly answer: ReviewAnswer; readonly commit: number };
  /** The fields of the answer that no proof covers, such as `winner`, and `votes` without an archive proof. They are only the word of the node. */
  readonly unchecked: readonly string[];
}

type Fields = Readonly<Record<string, unknown>>;

/** The fields of an answer that make its id. */
const SUBMISSION_FIELDS = ['record', 'salt', 'expiryMs', 'expireTime'];
/** The fields of an answer that speak of a decision. */
export const DECISION_FIELDS = ['id', 'state', 'accepted', 'decision', 'reason', 'confidence', 'execution', 'record'];
/** The fields by which a decision is found. A proof covers some of them. */
const INDEX_FIELDS = ['kind', 'key', 'decideTime', 'decidedMs', 'cursor', 'proposer'];
/** The fields of a vote that an archive proof covers. */
const VOTE_FIELDS = ['validator', 'verdict'];
/** The fields of a review that the proof of its ruling covers. */
const RULING_FIELDS = ['state', 'answer', 'ruling', 'evidence', 'verified'];
const CHECKED_NAMES = new Map(
  [
    DECISION_FIELDS,
    SUBMISSION_FIELDS,
    INDEX_FIELDS,
    VOTE_FIELDS,
    RULING_FIELDS,
    ['review', 'commit', 'verified', 'proof', 'votes'],
  ]
    .flat()
    .map((name) => [folded(name), name]),
);

/** The id of a record's proposal in a chain with these rules. Throws `RECORD_…` for a record that no node takes. */
export function idOf(kernels: Kernels, rules: DecisionRules, { record, salt, expiryMs }: Submission): string {
  const proposal = recordProposal(kernels, record, salt, expiryMs, rules);
  return toHex(identifyProposal(kernels, encodeProposal(proposal)).id);
}

/** A {@link Verifier} that also checks whole answers of a node. `openVerifier` makes it. */
export class AnswerVerifier extends Verifier {
  readonly #kernels: Kernels;
  readonly #rules: DecisionRules;

  constructor(kernels: Kernels, genesis: unknown, checkpoint?: unknown) {
    super(kernels, genesis, checkpoint);
    this.#kernels = kernels;
    this.#rules = (genesis as Genesis).application.decide ?? {};
  }

  /**
   * Checks an answer with a `proof`: the parsed JSON of `Get`, or the outcome of `get`. The proof must be about the expected proposal, a
   * record in the answer must hash to its id, and every field that the proof covers must have the proved value.
   *
   * Throws `PROOF_NONE` without a proof, `PROOF_ID` for an answer about another proposal, `PROOF_MISMATCH` for a field that differs from
   * the proof, and the codes of {@link Verifier.verifyProof}.
   */
  async verifyAnswer(answer: object, expected: ExpectedAnswer = {}): Promise<VerifiedAnswer> {
    const said = fieldsOf(answer);
    const proof = bytesOf(said.proof);
    if (proof === undefined || proof.length === 0) {
      throw new PqError(
        'PROOF_NONE',
        'The answer has no proof: ask for it with "proof": true once the state is FINAL.',
      );
    }
    const shown = await this.verifyProof(proof, expected.id);
    const outcome = provedOutcome(shown);
    const record = this.recordOf(outcome.id, said, expected.record);
    const proved: Fields = { execution: undefined, ...outcome, ...this.#indexFields(shown, record, said) };
    for (const [field, value] of Object.entries(proved)) {
      // JSON has 64-bit numbers as text.
      if (!(field in said) || said[field] === value || (field === 'commit' && said[field] === String(value))) continue;
      throw mismatch(field, value);
    }
    const review = fieldsOf(said.review ?? {});
    const ruling = await this.#rulingOf(shown, review);
    const checked = ['proof', ...Object.keys(proved), ...(record === undefined ? [] : SUBMISSION_FIELDS)];
    const unchecked = Object.keys(said).flatMap((field) => {
      if (field === 'votes' && shown.archived !== undefined) return uncheckedOfVotes(said.votes, shown.archived.votes);
      if (field === 'review' && ruling !== undefined)
        return Object.keys(review).flatMap((name) => (RULING_FIELDS.includes(name) ? [] : `review.${name}`));
      return checked.includes(field) ? [] : field;
    });
    return { ...shown, accepted: outcome.accepted, ...(record && { record }), ...(ruling && { ruling }), unchecked };
  }

  /** The ruling of a review that states an answer. It must be about this undecided record, follow it, and have been carried out. */
  async #rulingOf(undecided: VerifiedDecision, review: Fields): Promise<VerifiedAnswer['ruling']> {
    if (review.answer === undefined && review.evidence === undefined) return undefined;
    const refuse = (why: string): never => {
      throw new PqError('PROOF_MISMATCH', `The ruling of the answer ${why}: do not use this answer.`, {
        field: 'review',
      });
    };
    const evidence = fieldsOf(review.evidence ?? {});
    const shown = await this.verifyProof(bytesOf(evidence.proof) ?? refuse('has no proof'));
    const answer = review.answer === 'APPROVE' || review.answer === 'REJECT' ? review.answer : refuse('has no answer');
    const { id: of, decision, reason } = undecided.decision;
    const record = rulingRecord({
      of,
      answer: answer === 'APPROVE' ? 'approve' : 'reject',
      attempt: Number(evidence.attempt ?? 0),
    });
    const { id, accepted } = provedOutcome(shown);
    if (!readRuling(record) || !this.#hashesTo(id, record, evidence) || (review.ruling ?? id) !== id)
      refuse('is about another record, or says something else');
    if (!accepted || review.state !== 'RULED') refuse('was not carried out');
    if (decision !== 'EXPIRED' || reason !== 'SPLIT' || shown.commit.index <= undecided.commit.index)
      refuse('does not follow an undecided record');
    return { id, answer, commit: shown.commit.index };
  }

  /**
   * The record of proposal `id`: the expected one, or else that of the answer. Throws `PROOF_ID` and `PROOF_MISMATCH` unless it hashes
   * to the id, with the salt and the expiry of the answer.
   * @internal
   */
  recordOf(id: string, answer: object, expected?: JsonRecord): JsonRecord | undefined {
    const said = fieldsOf(answer);
    const shown = said.record === undefined ? undefined : (withoutEmpty(said.record) as unknown as JsonRecord);
    if (shown !== undefined && !this.#hashesTo(id, shown, said)) {
      const message =
        'The record of the answer, with its salt and expiry, is not the one that was decided: do not use this answer.';
      throw new PqError('PROOF_MISMATCH', message, { field: 'record' });
    }
    if (expected !== undefined && !this.#hashesTo(id, expected, said)) {
      throw new PqError('PROOF_ID', 'The node has not shown that its answer is about the record that was asked for.', {
        id,
      });
    }
    const record = expected ?? shown;
    // The text that was hashed, and nothing besides it.
    return record && (JSON.parse(recordText(record)) as JsonRecord);
  }

  /** The proved values of {@link INDEX_FIELDS}, in the answer's form where that is the same value. Throws `PROOF_MISMATCH`. */
  #indexFields({ commit, position, archived }: VerifiedDecision, record: JsonRecord | undefined, said: Fields): Fields {
    const { kind, key, decideTime } = said;
    const isTime = typeof decideTime === 'string' && Date.parse(decideTime) === commit.timestampMs;
    const isHashed =
      record === undefined && archived !== undefined && typeof kind === 'string' && typeof key === 'string';
    if (isHashed && toHex(recordKey(this.#kernels, kind, key)) !== archived.keyHash) {
      throw mismatch('key', undefined);
    }
    return {
      decideTime: isTime ? decideTime : new Date(commit.timestampMs).toISOString(),
      ...(record && { kind: record.kind, key: record.key }),
      ...(isHashed && { kind, key }),
      ...(archived && { proposer: archived.proposer }),
      cursor: cursorText({ commit: commit.index, position }),
    };
  }

  #hashesTo(id: string, record: JsonRecord, said: Fields): boolean {
    const salt = bytesOf(said.salt);
    const timeMs = typeof said.expireTime === 'string' ? Date.parse(said.expireTime) : said.expireTime;
    const expiryMs = said.expiryMs ?? timeMs;
    if (salt === undefined || typeof expiryMs !== 'number' || (timeMs ?? expiryMs) !== expiryMs) return false;
    try {
      return idOf(this.#kernels, this.#rules, { record, salt, expiryMs }) === id;
    } catch (error) {
      // A record that cannot be encoded has no id.
      if (isPqError(error)) return false;
      throw error;
    }
  }
}

function mismatch(field: string, proved: unknown): PqError {
  const message = `The field "${field}" of the answer is not what the proof shows, which is ${field === 'key' ? 'another one' : (proved ?? 'none')}: do not use this answer.`;
  return new PqError('PROOF_MISMATCH', message, { field, proved });
}

/** The fields of an answer's votes that an archive proof does not cover. Throws `PROOF_MISMATCH` unless voters and verdicts are the proved ones. */
function uncheckedOfVotes(said: unknown, proved: VerifiedEntry['votes']): string[] {
  const votes = Array.isArray(said) ? said.map((vote) => fieldsOf(vote as object)) : [];
  const isProved = ({ validator, verdict }: Fields, i: number): boolean =>
    validator === proved[i]!.validator && verdict === proved[i]!.verdict;
  if (votes.length !== proved.length || !votes.every(isProved)) {
    const message = 'The votes of the answer are not those that the proof shows: do not use this answer.';
    throw new PqError('PROOF_MISMATCH', message, { field: 'votes', proved });
  }
  const others = votes.flatMap((vote) => Object.keys(vote)).filter((field) => !VOTE_FIELDS.includes(field));
  return Array.from(new Set(others), (field) => `votes.${field}`);
}

/** Every field of an outcome that a proof covers, with the proved value. */
export function provedOutcome({ decision: decided, commit }: VerifiedDecision): Outcome {
  const { id, decision, reason, confidence, receipt } = decided;
  const isApproved = decision === 'APPROVED';
  return {
    id,
    state: 'FINAL',
    accepted: isApproved && receipt === RECEIPT.OK,
    decision,
    reason,
    confidence: confidence / CONFIDENCE_MAX,
    commit: commit.index,
    decidedMs: commit.timestampMs,
    ...(isApproved && { execution: receiptName(receipt) }),
    verified: true,
  };
}

/** The name under which a field is checked. The schema has `expire_time`, and parsers such as Go's read `Accepted` as `accepted`. */
export function checkedName(name: string): string {
  return CHECKED_NAMES.get(folded(name)) ?? name;
}

function folded(name: string): string {
  return name
    .normalize('NFKC')
    .toUpperCase()
    .replace(/[\s_\p{Cf}-]/gu, '');
}

/** The fields that say something, by {@link checkedName}. Throws `PROOF_MISMATCH` if one is there in two spellings. */
export function fieldsOf(answer: object): Fields {
  const fields = new Map<string, unknown>();
  for (const [name, value] of Object.entries(withoutEmpty(answer))) {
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
function withoutEmpty(fields: unknown): Fields {
  const isEmpty = (value: unknown): boolean => (value ?? '') === '' || (Array.isArray(value) && value.length === 0);
  return Object.fromEntries(Object.entries(fields ?? {}).filter(([, value]) => !isEmpty(value)));
}

/** Undefined for anything but bytes and base64. */
function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  try {
    return typeof value === 'string' ? fromBase64(value) : undefined;
  } catch {
    return undefined;
  }
}
