/** Finds the state of a proposal, by its id or by its record's key. */

import { type DecidedProposal, type DecisionAnswer, NO_COMMIT } from '../client/messages.ts';
import { fromHex, toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Owners } from '../member/owners/owners.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { Standings } from '../member/review/standing.ts';
import type { Admission } from '../node/admission/admission.ts';
import type { ApprovedKeys } from '../node/archive/approved-keys.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../node/archive/reader.ts';
import type { Decisions } from '../node/notifications/decisions.ts';
import type { ProposalId } from '../protocol/types.ts';
import type { PendingRecords } from './pending.ts';

/** The newest decisions under a key among which a client with a scope finds its own. */
export const MAX_SEARCHED_UNDER_KEY = 1000;

/** A decision. It has no entry if no commit holds it, or if only the block log has it now. */
export interface Decided {
  readonly state: 'decided';
  readonly id: ProposalId;
  readonly decided: DecidedProposal;
  readonly commit: number;
  readonly isFinal: boolean;
  readonly archived: ArchivedDecision | undefined;
}

export type Found = Decided | { readonly state: 'unknown' | 'pending'; readonly id: ProposalId };

export interface LookupParts {
  readonly archive: ArchiveReader;
  readonly keys: Pick<ApprovedKeys, 'winner' | 'approval'>;
  readonly admission: Pick<Admission, 'isPending'>;
  readonly decisions: Pick<Decisions, 'find'>;
  readonly owners: Pick<Owners, 'isOpen'>;
  readonly standings: Pick<Standings, 'of'>;
  readonly pending: Pick<PendingRecords, 'newestUnder'>;
}

/** True when nothing can change any more. A proposal that expired in no commit gets no certificate. */
export function isFinal(answer: DecisionAnswer): boolean {
  return answer.state === 'certified' || (answer.state === 'decided' && answer.index === NO_COMMIT);
}

/** Use each result within one turn of the event loop. Every search may throw `ARCHIVE_DAMAGED`. It does not find what `visibility` hides. */
export class Lookup {
  readonly #parts: LookupParts;

  constructor(parts: LookupParts) {
    this.#parts = parts;
  }

  byId(id: ProposalId, visibility?: Visibility): Found {
    const { archive, admission } = this.#parts;
    const archived = archive.byId(id);
    if ((archived ? visibility?.sees(archived) : visibility?.seesUndecided(id)) === false)
      return { state: 'unknown', id };
    if (archived !== undefined) return this.of(archived);
    return admission.isPending(id) ? { state: 'pending', id } : this.outsideArchive(id);
  }

  /** The lapse of a proposal, or its decision in the block log. Without either, it is pending if this member owes a client its answer. */
  outsideArchive(id: ProposalId): Found {
    const { decisions, owners } = this.#parts;
    const answer = decisions.find(id);
    if (answer === undefined) return { state: owners.isOpen(id) ? 'pending' : 'unknown', id };
    const { decided, index: commit } = answer;
    return { state: 'decided', id, decided, commit, isFinal: isFinal(answer), archived: undefined };
  }

  /** As {@link byId}, for a proposal that was submitted here. It is most likely pending, which needs no search. */
  submitted(id: ProposalId): Found {
    return this.#parts.admission.isPending(id) ? { state: 'pending', id } : this.byId(id);
  }

  /** The approved proposal under a key, or else the newest, or that which names its case. The approved one is `unknown` if its decision is deleted. */
  byKey(keyHash: Uint8Array, visibility?: Visibility): (Found & { readonly isApproved: boolean }) | undefined {
    const { archive, keys, pending, standings } = this.#parts;
    const sees = (decision: ArchivedDecision): boolean => visibility?.sees(decision) !== false;
    const approval = keys.approval(keyHash);
    if (approval !== undefined && sees(approval)) return { ...this.of(approval), isApproved: true };
    const winner = visibility === undefined ? keys.winner(keyHash) : undefined;
    const id = winner ?? pending.newestUnder(keyHash, (each) => visibility?.seesUndecided(each) !== false);
    if (id !== undefined) return { ...this.byId(id as ProposalId), isApproved: winner !== undefined };
    const newest = archive.byKey(keyHash).take(MAX_SEARCHED_UNDER_KEY).find(sees);
    if (newest === undefined) return undefined;
    const { first } = standings.of(newest);
    return { ...this.of(first !== undefined && sees(first) ? first : newest), isApproved: false };
  }

  of(archived: ArchivedDecision): Decided {
    const { decided, commit } = archived.entry;
    const isFinal = commit <= this.#parts.archive.finalCommit;
    return { state: 'decided', id: decided.id, decided, commit, isFinal, archived };
  }
}

/** Throws `PROPOSAL_ID`. */
export function parseId(id: string, problem = 'An id has 64 hex digits.'): ProposalId {
  if (/^[0-9a-f]{64}$/i.test(id)) return fromHex(id.toLowerCase()) as ProposalId;
  throw new PqError('PROPOSAL_ID', problem, { id });
}

/** Throw it only when this node may claim that no decision has the id. */
export function unknownProposal(
  id: Uint8Array,
  { deletedText }: Pick<ArchiveReader, 'deletedText'>,
  visibility?: Visibility,
): PqError {
  const message = `This node knows of no decision on it. That is no refusal: check the id, and ask the node that took it.${deletedText}${visibility?.lostText ?? ''}`;
  return new PqError('PROPOSAL_UNKNOWN', message, { id: toHex(id) });
}
