/** Answers the calls about encoded proposals of any kind: those of QZMQ clients, of this node's own parts, and of the record service. */

import {
  type DecisionAnswer,
  ID_BYTES,
  NEWEST_CERTIFICATE,
  type SubmitResult,
  type Submitted,
} from '../client/messages.ts';
import { PqError } from '../common/errors.ts';
import type { Owners } from '../member/owners/owners.ts';
import type { Submitter } from '../node/access/scope.ts';
import type { Admission } from '../node/admission/admission.ts';
import type { Archivist } from '../node/archive/archivist.ts';
import type { Freshness } from '../node/freshness.ts';
import type { Certificates } from '../node/history/certificates.ts';
import type { ProofSources, Proofs } from '../node/history/proofs.ts';
import type { NodeMetrics } from '../node/metrics/metrics.ts';
import type { Decisions } from '../node/notifications/decisions.ts';
import type { Follower } from '../node/notifications/followers.ts';
import type { TimeWatch } from '../node/time/time-watch.ts';
import type { Payload } from '../protocol/blocks/payload.ts';
import type { ProposalList } from '../protocol/blocks/proposal-list.ts';
import { encodeCertificate } from '../protocol/proofs/certificate.ts';
import type { ProposalId } from '../protocol/types.ts';
import { LOCAL_CLIENT } from '../qzmq/shares.ts';
import { checkExpired } from './expired.ts';
import { NOT_SIGNING, refuseAll, submitInParts, submitList } from './submit-queue.ts';

export interface ProposalServiceParts extends ProofSources {
  readonly proofs: Proofs;
  readonly admission: Admission;
  readonly decisions: Decisions;
  readonly archivist: Archivist;
  readonly certificates: Certificates;
  readonly freshness: Freshness;
  readonly timeWatch: TimeWatch;
  readonly metrics: NodeMetrics;
  readonly owners: Pick<Owners, 'mayLack'>;
  /** Makes the caller an owner of proposals that this node knew before. Resolves when that is durable. */
  readonly own: (ids: readonly Uint8Array[], caller: Submitter) => Promise<void>;
  readonly isServing: () => boolean;
  readonly isSigning: () => boolean;
}

export class ProposalService {
  /** The followers of decisions and certificates. */
  readonly followers: Pick<Decisions, 'followCertificate' | 'followed' | 'drop'>;
  readonly #parts: ProposalServiceParts;

  constructor(parts: ProposalServiceParts) {
    this.#parts = parts;
    this.followers = parts.decisions;
  }

  /** As {@link submitPayload}, for any number of encoded proposals. Returns one result for each, in order. */
  submit(proposals: readonly Uint8Array[], caller?: Submitter): Promise<SubmitResult[]> {
    return submitList(proposals, (payload) => this.submitPayload(payload, caller));
  }

  /** As {@link submit}, for proposals that this node has made. */
  submitOwn(proposals: ProposalList, caller: Submitter): Promise<SubmitResult[]> {
    return submitInParts(
      proposals.length,
      (i) => proposals.payloads[i]!.sizeOf(proposals.positions[i]!),
      (from, end) => this.submitPayload(proposals.slice(from, end).toPayload(this.#parts.kernels), caller),
    );
  }

  /**
   * Takes the proposals of a payload. A taken proposal is in the log: even after a restart, it will be decided or expire. Codes of
   * refusals: see `Admission`, `NODE_NOT_SIGNING`, `CLOCK_SKEW` and `COMMIT_TIME_AHEAD`. Rejects with `NODE_STOPPED` or a code of the store.
   */
  async submitPayload(payload: Payload | Uint8Array, caller: Submitter = LOCAL_CLIENT): Promise<Submitted> {
    const submitted = await this.#admit(payload, caller);
    this.#parts.metrics.submitted(caller, submitted);
    const { ids, refusals } = submitted;
    const known: Uint8Array[] = [];
    for (let at = 0; at < ids.length; at += ID_BYTES) {
      if (!refusals.has(at / ID_BYTES) && this.#parts.owners.mayLack(ids, at, caller))
        known.push(ids.subarray(at, at + ID_BYTES));
    }
    if (known.length > 0) await this.#parts.own(known, caller);
    return submitted;
  }

  /** The state of a proposal, whichever node it was submitted to. */
  answer(id: Uint8Array): DecisionAnswer {
    if (this.#parts.admission.isPending(id)) return { state: 'pending' };
    return this.#parts.decisions.find(id) ?? { state: 'unknown' };
  }

  /** Notifies `follower` of the decision on proposal `id`, and then of its certificate. Notifies at once if they exist already. */
  follow(id: ProposalId, follower: Follower): void {
    if (this.#parts.admission.isPending(id)) this.#parts.decisions.await(id, follower);
    else this.#parts.decisions.follow(id, follower);
  }

  /** The encoded certificate that begins with commit `index` (0: the newest); empty when there is none. */
  certificate(index: number): Uint8Array {
    const { certificates } = this.#parts;
    const certificate = certificates.of(index === NEWEST_CERTIFICATE ? certificates.newestIndex : index);
    return certificate === undefined ? new Uint8Array(0) : encodeCertificate(certificate);
  }

  /** The encoded proof of the decision on a proposal; empty while no certified commit holds one. `prefersSeal`: see {@link Proofs.at}. */
  proof(id: Uint8Array, prefersSeal = false): Uint8Array {
    const found = this.#parts.archivist.decision(id);
    const proof = found && this.#parts.proofs.at({ commit: found.commitIndex, position: found.position }, prefersSeal);
    return proof ?? new Uint8Array(0);
  }

  async #admit(given: Payload | Uint8Array, caller: Submitter): Promise<Submitted> {
    const payload = given instanceof Uint8Array ? given : given.bytes;
    const { timeWatch, isServing, isSigning, admission, freshness, archivist } = this.#parts;
    // Only the peers can tell a clock that is behind from a commit time that is ahead.
    if (timeWatch.look()?.code === 'COMMIT_TIME_AHEAD') await timeWatch.peers.recheck();
    if (timeWatch.peers.comparison) await timeWatch.peers.comparison;
    if (!isServing()) throw new PqError('NODE_STOPPED', 'This node is stopping: repeat the call after its start.');
    if (!isSigning()) return refuseAll(payload, NOT_SIGNING);
    const untimely = timeWatch.refusal();
    if (untimely !== undefined) return refuseAll(payload, untimely);
    const { ids, refusals } = await admission.submit(given, caller);
    if (!refusals.values().some(isForExpiry)) return { ids, refusals };
    await timeWatch.peers.recheck();
    const cause = timeWatch.refusal();
    if (cause === undefined) return checkExpired({ freshness, archive: archivist.reader }, payload, { ids, refusals });
    return { ids, refusals: new Map(refusals.entries().map(([i, why]) => [i, isForExpiry(why) ? cause : why])) };
  }
}

function isForExpiry({ code }: { readonly code: string }): boolean {
  return code === 'PROPOSAL_EXPIRED' || code === 'PROPOSAL_EXPIRY_FAR';
}
