import { randomBytes } from 'node:crypto';
import { DEFAULT_EXPIRY_MS, MAX_REMEMBERED_KEYS } from '../../api/limits.ts';
import { type JsonRecord, recordProposal, SALT_BYTES } from '../../app/record-format.ts';
import { BoundedMap } from '../../bounded-map.ts';
import { concatBytes, equalBytes, toHex } from '../../bytes.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import { isPqError, PqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { encodeProposal, identifyProposal } from '../../protocol/blocks/proposal.ts';
import type { Proposal } from '../../protocol/types.ts';
import type { NodeService } from './service.ts';

export interface RecordOptions {
  /** Milliseconds since 1970. Default: in 25 s. */
  readonly expiryMs?: number | undefined;
  /** 16 bytes. Default: random, or with a key or an expiry made from the record with a secret of this node. */
  readonly salt?: Uint8Array | undefined;
}

/** A record with the same salt and expiry has the same id. */
export interface Made {
  readonly salt: Uint8Array;
  readonly expiryMs: number;
}

/**
 * Makes proposals of records. The same record under the same key becomes the same proposal again, unless that one expired. So a client
 * that did not hear an answer may repeat itself.
 */
export class RecordMaker {
  readonly #kernels: Kernels;
  readonly #service: NodeService;
  readonly #saltKey: Uint8Array;
  /** Keyed by the node's own salt, which depends on the whole record. */
  readonly #made = new BoundedMap<string, Made>(MAX_REMEMBERED_KEYS);

  /** `saltKey`: see `Identity`. */
  constructor(kernels: Kernels, service: NodeService, saltKey: Uint8Array) {
    this.#kernels = kernels;
    this.#service = service;
    this.#saltKey = saltKey;
  }

  /** Throws the codes of `recordProposal`, `KIND_UNJUDGED` and `KEY_TAKEN`, which names the `winner` in its data. */
  async make(record: JsonRecord, options: RecordOptions = {}): Promise<Proposal> {
    // Without a key and an expiry, nothing marks a call as a repetition: equal records are separate proposals.
    const isRepeatable = record?.key !== undefined || options.expiryMs !== undefined;
    const { expiryMs = Date.now() + DEFAULT_EXPIRY_MS, salt = isRepeatable ? this.#saltOf : randomBytes(SALT_BYTES) } =
      options;
    const proposal = recordProposal(this.#kernels, record, salt, expiryMs, this.#service.rules);
    const unjudged = this.#service.unjudged(record);
    if (unjudged !== null) throw new PqError('KIND_UNJUDGED', unjudged, { kind: record.kind });
    if (record.key === undefined) return proposal;
    const name = this.#nameOf(proposal);
    const before = this.#again(proposal, name);
    if (before !== undefined) return before;
    const winner = this.winner(proposal.sender);
    if (winner !== undefined) return this.#approved(winner, proposal, record.key);
    // There was no wait up to here. So if two calls have the same record, the second one finds the proposal of the first.
    this.#made.set(name, { salt: proposal.body.slice(0, SALT_BYTES), expiryMs });
    return proposal;
  }

  /** The node did not take this proposal. */
  forget(proposal: Proposal): void {
    this.#made.delete(this.#nameOf(proposal));
  }

  /** The id of the record that was approved under a key; `key` is the `sender` field of its proposal. */
  winner(key: Uint8Array): Uint8Array | undefined {
    if (key.length === 0) return undefined;
    try {
      const { found, value } = this.#service.query('/records/key', key);
      return found ? value : undefined;
    } catch (error) {
      // A chain without records has no keys.
      if (isPqError(error, 'APP_QUERY_UNKNOWN')) return undefined;
      throw error;
    }
  }

  /** The proposal that was made of the same record last; undefined if there is none, or if it expired. */
  #again(proposal: Proposal, name: string): Proposal | undefined {
    const made = this.#made.get(name);
    if (made === undefined) return undefined;
    const body = concatBytes(made.salt, textOf(proposal));
    const again = { ...proposal, expiryMs: made.expiryMs, body };
    const answer = this.#service.answer(identifyProposal(this.#kernels, encodeProposal(again)).id);
    if ('index' in answer) return answer.decided.decision === 'EXPIRED' ? undefined : again;
    // Unknown while it is on its way to the node.
    return answer.state === 'pending' || made.expiryMs > Date.now() ? again : undefined;
  }

  /** The same record, if it was approved under this key as proposal `id`, maybe by way of another node. Throws `KEY_TAKEN`. */
  async #approved(id: Uint8Array, proposal: Proposal, key: string): Promise<Proposal> {
    const approved = (await this.#service.votes(id))?.proposal.proposal;
    if (approved !== undefined && equalBytes(textOf(approved), textOf(proposal))) return approved;
    const winner = toHex(id);
    const quoted = JSON.stringify(key);
    if (approved === undefined || approved.deletedBytes !== undefined) {
      const deleted = `A record was approved under the key ${quoted}, as proposal ${winner}. This node no longer has its content: this may be your own record.`;
      throw new PqError('KEY_TAKEN', deleted, { winner });
    }
    const message = `Another record was approved under the key ${quoted}, as proposal ${winner}: choose another key.`;
    throw new PqError('KEY_TAKEN', message, { winner });
  }

  #nameOf(proposal: Proposal): string {
    return toHex(this.#saltOf(textOf(proposal)));
  }

  readonly #saltOf = (text: Uint8Array): Uint8Array => sha3_256(this.#saltKey, text).subarray(0, SALT_BYTES);
}

function textOf({ body }: Proposal): Uint8Array {
  return body.subarray(SALT_BYTES);
}
