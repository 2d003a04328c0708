import { MAX_WAIT_MS } from '../api/limits.ts';
import type { Outcome, RecordName } from '../api/outcome.ts';
import type { JsonRecord } from '../app/record-format.ts';
import type { HttpNode } from '../client/http-node.ts';
import { isPqError, PqError } from '../errors.ts';
import { type AnswerVerifier, provedOutcome } from './answer-verifier.ts';
import { type EpochsFrom, FollowingVerifier } from './following-verifier.ts';
import { fromBase64, type JsonProposal, outcomeOf } from './json-outcome.ts';

/** How long a node may take to decide on an earlier proposal of the same record. Milliseconds. */
const EARLIER_WAIT_MS = 10_000;

/** The fields of an outcome that a proof may leave uncovered. */
const UNPROVED = /^(?:votes(?:\.model|\.confidence)?|winner|kind|key|cursor|proposer|client|review)$/;

/** Makes outcomes of the answers of a node's API. It trusts only the genesis document. */
export class OutcomeChecker {
  readonly following: FollowingVerifier<AnswerVerifier>;
  readonly #verifier: AnswerVerifier;

  constructor(verifier: AnswerVerifier) {
    this.#verifier = verifier;
    this.following = new FollowingVerifier(verifier);
  }

  /**
   * The outcome of proposal `id`, with a decision only if its proof shows it. If a final answer has no proof, the node is asked for it.
   * Throws `PROOF_…`, `CERTIFICATE_…`, `SSZ_…` or `LEAF_…` when the node cannot prove what it said.
   */
  async check(node: HttpNode, answer: JsonProposal, id: string, signal?: AbortSignal): Promise<Outcome> {
    requireAbout(id, answer);
    if (answer.state !== 'FINAL') {
      const { state, problem } = answer;
      const open = { id, state: state === 'DECIDED' ? state : 'PENDING', accepted: false } as const;
      return { ...open, ...(problem && { problem }), verified: false };
    }
    // Expired before any commit held it: there is nothing to prove.
    if (answer.decision === 'EXPIRED' && Number(answer.commit ?? 0) === 0) {
      const expired = { decision: 'EXPIRED', reason: 'TIMEOUT', confidence: 0, commit: 0 } as const;
      return { id, state: 'FINAL', accepted: false, ...expired, verified: false };
    }
    let proving = answer.proof ? answer : await node.call<JsonProposal>('Get', { id, proof: true }, 0, signal);
    const verify = ({ proof, review }: JsonProposal) =>
      this.following.check((verifier) => verifier.verifyAnswer({ ...answer, proof, review }, { id }), epochsOf(node));
    const shown = await verify(proving).catch(async (error: unknown) => {
      if (!isPqError(error, 'PROOF_UNCOVERED')) throw error;
      proving = await node.call<JsonProposal>('Get', { id, checkpoint: error.data.range }, MAX_WAIT_MS, signal);
      return verify(proving);
    });
    const { proof, review } = outcomeOf(proving);
    const { votes, winner, salt, expiryMs, kind, key, cursor, proposer, client } = outcomeOf(answer);
    const unchecked = shown.unchecked.filter((field) => UNPROVED.test(field));
    return {
      ...provedOutcome(shown),
      ...(shown.record && { record: shown.record, salt: salt!, expiryMs: expiryMs! }),
      ...(answer.proof && proof && { proof }),
      ...(votes && { votes }),
      ...(winner && { winner }),
      ...(review && { review: { ...review, verified: shown.ruling !== undefined } }),
      ...(kind && { kind }),
      ...(key && { key }),
      ...(cursor && { cursor }),
      ...(proposer && { proposer }),
      ...(client && { client }),
      ...(unchecked.length > 0 && { unchecked }),
    };
  }

  /** Throws `PROOF_ID` unless the node has answered a submission with an earlier proposal of the same record. */
  async requireEarlier(node: HttpNode, answer: JsonProposal, record: JsonRecord, signal?: AbortSignal): Promise<void> {
    const { id } = answer;
    if (record.key === undefined) throw otherProposal(id);
    this.#verifier.recordOf(id, await withSalt(node, answer, signal), record);
  }
}

/**
 * A record that was proposed before under its key keeps the id, the salt and the expiry of that time. Older nodes name the last two only
 * with the votes, so the call may wait for the decision.
 */
export async function withSalt<Answer extends Pick<JsonProposal, 'id' | 'salt' | 'expireTime'>>(
  node: HttpNode,
  answer: Answer,
  signal?: AbortSignal,
): Promise<Answer | JsonProposal> {
  if (answer.salt !== undefined) return answer;
  const request = { id: answer.id, votes: true, wait: `${EARLIER_WAIT_MS / 1000}s` };
  return node.call<JsonProposal>('Get', request, EARLIER_WAIT_MS, signal);
}

/** Throws `PROOF_ID` unless a final outcome is about this kind and key. If it was verified, its proof must cover them. */
export function requireUnder({ kind, key }: RecordName, outcome: Outcome): void {
  const isNamed =
    outcome.kind === kind && outcome.key === key && !outcome.unchecked?.some((field) => /^(?:kind|key)$/.test(field));
  // A proposal that no commit holds has neither of them.
  if (!isNamed && outcome.state === 'FINAL' && (outcome.commit !== 0 || outcome.decision !== 'EXPIRED'))
    throw otherProposal(outcome.id);
}

/** Throws `PROOF_ID` for an answer with another id. */
export function requireAbout(id: string, answer: JsonProposal): void {
  if (answer.id !== id) throw otherProposal(id);
}

export function otherProposal(id: string): PqError {
  return new PqError('PROOF_ID', 'The node answered about another record than the one asked for.', { id });
}

export function epochsOf(node: HttpNode): EpochsFrom {
  return async (epoch) =>
    fromBase64((await node.call<{ readonly chain?: string }>('Epochs', { epoch }, 0)).chain ?? '');
}
