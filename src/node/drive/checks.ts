/** Checks the block signatures and the proposals of other validators, as far as this needs no state. */
import type { VotingContext } from '../../app/application.ts';
import type { PqError } from '../../common/errors.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { kernelCheck, verify } from '../../crypto/verify.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { HEADER_CONTEXT } from '../../protocol/blocks/block.ts';
import { MAX_VALIDATORS } from '../../protocol/constants.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';
import type { NodeApplication } from './application.ts';
import type { DriverParts } from './driver.ts';
import { OWN } from './judge.ts';
import { checkUpgradePlace, isUpgrade } from './upgrades.ts';
import { WorkQueue } from './work-queue.ts';

type Answer = PqError | null | Promise<PqError | null>;

export class Checks {
  readonly #application: NodeApplication;
  readonly #consensus: Pick<Consensus, 'committee'>;
  readonly #work = new WorkQueue();
  readonly #context: VotingContext;
  /** Checks the signature of a block: synchronously with the kernels, or on the thread pool where OpenSSL is faster. */
  readonly verify: DriverParts['verify'];

  constructor(
    kernels: Kernels,
    application: NodeApplication,
    consensus: Pick<Consensus, 'committee'>,
    dataOf: VotingContext['dataOf'] = () => undefined,
  ) {
    this.#application = application;
    this.#consensus = consensus;
    this.#context = { publicKeyOf: (member) => consensus.committee.validators[member]?.publicKey, dataOf };
    const check = kernelCheck(kernels, MAX_VALIDATORS);
    this.verify = ({ publicKey, digest, signature }) => {
      if (check !== undefined) return check(publicKey, digest, HEADER_CONTEXT, signature);
      return this.#work.run('blocks', () => verify(publicKey, digest, HEADER_CONTEXT, signature));
    };
  }

  /**
   * Checks a proposal without looking at the state. Returns the problem, or null if there is none. Returns a promise only if it uses the
   * thread pool, because one promise for each proposal would cost more than most checks. `author`: the author of the block that carries the
   * proposal, or {@link OWN}.
   */
  proposal(proposal: IdentifiedProposal, author: number): Answer {
    if (this.#application.checksAtOnce) return this.#application.check(proposal, this.#context);
    return this.#work.run('proposals', async () => this.#application.check(proposal, this.#context), author);
  }

  /** Checks a proposal of a client. Also refuses an upgrade that does not fit the current committee, so that the client learns this at once. */
  submitted(proposal: IdentifiedProposal): Answer {
    const misplaced = isUpgrade(proposal) ? checkUpgradePlace(this.#consensus.committee, proposal) : null;
    return misplaced ?? this.proposal(proposal, OWN);
  }
}
