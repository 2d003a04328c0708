/** Records of labels: a member tells all others which decided records should have been rejected, and which approved. */
import { concatBytes, utf8 } from '../common/bytes.ts';
import { sha3_256 } from '../crypto/bytes.ts';
import { DIGEST_BYTES } from '../protocol/blocks/header.ts';
import type { Proposal } from '../protocol/types.ts';
import { type JsonRecord, LABELS_KIND, saltIn } from './record-format.ts';

export { LABELS_KIND };
/** The kind in which `pq client` gives the labels of its samples to a development network. No model is meant for it. */
export const SAMPLE_LABELS_KIND = 'devnet.samples';
/** So many ids fit into one record beside the signature. */
export const MAX_LABELS_PER_RECORD = 80;
const SIGNING_PREFIX = utf8('pq/labels/1');

export interface PublishedLabel {
  /** Any proposal id of the labelled record. Nobody has checked that there is such a proposal. */
  readonly id: Uint8Array;
  readonly reject: boolean;
}

export interface MemberLabels {
  /** The member's name in the committee. */
  readonly member: string;
  /**
   * If a member labels a record twice, the label with the higher order counts. If the orders are equal, the later label counts. The order is
   * the member's time in milliseconds since 1970. It may not exceed the proposal's expiry, so a label that was signed with a stolen key
   * can be replaced later.
   */
  readonly order: number;
  readonly labels: readonly PublishedLabel[];
}

/** The record without a key that carries signed labels. Its lists of ids and its signature are in base64. */
export function labelsRecord(content: MemberLabels, signature: Uint8Array): JsonRecord {
  return { kind: LABELS_KIND, data: { ...fieldsOf(content), signature: base64Of(signature) } };
}

/** The content of a record of labels, whose signature is not checked. Undefined unless the record has exactly the prescribed fields. */
export function readLabels({
  kind,
  key,
  data,
}: JsonRecord): { content: MemberLabels; signature: Uint8Array } | undefined {
  const { member, order, approve, reject, signature: signatureText, ...others } = data;
  if (kind !== LABELS_KIND || key !== undefined || Object.keys(others).length > 0) return undefined;
  if (typeof member !== 'string' || typeof order !== 'number' || !Number.isInteger(order) || order < 0)
    return undefined;
  const [good, bad, signature] = [labelsOf(approve, false), labelsOf(reject, true), bytesOf(signatureText)];
  if (good === undefined || bad === undefined || signature === undefined) return undefined;
  const labels = [...good, ...bad];
  if (labels.length === 0 || labels.length > MAX_LABELS_PER_RECORD) return undefined;
  return { content: { member, order, labels }, signature };
}

/** The hash that a member signs. It covers all that makes the proposal's id, so nobody can propose the same labels again under another id. */
export function labelsDigest(
  chainId: Uint8Array,
  proposal: Pick<Proposal, 'kind' | 'expiryMs' | 'body'>,
  content: MemberLabels,
): Uint8Array {
  const { member, order, approve, reject } = fieldsOf(content);
  const text = JSON.stringify([proposal.kind, proposal.expiryMs, member, order, approve, reject]);
  return sha3_256(SIGNING_PREFIX, chainId, saltIn(proposal), utf8(text));
}

function fieldsOf({ member, order, labels }: MemberLabels) {
  const idsOf = (wanted: boolean): string =>
    base64Of(concatBytes(...labels.filter(({ reject }) => reject === wanted).map(({ id }) => id)));
  return { member, order, approve: idsOf(false), reject: idsOf(true) };
}

function labelsOf(text: unknown, reject: boolean): PublishedLabel[] | undefined {
  const ids = bytesOf(text);
  if (ids === undefined || ids.length % DIGEST_BYTES !== 0) return undefined;
  const idAt = (i: number): Uint8Array => ids.slice(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES);
  return Array.from({ length: ids.length / DIGEST_BYTES }, (_, i) => ({ id: idAt(i), reject }));
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

/** Undefined unless the text is the one spelling of its bytes. Another spelling would give the same labels another id. */
function bytesOf(text: unknown): Uint8Array | undefined {
  const bytes = typeof text === 'string' ? new Uint8Array(Buffer.from(text, 'base64')) : undefined;
  return bytes && base64Of(bytes) === text ? bytes : undefined;
}
