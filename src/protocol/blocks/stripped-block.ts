/** Stripped blocks are blocks whose records have lost their bodies. This file makes them and recognises them. */
import { concatBytes } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { OFFSET_BYTES } from '../ssz.ts';
import { BLOCK_FIXED_BYTES, decodeOldBlock } from './block.ts';
import { PAYLOAD_BYTES_AT } from './header.ts';
import { encodePayload } from './payload.ts';
import { strippedProposal } from './proposal.ts';

/**
 * The encoding of a block after the bodies of its records were deleted; `bytes` itself if nothing in it can be deleted. Header, digest and
 * signature stay as they are. Throws as {@link decodeOldBlock}.
 */
export function stripBlock(kernels: Kernels, bytes: Uint8Array): Uint8Array {
  const payloadAt = bytes.length < BLOCK_FIXED_BYTES ? bytes.length : payloadStart(bytes);
  if (bytes.length - payloadAt <= OFFSET_BYTES) return bytes;
  const proposals = decodeOldBlock(kernels, bytes).payload.all();
  const leaves = proposals.map(strippedProposal);
  if (leaves.every((leaf, i) => leaf === proposals[i]!.bytes)) return bytes;
  return concatBytes(bytes.subarray(0, payloadAt), encodePayload(leaves));
}

/** True when an encoded block has a smaller payload than its header names, because bodies of records were deleted. Checks nothing else. */
export function isStripped(bytes: Uint8Array): boolean {
  const at = BLOCK_FIXED_BYTES + PAYLOAD_BYTES_AT;
  if (bytes.length < at + 4) return false;
  const named = new DataView(bytes.buffer, bytes.byteOffset).getUint32(at, true);
  return named > bytes.length - payloadStart(bytes);
}

function payloadStart(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(BLOCK_FIXED_BYTES - OFFSET_BYTES, true);
}
