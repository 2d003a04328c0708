import type { Submitted } from '../client/messages.ts';
import { isPqError } from '../common/errors.ts';
import type { ArchiveReader } from '../node/archive/reader.ts';
import type { Freshness } from '../node/freshness.ts';
import { DIGEST_BYTES } from '../protocol/blocks/header.ts';
import { splitPayload } from '../protocol/blocks/payload.ts';
import { decodeProposal } from '../protocol/blocks/proposal.ts';

export interface ExpiredParts {
  readonly freshness: Pick<Freshness, 'catchUp' | 'require'>;
  readonly archive: Pick<ArchiveReader, 'byId'>;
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
  await freshness.catchUp(Math.max(...expiries));
  const refusals = new Map(submitted.refusals);
  for (const [k, i] of places.entries()) {
    try {
      if (archive.byId(submitted.ids.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES)) !== undefined)
        refusals.delete(i);
      else freshness.require({ undecidedAtMs: expiries[k]! });
    } catch (error) {
      if (!isPqError(error)) throw error;
      refusals.set(i, { code: error.code, message: error.message });
    }
  }
  return { ids: submitted.ids, refusals };
}
