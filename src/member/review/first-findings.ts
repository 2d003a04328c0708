/**
 * Gives a new case the finding that this member has already: that of a person on the same record, or its first vote.
 *
 * A member that missed the vote judges the record when it returns, and shows the result as "At the vote". Its windows may still have been
 * unknown at that moment.
 */
import { equalBytes, toHex } from '../../common/bytes.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { type Case, type CaseBook, type Finding, recordName } from './case-book.ts';
import type { FindingLog } from './finding-log.ts';
import type { RulingsParts } from './rulings.ts';

export interface FirstFindingsParts extends Pick<RulingsParts, 'archive' | 'rules'> {
  readonly consensus: Pick<Consensus, 'committee'>;
  readonly committeeOf: (epoch: number) => Committee | undefined;
  readonly handOver?: { lacks(part: 'findings'): boolean } | undefined;
}

interface Cases {
  readonly book: CaseBook;
  readonly findings: FindingLog;
  readonly member: Committee['validators'][number] | undefined;
  readonly attempts: { restart(open: Case, delayMs: number): void };
  setFinding(open: Case, finding: Finding | undefined, ask?: Case['ask']): void;
}

export class FirstFindings {
  readonly #parts: FirstFindingsParts;
  readonly #cases: Cases;
  /** See {@link #knownFromMs}. */
  #known: { readonly epoch: number; readonly fromMs: number } | undefined;

  constructor(parts: FirstFindingsParts, cases: Cases) {
    this.#parts = parts;
    this.#cases = cases;
  }

  /** Call it when findings have come from another home. */
  findAgain(): void {
    const { book, findings } = this.#cases;
    for (const open of book.all()) {
      const isOwn = open.finding?.source === 'PERSON' && findings.lastOn(recordName(open))?.via === undefined;
      if (!isOwn) this.#cases.setFinding(open, undefined, 'first');
    }
  }

  /**
   * Gives a case its first finding. A person's finding on the record holds. After a ruling, or where this home may lack such a finding, a
   * person must answer. Otherwise the first vote counts. A node that is no member yet cannot tell, and waits.
   */
  find(open: Case): void {
    const { member, findings, attempts } = this.#cases;
    const last = findings.lastOn(recordName(open));
    if (last !== undefined) {
      const { answer, by, atMs, note, seen, via } = last;
      if (answer === 'approve' && via !== undefined) {
        // Until the new keys count, the previous home may run again.
        if (member === undefined) return;
        if (!this.#hasAllOf(via)) return this.#cases.setFinding(open, undefined);
      }
      const finding: Finding = {
        answer,
        source: 'PERSON',
        by,
        ...(atMs && { atMs }),
        ...(note && { note }),
        ...(seen && { seen }),
      };
      return this.#cases.setFinding(open, last.earlier === open.earlier ? finding : undefined);
    }
    if (member === undefined) return;
    const { openedMs, priorMs = Number.POSITIVE_INFINITY } = open;
    if (Math.min(openedMs, priorMs) <= this.#knownFromMs(member) || priorMs <= findings.lostUpToMs)
      return this.#cases.setFinding(open, undefined);
    const cast = this.#parts.archive.at(open.cursor)?.votes.find(({ validator }) => validator === member.name);
    const vote = cast?.verdict;
    if (vote === undefined || vote === 'ABSTAIN')
      return this.#cases.setFinding(open, undefined, vote ? 'slow' : 'voting');
    if (vote === 'APPROVE') open.approvedBy = cast!.model;
    this.#cases.setFinding(open, { answer: vote === 'APPROVE' ? 'approve' : 'reject', source: 'VOTE' });
    // Under the quorum rule, the counted votes would end a ruling as they ended the record. A member with a new finding proposes it.
    if (this.#parts.rules[open.kind] !== 'pooled') attempts.restart(open, Number.POSITIVE_INFINITY);
  }

  /** The commit time after which this home has all findings of its member. Older ones may be in a home that was not read. */
  #knownFromMs({ name, publicKey }: Committee['validators'][number]): number {
    let later: Committee = this.#parts.consensus.committee;
    if (this.#known?.epoch === later.epoch) return this.#known.fromMs;
    const { epoch } = later;
    let fromMs = 0;
    for (; later.epoch > 0 && fromMs === 0;) {
      const before = this.#parts.committeeOf(later.epoch - 1);
      const key = before?.validators.find((each) => each.name === name)?.publicKey;
      if (before !== undefined && key === undefined) break;
      if (key !== undefined && (equalBytes(key, publicKey) || this.#hasAllOf(toHex(key)))) later = before!;
      else fromMs = later.genesisTimeMs;
    }
    this.#known = { epoch, fromMs };
    return fromMs;
  }

  /** True if the home with this key has handed on all its findings. */
  #hasAllOf(publicKey: string): boolean {
    return this.#cases.findings.hasAllOf(publicKey) && !this.#parts.handOver?.lacks('findings');
  }
}
