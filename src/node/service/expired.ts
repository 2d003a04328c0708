import type { Refusal, Submitted } from '../../client/messages.ts';
import { isPqError } from '../../errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { splitPayload } from '../../protocol/blocks/payload.ts';
import { decodeProposal } from '../../protocol/blocks/proposal.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import { type Freshness, MAY_BE_BEHIND } from './freshness.ts';

/** A proposal is open for at most this long before its expiry, in milliseconds, whatever the parameters of its epoch were. */
const LONGEST_OPEN_MS = 24 * 60 * 60_000;

const FORGOTTEN: Refusal = {
  code: 'PROPOSAL_EXPIRED',
  message:
    'The expiry is in the past, and this node does not keep the decisions of that time: the record may have been approved. Ask another node.',
};

export interface ExpiredParts {
  readonly freshness: Pick<Freshness, 'pass'>;
  readonly archive: Pick<ArchiveReader, 'byId' | 'requireComplete' | 'keepsAllSince'>;
}

/**
 * Checks the refusals of expired proposals in a submitted payload. Such a refusal advises a later expiry, and a second payment would follow
 * if the proposal was approved. So it stays only if this node knows all commits up to the expiry, and none has a decision on the proposal.
 */
export async function checkExpired(parts: ExpiredParts, payload: Uint8Array, submitted: Submitted): Promise<Submitted> {
  const places = [...submitted.refusals].flatMap(([i, { code }]) => (code === 'PROPOSAL_EXPIRED' ? i : []));
  if (places.length === 0) return submitted;
  const { freshness, archive } = parts;
  const proposals = splitPayload(payload);
  const expiries = places.map((i) => decodeProposal(proposals[i]!).expiryMs);
  const isPast = await freshness.pass(Math.max(...expiries));
  const refusals = new Map(submitted.refusals);
  for (const [k, i] of places.entries()) {
    try {
      if (archive.byId(submitted.ids.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES)) !== undefined)
        refusals.delete(i);
      else if (!isPast) refusals.set(i, MAY_BE_BEHIND);
      else {
        archive.requireComplete();
        if (!archive.keepsAllSince(expiries[k]! - LONGEST_OPEN_MS)) refusals.set(i, FORGOTTEN);
      }
    } catch (error) {
      if (!isPqError(error)) throw error;
      refusals.set(i, { code: error.code, message: error.message });
    }
  }
  return { ids: submitted.ids, refusals };
}
