import { randomBytes } from 'node:crypto';
import { DEFAULT_EXPIRY_MS, MAX_REMEMBERED_KEYS } from '../../api/limits.ts';
import { type JsonRecord, recordKey, recordProposal, SALT_BYTES } from '../../app/record-format.ts';
import { BoundedMap } from '../../bounded-map.ts';
import { concatBytes, equalBytes, toHex } from '../../bytes.ts';
import { PqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { encodeProposal, identifyProposal } from '../../protocol/blocks/proposal.ts';
import type { Proposal } from '../../protocol/types.ts';
import type { ApprovedKeys } from '../archive/approved-keys.ts';
import { type ArchivedDecision, proposalWith } from '../archive/archived-decision.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import type { NodeService } from './service.ts';

/** The newest decisions under a key that are searched for a rejection of the same record. */
const MAX_COMPARED_DECISIONS = 100;
/** Places of the table of recent keys, and the seconds for which a proposal may stay undecided after its expiry. */
const RECENT_KEY_PLACES = 1 << 19;
const DECIDED_WITHIN_SECONDS = 10;
/** No genesis document allows a later expiry. */
const MAX_RECENT_MS = 24 * 60 * 60_000;

export interface RecordOptions {
  /** Milliseconds since 1970. Default: in 25 s. */
  readonly expiryMs?: number | undefined;
  /** 16 bytes. Default: random, or with a key or an expiry made from the record with a secret of this node. */
  readonly salt?: Uint8Array | undefined;
  /** Has a record judged again that was rejected under its key. */
  readonly reconsider?: boolean | undefined;
}

/** A record with the same salt and expiry has the same id. */
export interface Made {
  readonly salt: Uint8Array;
  readonly expiryMs: number;
}

/** The proposal that a record has become. `decidedId`: it is an earlier one that is decided, and need not be submitted. */
export interface MadeProposal {
  readonly proposal: Proposal;
  readonly decidedId?: Uint8Array;
  /** Set for an undecided proposal with a key. */
  readonly remembered?: Remembered;
}

/** A proposal with a key that may be undecided. `id` is set when the node has taken it. */
interface Remembered extends Made {
  readonly name: string;
  id: Uint8Array | undefined;
}

export interface RecordMakerParts {
  readonly kernels: Kernels;
  readonly service: Pick<NodeService, 'rules' | 'unjudged' | 'answer' | 'reviews'>;
  readonly archive: Pick<ArchiveReader, 'byId' | 'byKey' | 'requireComplete'>;
  readonly keys: Pick<ApprovedKeys, 'winner'>;
  /** Throws `NODE_STARTING` if there may be decisions under keys that this node does not know. */
  readonly requireCurrent: () => void;
  /** Throws `NODE_STARTING` if there may be an approval that this node does not know. */
  readonly requireNewest: () => void;
  /** See `Identity`. */
  readonly saltKey: Uint8Array;
}

/**
 * Makes proposals of records. The same record under the same key becomes the same proposal again, unless that one expired. So a client
 * that did not hear an answer may repeat itself, at any node.
 */
export class RecordMaker {
  readonly #parts: RecordMakerParts;
  /** Proposals with a key that may be undecided. Keyed by the node's salt for the record. */
  readonly #made = new BoundedMap<string, Remembered>(MAX_REMEMBERED_KEYS);
  /** The time until which a proposal with a key of this place may be undecided, in seconds since 1970. Many keys share a place. */
  #recentKeys: Uint32Array | undefined;

  constructor(parts: RecordMakerParts) {
    this.#parts = parts;
  }

  /** Throws the codes of `recordProposal` and of the archive, `KIND_UNJUDGED`, and `KEY_TAKEN`, which names the `winner` in its data. */
  make(record: JsonRecord, options: RecordOptions = {}): MadeProposal {
    const { kernels, service, keys, requireCurrent, requireNewest } = this.#parts;
    // Without a key and an expiry, nothing marks a call as a repetition: equal records are separate proposals.
    const isRepeatable = record?.key !== undefined || options.expiryMs !== undefined;
    const { expiryMs = Date.now() + DEFAULT_EXPIRY_MS, salt = isRepeatable ? this.#saltOf : randomBytes(SALT_BYTES) } =
      options;
    const proposal = recordProposal(kernels, record, salt, expiryMs, service.rules);
    if (record.key === undefined) return { proposal: this.#judged(record, proposal) };
    const winner = keys.winner(proposal.sender);
    if (winner !== undefined) return this.#approved(winner, proposal, record.key);
    const name = toHex(options.salt === undefined ? saltIn(proposal) : this.#saltOf(textOf(proposal)));
    const open = this.#undecided(proposal, name);
    if (open !== undefined) return open;
    const rejected = options.reconsider === true ? undefined : this.#rejected(proposal);
    if (rejected !== undefined) {
      requireNewest();
      return rejected;
    }
    requireCurrent();
    this.#judged(record, proposal);
    const remembered = { name, salt: saltIn(proposal), expiryMs, id: undefined };
    this.#made.set(name, remembered);
    this.#recentKeys ??= new Uint32Array(RECENT_KEY_PLACES);
    const place = placeOf(proposal.sender);
    const until = Math.min(expiryMs, Date.now() + MAX_RECENT_MS) / 1000 + DECIDED_WITHIN_SECONDS;
    this.#recentKeys[place] = Math.max(this.#recentKeys[place]!, until);
    return { proposal, remembered };
  }

  /** True if a call surely repeats no earlier one. This costs much less than {@link make}, and says false for some new records too. */
  isNew({ kind, key }: JsonRecord, { expiryMs }: RecordOptions): boolean {
    if (typeof key !== 'string') return key === undefined && expiryMs === undefined;
    const { kernels, keys, archive } = this.#parts;
    const hash = recordKey(kernels, kind, key);
    if (1000 * (this.#recentKeys?.[placeOf(hash)] ?? 0) > Date.now()) return false;
    return keys.winner(hash) === undefined && archive.byKey(hash).next().done === true;
  }

  /** The proposal `winner`, if it has the same record as the decided proposal `loser`. Two nodes have taken that record at the same time then. */
  sameAs(loser: Uint8Array, winner: Uint8Array): Proposal | undefined {
    const { archive } = this.#parts;
    const [lost, won] = [archive.byId(loser)?.proposal(), archive.byId(winner)];
    return lost && won && this.#same(won, lost.proposal)?.proposal;
  }

  /** Call it when the node has answered a submit. `id`: undefined if it did not take the proposal; it may take it from another call. */
  submitted({ remembered }: MadeProposal, id: Uint8Array | undefined): void {
    if (remembered === undefined) return;
    remembered.id ??= id;
    if (id !== undefined) this.#made.set(remembered.name, remembered);
    else if (remembered.id === undefined && this.#made.get(remembered.name) === remembered)
      this.#made.delete(remembered.name);
  }

  /** Frees the memory of proposals that are over. The archive answers for them. */
  dropDecided(isPending: (id: Uint8Array) => boolean): void {
    const overMs = Date.now() - 1000 * DECIDED_WITHIN_SECONDS;
    this.#made.deleteOldestWhile(({ id, expiryMs }) => (id === undefined ? expiryMs < overMs : !isPending(id)));
  }

  /** Throws `KIND_UNJUDGED`. An earlier decision is returned even if this node has no model for its kind any more. */
  #judged(record: JsonRecord, proposal: Proposal): Proposal {
    const unjudged = this.#parts.service.unjudged(record);
    if (unjudged === null) return proposal;
    throw new PqError('KIND_UNJUDGED', unjudged, { kind: record.kind });
  }

  /** The proposal that this node made of the same record, while it waits for its decision. */
  #undecided(proposal: Proposal, name: string): MadeProposal | undefined {
    const made = this.#made.get(name);
    if (made === undefined) return undefined;
    const again = { ...proposal, expiryMs: made.expiryMs, body: concatBytes(made.salt, textOf(proposal)) };
    const { state } = this.#parts.service.answer(identifyProposal(this.#parts.kernels, encodeProposal(again)).id);
    // It is unknown while it is on its way to the node.
    if (state === 'pending' || (state === 'unknown' && made.expiryMs > Date.now()))
      return { proposal: again, remembered: made };
    this.#made.delete(name);
    return undefined;
  }

  /** The newest rejection of the same record under its key, or its case. */
  #rejected(proposal: Proposal): MadeProposal | undefined {
    for (const earlier of this.#parts.archive.byKey(proposal.sender).take(MAX_COMPARED_DECISIONS)) {
      const { decision } = earlier.decided;
      const stands = decision === 'REJECTED' || (decision === 'EXPIRED' && this.#parts.service.reviews.stands(earlier));
      const same = stands ? this.#same(earlier, proposal) : undefined;
      if (same !== undefined) return same;
    }
    return undefined;
  }

  /** The same record, if it was approved under this key as proposal `id`, maybe by way of another node. Throws `KEY_TAKEN`. */
  #approved(id: Uint8Array, proposal: Proposal, key: string): MadeProposal {
    const { archive } = this.#parts;
    const approved = archive.byId(id);
    if (approved === undefined) archive.requireComplete();
    const same = approved && this.#same(approved, proposal);
    if (same !== undefined) return same;
    const winner = toHex(id);
    const quoted = JSON.stringify(key);
    if (approved?.proposal() === undefined) {
      const deleted = `A record was approved under the key ${quoted}, as proposal ${winner}. This node no longer has its content: this may be your own record.`;
      throw new PqError('KEY_TAKEN', deleted, { winner });
    }
    const message = `Another record was approved under the key ${quoted}, as proposal ${winner}: choose another key.`;
    throw new PqError('KEY_TAKEN', message, { winner });
  }

  /** The earlier proposal, if the record of `proposal` has its id. Once its body is deleted, only the same salt can show that. */
  #same(earlier: ArchivedDecision, proposal: Proposal): MadeProposal | undefined {
    const text = textOf(proposal);
    const held = earlier.proposal()?.proposal;
    if (earlier.entry.proposalKind !== proposal.kind) return undefined;
    if (held !== undefined) {
      return equalBytes(textOf(held), text) ? { proposal: held, decidedId: earlier.decided.id } : undefined;
    }
    for (const salt of [saltIn(proposal), this.#saltOf(text)]) {
      const same = proposalWith(this.#parts.kernels, earlier.entry, concatBytes(salt, text));
      if (same !== undefined) return { proposal: same.proposal, decidedId: same.id };
    }
    return undefined;
  }

  readonly #saltOf = (text: Uint8Array): Uint8Array =>
    this.#parts.kernels.sha3_256(this.#parts.saltKey, text).slice(0, SALT_BYTES);
}

function placeOf(keyHash: Uint8Array): number {
  return (keyHash[0]! | (keyHash[1]! << 8) | (keyHash[2]! << 16)) % RECENT_KEY_PLACES;
}

export function saltIn({ body }: Proposal): Uint8Array {
  return body.slice(0, SALT_BYTES);
}

function textOf({ body }: Proposal): Uint8Array {
  return body.subarray(SALT_BYTES);
}
