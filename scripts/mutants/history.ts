/** Breakages of the decision archive, of seals and checkpoints, and of snapshots from peers. */
import type { Mutant } from '../mutants.ts';

export const HISTORY_MUTANTS: readonly Mutant[] = [
  {
    name: 'history: a stop saves the state of a failed write',
    file: 'node/archive/archive.ts',
    from: 'this.#failure ??= { error };',
    to: 'void error;',
    tests: ['node/archive/failures'],
  },
  {
    name: 'history: the keys of a segment that is given up count as never approved',
    file: 'node/archive/fetcher.ts',
    from: 'archive.loseKeys();',
    to: '',
    tests: ['node/archive/failures'],
  },
  {
    name: 'history: the keys of a damaged old segment count as never approved',
    file: 'node/archive/upkeep.ts',
    from: 'if (!hasAllKeys) archive.loseKeys();',
    to: '',
    tests: ['node/archive/failures'],
  },
  {
    name: 'history: fetched entries are not compared with their root',
    file: 'node/archive/fetcher.ts',
    from: ' || !equalBytes(fromHex(footer.root), summary.root)',
    to: '',
    tests: ['node/archive/exchange'],
  },
  {
    name: 'history: one peer is believed about a segment without a seal',
    file: 'node/archive/fetcher.ts',
    from: 'matching(held, validity,',
    to: 'matching(held, 1,',
    tests: ['node/archive/exchange'],
  },
  {
    name: 'history: the seal of an ended epoch is enough for a segment',
    file: 'node/archive/fetcher.ts',
    from: 'head.signingEpoch === epoch || nameOf(head) === agreed',
    to: 'true',
    tests: ['node/archive/false-seals'],
  },
  {
    name: 'history: less than a quorum is enough',
    file: 'protocol/proofs/seal.ts',
    from: 'if (stake >= committee.quorum) return stake;',
    to: 'if (stake >= committee.validity) return stake;',
    tests: ['node/archive/exchange'],
  },
  {
    name: 'history: the path of an entry is not checked',
    file: 'protocol/proofs/verifier.ts',
    from: 'checkArchivePaths(this.#kernels, proof);',
    to: '',
    tests: ['node/archive/exchange'],
  },
  {
    name: 'history: any archive proof counts as covered',
    file: 'protocol/proofs/verifier.ts',
    from: '(proof && checkpoint.covers(proof))',
    to: 'proof',
    tests: ['node/archive/checkpoints'],
  },
  {
    name: 'history: an epoch may end with another digest',
    file: 'protocol/proofs/checkpoint.ts',
    from: 'return toHex(digest) === end.lastDigest;',
    to: 'return true;',
    tests: ['protocol/proofs/epoch-chain'],
  },
  {
    name: 'history: a member counts twice for a repeated offer',
    file: 'node/history/transfer/shared-offer.ts',
    from: 'if (group.peers.includes(peer)) continue;',
    to: '',
    tests: ['node/history/shared-offer'],
  },
  {
    name: 'history: offers with different hashes count together',
    file: 'node/history/transfer/shared-offer.ts',
    from: 'toHex(offer.hash)',
    to: 'toHex(new Uint8Array(0))',
    tests: ['node/history/shared-offer'],
  },
];
