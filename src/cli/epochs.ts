/** The chain of epochs from genesis to the newest one. A node returns it, and this process checks every link. */
import type { Client } from '../client/client.ts';
import { verify } from '../crypto/verify.ts';
import { loadKernels } from '../kernels/load.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import {
  decodeEpochChain,
  type EpochLink,
  encodeEpochChain,
  encodeEpochLink,
  verifyEpochLink,
} from '../protocol/proofs/epoch-chain.ts';

export { MAX_CHAIN_BYTES } from '../protocol/proofs/epoch-chain.ts';

/** The committee after each link, in order. Throws the error of an invalid link. */
export async function committeesAlong(genesis: Committee, links: readonly EpochLink[]): Promise<Committee[]> {
  const committees: Committee[] = [];
  for (const link of links) {
    committees.push(await verifyEpochLink(loadKernels(), committees.at(-1) ?? genesis, link, verify));
  }
  return committees;
}

/** The committee of the newest epoch, and the encoded chain that proves it. Throws the error of an invalid link. */
export async function followEpochs(
  client: Pick<Client, 'epochs'>,
  genesis: Committee,
): Promise<{ readonly committee: Committee; readonly chain: Uint8Array }> {
  const links: EpochLink[] = [];
  let committee = genesis;
  for (;;) {
    const more = decodeEpochChain(await client.epochs(committee.epoch));
    if (more.length === 0) return { committee, chain: encodeEpochChain(links.map(encodeEpochLink)) };
    committee = (await committeesAlong(committee, more)).at(-1)!;
    links.push(...more);
  }
}
