/** Proposals of the learning module. Members of the committee make them. They are approved by rule, and models do not judge them. */
import { utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { SIGNATURE_BYTES } from '../../protocol/constants.ts';
import { byteList, container, struct, uint, vector } from '../../protocol/ssz-types.ts';
import type { Proposal } from '../../protocol/types.ts';
import { PROPOSAL_VERSION } from '../application.ts';

export const GRADIENT_KIND = 128;
export const LABEL_KIND = 129;
export const ADOPTION_KIND = 130;
export const ROLLBACK_KIND = 131;
export const LEARNING_CONTEXT = 'photon-quasar/learning/1';

const SIGNING_PREFIX = utf8('pq/learning/1');
const KEY_PREFIX = utf8('pq/learning/key/1');
const DIGEST_BYTES = 32;
const CHANGE = struct({ model: uint(8), state: vector(DIGEST_BYTES) });
const GRADIENT = container({ model: uint(8), state: vector(DIGEST_BYTES), code: byteList() });
const LABEL = container({ model: uint(8), proposal: vector(DIGEST_BYTES), reject: uint(8), source: byteList() });
const SIGNED_HEAD = struct({ version: uint(8), kind: uint(16), expiryMs: uint(64) });
const SENDER_BYTES = 2;
const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A member's gradient of its own examples, computed at the head of the model. */
export interface GradientBody {
  readonly kind: typeof GRADIENT_KIND;
  /** Place of the model in genesis. */
  readonly model: number;
  /** Hash of the state that the gradient was computed at. */
  readonly state: Uint8Array;
  readonly code: Uint8Array;
}

/** A member's label for a decided proposal: whether it should have been rejected. */
export interface LabelBody {
  readonly kind: typeof LABEL_KIND;
  readonly model: number;
  readonly proposal: Uint8Array;
  readonly reject: boolean;
  /** JSON of the values that the model reads of the proposal. With it, the evidence remains when bodies are deleted. */
  readonly source: string;
}

/** A proposal to bring the head into force, or to return to an earlier state. */
export interface ChangeBody {
  readonly kind: typeof ADOPTION_KIND | typeof ROLLBACK_KIND;
  readonly model: number;
  readonly state: Uint8Array;
}

export type LearningBody = GradientBody | LabelBody | ChangeBody;
/** `author`: place in the committee; null for rollbacks, which nobody signs. */
export type LearningProposal = LearningBody & { readonly author: number | null };

export function encodeBody(body: LearningBody): Uint8Array {
  if (body.kind === LABEL_KIND)
    return LABEL.encode({ ...body, reject: Number(body.reject), source: utf8(body.source) });
  return body.kind === GRADIENT_KIND ? GRADIENT.encode(body) : CHANGE.encode(body);
}

/** The unsigned proposal of a body. */
export function learningProposal(
  body: LearningBody,
  author: number | null,
  expiryMs: number,
): Omit<Proposal, 'signature'> {
  const sender = author === null ? new Uint8Array(0) : uint(16).encode(author);
  return { version: PROPOSAL_VERSION, kind: body.kind, expiryMs, sender, body: encodeBody(body) };
}

/** The digest that the author signs, with {@link LEARNING_CONTEXT}. The chain id makes the signature invalid on every other chain. */
export function learningDigest(
  kernels: Kernels,
  chainId: Uint8Array,
  proposal: Omit<Proposal, 'signature'>,
): Uint8Array {
  return kernels.sha3_256(SIGNING_PREFIX, chainId, SIGNED_HEAD.encode(proposal), proposal.sender, proposal.body);
}

/** Decodes a proposal. Returns null when it is not a valid encoding. Pure; never throws. */
export function readLearning({ version, kind, sender, body, signature }: Proposal): LearningProposal | null {
  if (version !== PROPOSAL_VERSION) return null;
  // The signature makes the id of a proposal unpredictable. Otherwise a liar could propose an adoption of the others before they know the
  // state, and they would reject it once and for all.
  const isSigned = kind !== ROLLBACK_KIND;
  if (sender.length !== (isSigned ? SENDER_BYTES : 0) || signature.length !== (isSigned ? SIGNATURE_BYTES : 0))
    return null;
  try {
    const author = isSigned ? sender[0]! + 256 * sender[1]! : null;
    if (kind === GRADIENT_KIND) return { kind, author, ...GRADIENT.decode(body) };
    if (kind === ADOPTION_KIND || kind === ROLLBACK_KIND) return { kind, author, ...CHANGE.decode(body) };
    if (kind !== LABEL_KIND) return null;
    const { model, proposal, reject, source } = LABEL.decode(body);
    return reject > 1 ? null : { kind, author, model, proposal, reject: reject === 1, source: text.decode(source) };
  } catch (error) {
    // Not SSZ, or not UTF-8.
    if (isPqError(error) || error instanceof TypeError) return null;
    throw error;
  }
}

/**
 * The conflict key. It allows one gradient and one adoption per author and state, one label per author and proposal, and one rollback to a
 * state.
 */
export function learningKey(
  kernels: Kernels,
  proposal: Pick<Proposal, 'kind' | 'sender'>,
  body: LearningBody,
): Uint8Array {
  const subject = body.kind === LABEL_KIND ? body.proposal : body.state;
  return kernels.sha3_256(KEY_PREFIX, Uint8Array.of(proposal.kind, body.model), proposal.sender, subject);
}
