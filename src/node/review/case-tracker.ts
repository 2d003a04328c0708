/** Opens and ends cases by the final decisions of the archive. So all members have the same cases, also after a snapshot. */
import { RECEIPT } from '../../app/application.ts';
import { recordKindOf } from '../../app/decision-rules.ts';
import { type JsonRecord, RULING_KIND, recordKey, SALT_BYTES } from '../../app/record-format.ts';
import { beginRecord, CLIENT_OVERFLOW, readRuling } from '../../app/ruling-format.ts';
import { equalBytes, toHex, utf8 } from '../../bytes.ts';
import { isPqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { DecisionName, DecisionRules, Proposal } from '../../protocol/types.ts';
import type { ApprovedKeys } from '../archive/approved-keys.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../archive/reader.ts';
import type { Cursor } from '../archive/segment.ts';
import { type Case, type CaseBook, compareCursors, type Terms } from './case-book.ts';
import { DECISIONS_PER_TURN, MAX_OVERFLOW_CASES, STORE_CURSOR_COMMITS } from './limits.ts';

const OLDEST: Cursor = { commit: 0, position: 0 };

export interface TrackerParts {
  readonly kernels: Kernels;
  readonly rules: DecisionRules;
  readonly archive: ArchiveReader;
  readonly keys: Pick<ApprovedKeys, 'winner'>;
  /** This validator's name in the committee; undefined if it is no member. */
  readonly name: () => string | undefined;
}

export interface CaseListener {
  opened(opened: Case): void;
  /** The case has a veto, or its record may claim its key. */
  changed(changed: Case): void;
  /** The members have refused to reject the record. */
  disputed(open: Case): void;
  /** A ruling or another record has ended the case. `isOverflow`: a share had no room for it. */
  ended(ended: Case, by: ArchivedDecision, isOverflow: boolean): void;
  /** A record gets no case, because too many of its proposer wait for their rejection. */
  dropped(): void;
}

export class CaseTracker {
  /** The decisions on proposed rulings that were read since the start of the node. */
  readonly rulings: Record<DecisionName, number> = { APPROVED: 0, REJECTED: 0, CONFLICT: 0, EXPIRED: 0 };
  readonly #parts: TrackerParts;
  readonly #book: CaseBook;
  readonly #listener: CaseListener;
  /** The place of the decision that began the reviews of each kind. */
  readonly #begins = new Map<string, Cursor>();
  #storedCommit = 0;
  #isChanged = false;

  constructor(parts: TrackerParts, book: CaseBook, listener: CaseListener) {
    this.#parts = parts;
    this.#book = book;
    this.#listener = listener;
  }

  /** The place of the final decision that began the reviews of a kind. Throws the codes of the archive. */
  beginOf(kind: string): Cursor | undefined {
    const known = this.#begins.get(kind);
    if (known !== undefined) return known;
    const { kernels, keys, archive } = this.#parts;
    const id = keys.winner(recordKey(kernels, RULING_KIND, beginRecord(kind).key));
    if (id === undefined) return undefined;
    const found = archive.byId(id);
    if (found === undefined) archive.requireComplete();
    const cursor = found?.cursor ?? OLDEST;
    if (cursor.commit > archive.finalCommit) return undefined;
    this.#begins.set(kind, cursor);
    return cursor;
  }

  /** Begins to review a kind, from the decision on that began its reviews. Decisions that were read before are read again. */
  adopt(kind: string, terms: Terms, begin: Cursor): void {
    const { head } = this.#book;
    if (head.cursor === undefined || compareCursors(begin, head.cursor) < 0) head.cursor = begin;
    head.kinds[kind] = terms;
    this.#book.saveHead();
  }

  /** Reads some new decisions. Returns true if none is left. Throws `NODE_STARTING` at a gap in the archive, and `ARCHIVE_DAMAGED`. */
  read(): boolean {
    const { archive } = this.#parts;
    const { head } = this.#book;
    if (head.cursor === undefined) return true;
    let count = 0;
    try {
      archive.requireComplete();
      for (const decision of archive.after(head.cursor)) {
        this.#take(decision);
        head.cursor = decision.cursor;
        if (++count === DECISIONS_PER_TURN) return false;
      }
      if (archive.finalCommit >= head.cursor.commit) head.cursor = cursorBehind(archive.finalCommit);
      return true;
    } catch (error) {
      if (!isPqError(error, 'CURSOR_PRUNED')) throw error;
      head.cursor = error.data.oldest as Cursor;
      this.#removeEnded();
      return false;
    } finally {
      if (this.#isChanged || head.cursor.commit >= this.#storedCommit + STORE_CURSOR_COMMITS) {
        this.#book.saveHead();
        [this.#isChanged, this.#storedCommit] = [false, head.cursor.commit];
      }
    }
  }

  /** True for an undecided record of a kind whose reviews had begun. */
  isReviewed(decision: ArchivedDecision): boolean {
    if (!isUndecided(decision) || this.#book.termsOf(decision.kind) === undefined) return false;
    const begin = this.beginOf(decision.kind);
    return begin !== undefined && compareCursors(decision.cursor, begin) > 0;
  }

  /** The id of the record that has the key of the ruling on a record. */
  rulingOn(id: string): Uint8Array | undefined {
    return this.#parts.keys.winner(recordKey(this.#parts.kernels, RULING_KIND, id));
  }

  /** The salt of the rulings on a case. It follows from the place and time of the record's decision, so a ruling with it came later. */
  saltOf({ id, cursor, openedMs }: Case): Uint8Array {
    const text = `pq/ruling/1 ${id} ${cursor.commit} ${cursor.position} ${openedMs}`;
    return this.#parts.kernels.sha3_256(utf8(text)).subarray(0, SALT_BYTES);
  }

  textHashOf({ body }: Proposal): string {
    return toHex(this.#parts.kernels.sha3_256(body.subarray(SALT_BYTES)));
  }

  #take(decision: ArchivedDecision): void {
    const { keyHash } = decision.entry;
    if (keyHash !== undefined && decision.kind === RULING_KIND) this.rulings[decision.decided.decision] += 1;
    if (isUndecided(decision)) return this.#open(decision);
    if (keyHash === undefined || this.#book.size === 0) return;
    const same = this.#book.underKey(toHex(keyHash));
    if (same !== undefined) this.#decidedUnderKey(same, decision);
    else if (decision.kind === RULING_KIND) this.#ruled(decision);
    // The kind of a record is unknown where the archive came from peers without its body.
    else if (decision.kind === '' && tookKey(decision)) this.#ruledWithoutBody(decision);
  }

  #open(decision: ArchivedDecision): void {
    if (!this.isReviewed(decision)) return;
    const { keys, archive, name } = this.#parts;
    const { entry, kind, proposer, client, cursor } = decision;
    const [id, keyHash] = [toHex(entry.decided.id), entry.keyHash && toHex(entry.keyHash)];
    if (this.#book.get(id) !== undefined || (keyHash !== undefined && this.#book.underKey(keyHash))) return;
    const isEarlier = (winner: Uint8Array | undefined): boolean =>
      winner !== undefined && compareCursors(archive.byId(winner)?.cursor ?? OLDEST, cursor) < 0;
    if (isEarlier(this.rulingOn(id)) || isEarlier(entry.keyHash && keys.winner(entry.keyHash))) return;
    const share = Math.max(1, Math.floor(this.#book.termsOf(kind)!.limit / entry.ballots.length));
    const { held, beyond, ofClient } = this.#book.countsOf({ kind, proposer, client });
    if (held >= share && beyond >= MAX_OVERFLOW_CASES) return this.#listener.dropped();
    const own = name();
    // A client may hold as many places as are free, so the next client always finds room.
    const isClientFull = proposer === own && client !== '' && ofClient >= share - held;
    const vote = decision.votes.find(({ validator }) => validator === own)?.verdict;
    const proposal = keyHash === undefined ? undefined : decision.proposal()?.proposal;
    const opened: Case = {
      ...{ id, kind, keyHash, cursor, proposer, client, openedMs: entry.timeMs },
      textHash: proposal && this.textHashOf(proposal),
      overflow: held >= share ? 'proposer' : isClientFull ? 'client' : undefined,
      ask: vote === undefined ? 'voting' : vote === 'ABSTAIN' ? 'slow' : undefined,
      finding:
        vote === undefined || vote === 'ABSTAIN'
          ? undefined
          : { answer: vote === 'APPROVE' ? 'approve' : 'reject', source: 'VOTE' },
    };
    this.#book.add(opened);
    this.#isChanged = true;
    this.#listener.opened(opened);
  }

  /** A rejection counts for the same record, or from the same proposer. Otherwise any member could close any case with a bad record. */
  #decidedUnderKey(open: Case, decision: ArchivedDecision): void {
    if (tookKey(decision)) return this.#end(open, decision);
    if (open.isClaiming || decision.decided.decision !== 'REJECTED') return;
    if (compareCursors(decision.cursor, open.cursor) < 0 || this.#validRecord(decision) === undefined) return;
    const isSame = this.textHashOf(decision.proposal()!.proposal) === open.textHash;
    if (isSame || decision.proposer === open.proposer) this.#end(open, decision);
  }

  #ruled(decision: ArchivedDecision): void {
    const record = this.#validRecord(decision);
    if (record === undefined) return tookKey(decision) ? this.#ruledWithoutBody(decision) : undefined;
    const open = record.key === undefined ? undefined : this.#book.get(record.key);
    if (open === undefined || open.isClaiming) return;
    const ruling = readRuling(record);
    if (tookKey(decision)) {
      const isOverflow = ruling?.attempt === CLIENT_OVERFLOW;
      if (ruling?.answer !== 'approve' || open.keyHash === undefined) return this.#end(open, decision, isOverflow);
      open.isClaiming = true;
      this.#listener.ended(open, decision, false);
    } else {
      if (decision.decided.decision !== 'REJECTED' || ruling === undefined || open.isVetoed) return;
      if (!equalBytes(decision.proposal()!.proposal.body.subarray(0, SALT_BYTES), this.saltOf(open))) return;
      if (ruling.answer === 'reject') return this.#listener.disputed(open);
      open.isVetoed = true;
    }
    this.#book.save(open);
    this.#isChanged = true;
    this.#listener.changed(open);
  }

  #ruledWithoutBody(decision: ArchivedDecision): void {
    const { kernels } = this.#parts;
    const isRuled = ({ id }: Case) => equalBytes(recordKey(kernels, RULING_KIND, id), decision.entry.keyHash!);
    const open = this.#book.all().find(isRuled);
    if (open !== undefined) this.#end(open, decision);
  }

  /** Removes the cases that have ended in commits which this node does not keep. */
  #removeEnded(): void {
    const { archive } = this.#parts;
    for (const open of [...this.#book.all()]) {
      const ruling = this.rulingOn(open.id);
      if (ruling !== undefined && archive.byId(ruling) === undefined) this.#book.remove(open);
    }
    this.#isChanged = true;
  }

  #end(open: Case, by: ArchivedDecision, isOverflow = false): void {
    this.#book.remove(open);
    this.#isChanged = true;
    if (!open.isClaiming) this.#listener.ended(open, by, isOverflow);
  }

  /** The record of a decision, if it passes the application's check. Everybody votes against the others, which therefore mean nothing. */
  #validRecord(decision: ArchivedDecision): JsonRecord | undefined {
    const record = decision.record();
    return record && decision.entry.proposalKind === recordKindOf(this.#parts.rules, record.kind) ? record : undefined;
  }
}

export function isUndecided({ entry: { decided, proposalKind } }: ArchivedDecision): boolean {
  return decided.decision === 'EXPIRED' && decided.reason === 'SPLIT' && isRecordKind(proposalKind);
}

function tookKey({ decided }: ArchivedDecision): boolean {
  return decided.decision === 'APPROVED' && decided.receipt === RECEIPT.OK;
}
