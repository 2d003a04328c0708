import { loadKernels } from '../../src/kernels/load.ts';
import { buildBlock, headerPreimage } from '../../src/protocol/blocks/block.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';

const kernels = loadKernels();

/** An unsigned block with the bytes for a signer. Another `timestampMs` gives another block of the same round. */
export function headerOf(
  round: number,
  { epoch = 0, timestampMs = 1, chain = 1, chainId = new Uint8Array(32).fill(chain) } = {},
) {
  const draft = {
    ...{ version: 2, chainId, epoch, round, author: 0, timestampMs },
    ...{ confidence: 0, modelId: new Uint8Array(32), parents: [], votes: [] },
    commitVotes: [{ index: 1, digest: new Uint8Array(32).fill(9) }],
  };
  const block = buildBlock(kernels, draft as never, Payload.of(kernels, []));
  return { block, digest: block.ref.digest, preimage: headerPreimage(kernels, block) };
}
