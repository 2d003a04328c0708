/** Breakages of the decision archive, of seals and checkpoints, and of snapshots from peers. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';

export const SIMULATED_HISTORY_MUTANTS: readonly SimulatedMutant[] = [
  {
    name: 'wanted: a damaged record counts as deleted',
    file: 'node/archive/archived-decision.ts',
    from: 'if (error !== undefined) throw error;',
    to: '',
    scenario: 'damage-alone',
  },
  {
    name: 'wanted: nobody looks for damage',
    file: 'node/archive/scrubber.ts',
    from: 'done < LOOK_WORK;',
    to: 'false;',
    scenario: 'damage-alone',
  },
  {
    name: 'wanted: the votes before a snapshot count as known',
    file: 'node/archive/commit-rows.ts',
    from: 'lacksRecord || lacksVotes ? 0',
    to: 'false ? 0',
    scenario: 'stranded',
  },
  {
    name: 'wanted: copied segments are never sealed',
    file: 'node/archive/prover.ts',
    from: 'seals.agreed.add(part);',
    to: 'void part;',
    scenario: 'copied',
  },
];

const WANTED = { tests: ['node/archive/wanted'] };

export const HISTORY_MUTANTS: readonly Mutant[] = [
  {
    name: 'wanted: a repair drops the names of clients',
    file: 'node/archive/rewrite.ts',
    from: "own?.note.client ?? ''",
    to: "''",
    tests: ['node/archive/wanted'],
  },
  {
    name: 'wanted: the only keeper of a copy can leave out a decision',
    file: 'node/archive/certified-fetcher.ts',
    from: '!equalBytes(kernels.merkleRoot(leaves), commit.decisionsRoot)',
    to: 'false',
    tests: ['sim/damage'],
  },
  {
    ...WANTED,
    name: 'wanted: lost keys count as never approved',
    file: 'node/archive/key-fetcher.ts',
    from: '>= PREFIXES || wanted.acceptsLostKeys;',
    to: '>= 0;',
  },
  {
    ...WANTED,
    name: 'wanted: one peer is believed about models and logits',
    file: 'node/archive/rewrite.ts',
    from: 'matching(detailed, this.#validity,',
    to: 'matching(detailed, 1,',
  },
  {
    ...WANTED,
    name: 'wanted: one peer is believed about a kind',
    file: 'node/archive/rewrite.ts',
    from: 'matching(withKind, this.#validity,',
    to: 'matching(withKind, 1,',
  },
  {
    ...WANTED,
    name: 'wanted: only the missing part of a segment is asked for',
    file: 'node/archive/restorer.ts',
    from: 'return (await this.#fetcher.fetch(whole)).isFetched;',
    to: 'return false;',
  },
  {
    ...WANTED,
    name: 'wanted: the state has no copy',
    file: 'node/archive/state-file.ts',
    from: ' ?? readStateFile(disk, STATE_FILES[1])',
    to: '',
  },
  {
    ...WANTED,
    name: 'wanted: a file that was cut short counts as whole',
    file: 'node/archive/salvage.ts',
    from: 'rows: footer.rows + 1',
    to: 'rows: footer.rows',
  },
  {
    name: 'history: a stop saves the state of a failed write',
    file: 'node/archive/archive.ts',
    from: 'this.#failure ??= { error };',
    to: 'void error;',
    tests: ['node/archive/failures'],
  },
  {
    name: 'history: the keys of a lost segment count as never approved',
    file: 'node/archive/archive.ts',
    from: 'this.loseKeys(...added',
    to: 'Array.of(...added',
    tests: ['node/archive/failures'],
  },
  {
    name: 'history: the keys of a damaged old segment count as never approved',
    file: 'node/archive/upkeep.ts',
    from: 'archive.loseKeys(part);',
    to: 'void part;',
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
