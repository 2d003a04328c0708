/** Proves the decisions that a node reports over QZMQ, where one message has hundreds of them. */
import { equalBytes, toHex } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Kernels, MerklePath } from '../../kernels/kernels.ts';
import { decisionLeaf, decodeDecisionLeaf } from '../../protocol/blocks/commit.ts';
import { identifyProposals } from '../../protocol/blocks/proposal.ts';
import { decodeProof } from '../../protocol/proofs/proof.ts';
import type { DecisionChecks, ProofSource } from '../client.ts';
import { ID_BYTES, NO_COMMIT } from '../messages.ts';
import { AnswerVerifier } from './answer-verifier.ts';
import { FollowingVerifier } from './following-verifier.ts';

/** Proofs that are asked for at the same time. */
const MAX_PROOFS_AT_ONCE = 16;
/** The first byte that is hashed for the root of a tree, see {@link Kernels.merkleRoot}. */
const ROOT_PREFIX = Uint8Array.of(2);
/** Stands for the path of an archive proof, which says nothing about the leaves of other decisions. */
const WITHOUT_NEIGHBOURS: MerklePath = { position: 0, count: 1, siblings: [] };

/**
 * One proof covers many decisions: each hash of its Merkle path stands for a range of the commit's decisions. If the reported neighbours of
 * the proved decision have this hash, they are proved too.
 */
export class DecisionProver implements DecisionChecks {
  readonly #kernels: Kernels;
  readonly #verifier: FollowingVerifier<AnswerVerifier>;
  #asking = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(kernels: Kernels, genesis: unknown) {
    this.#kernels = kernels;
    this.#verifier = new FollowingVerifier(new AnswerVerifier(kernels, genesis));
  }

  idsOf(proposals: readonly Uint8Array[]): Uint8Array[] {
    return identifyProposals(this.#kernels, proposals).map(({ id }) => id);
  }

  async prove(source: ProofSource, index: number, leaves: readonly Uint8Array[]): Promise<(PqError | null)[]> {
    if (index === NO_COMMIT) return leaves.map(problemWithoutCommit);
    const results = new Array<PqError | null>(leaves.length);
    let open = [...leaves.keys()];
    for (let proofs = 1; open.length > 0; proofs *= 2) {
      const step = Math.ceil(open.length / proofs);
      const asked = open.filter((_, i) => i % step === 0);
      await Promise.all(
        asked.map(async (place) => {
          try {
            const path = await this.#inTurn(() => this.#proveOne(source, index, leaves[place]!));
            for (const [from, to] of this.#covered(leaves, place, path)) results.fill(null, from, to);
          } catch (error) {
            if (!isPqError(error)) throw error;
            results[place] ??= error;
          }
        }),
      );
      open = open.filter((place) => results[place] === undefined);
    }
    return results;
  }

  async #proveOne(source: ProofSource, commit: number, leaf: Uint8Array): Promise<MerklePath> {
    const id = leaf.subarray(0, ID_BYTES);
    const proof = await source.proof(id);
    const { decision, archived } = await this.#verifier.check(
      (verifier) => verifier.verifyAnswer({ commit, proof }, { id: toHex(id) }),
      (epoch) => source.epochs(epoch),
    );
    const isProved = equalBytes(decisionLeaf({ ...decision, id }, decision.receipt), leaf);
    if (isProved) return archived === undefined ? decodeProof(proof!).path : WITHOUT_NEIGHBOURS;
    const message = 'The node reported another decision than its proof shows: ask another node.';
    throw new PqError('PROOF_MISMATCH', message, { id: toHex(id) });
  }

  /** The ranges of `leaves` that the valid path of `leaves[place]` proves. */
  *#covered(leaves: readonly Uint8Array[], place: number, path: MerklePath): Generator<readonly [number, number]> {
    const { position, count, siblings } = path;
    yield [place, place + 1];
    let level = 0;
    for (let width = 1; width < count; width *= 2) {
      const start = (Math.floor(position / width) ^ 1) * width;
      // The last node of a level may have no sibling.
      if (start >= count) continue;
      const sibling = siblings[level++]!;
      const size = Math.min(width, count - start);
      const from = place + start - position;
      if (from < 0 || from + size > leaves.length) continue;
      const sizeBytes = new Uint8Array(4);
      new DataView(sizeBytes.buffer).setUint32(0, size, true);
      const root = this.#kernels.sha3_256(ROOT_PREFIX, sizeBytes, sibling);
      if (equalBytes(root, this.#kernels.merkleRoot(leaves.slice(from, from + size)))) yield [from, from + size];
    }
  }

  async #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#asking === MAX_PROOFS_AT_ONCE) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#asking += 1;
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#asking -= 1;
      else next();
    }
  }
}

/** Only an expiry can be final without a commit. */
function problemWithoutCommit(leaf: Uint8Array): PqError | null {
  if (decodeDecisionLeaf(leaf).decision === 'EXPIRED') return null;
  return new PqError('PROOF_MISMATCH', 'The node reported a decision that no commit holds: ask another node.');
}
