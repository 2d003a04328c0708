/** The decisions of a verified period, and their totals. */
import { receiptName } from '../../app/application.ts';
import { isRulingKey, type JsonRecord, LABELS_KIND } from '../../app/record-format.ts';
import { readRuling } from '../../app/ruling-format.ts';
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { CONFIDENCE_MAX, isRecordKind } from '../../protocol/constants.ts';
import { cursorText } from '../../protocol/cursor.ts';
import type { VerifiedEntry } from '../../protocol/proofs/verifier.ts';
import type { DecisionName, ReasonName } from '../../protocol/types.ts';
import type { ReviewAnswer } from '../review.ts';
import type { PeriodChange } from './changes.ts';
import { type DecisionLine, isAccepted, timeText } from './lines.ts';

/** Rulings of one period. They stay in memory, because each one belongs to an earlier decision. */
const MAX_RULINGS = 1_000_000;
/** Kinds that are counted by their names. */
const MAX_KINDS = 1000;
/** Stands for all further kinds. No kind has this name. */
const FURTHER_KINDS = '(further kinds)';
/** The proposals that are no records, by the kind in their heads. */
const OTHERS: Readonly<Record<string, readonly number[]>> = {
  payments: [1, 2],
  learning: [128, 129, 130, 131],
  amendments: [0x8001],
};

/** One decision on a record. The proofs cover every field. */
export interface PeriodDecision {
  readonly id: string;
  readonly cursor: string;
  /** Commit time, milliseconds since 1970. */
  readonly decidedMs: number;
  readonly decision: DecisionName;
  readonly reason: ReasonName;
  /** 0 … 1. */
  readonly confidence: number;
  readonly accepted: boolean;
  /** Only an approval has it. */
  readonly execution?: string | undefined;
  /** Absent if the record was deleted. */
  readonly record?: JsonRecord | undefined;
  /** Absent without a record. An undecided record has it once {@link VerifiedPeriod.withRuling} has found its result. */
  readonly act?: 'YES' | 'NO' | undefined;
  readonly ruling?: ReviewAnswer | undefined;
  /** These two are proved only in a sealed segment. */
  readonly proposer?: string | undefined;
  readonly votes?: VerifiedEntry['votes'] | undefined;
}

/** The result of a valid file: it has every decision of this period. Times are in ISO 8601. */
export interface VerifiedPeriod {
  readonly chainId: string;
  readonly since: string;
  /** The period leaves out this time. If `endsEarly`, it is the time of `lastCommit`, and the period has that commit. */
  readonly until: string;
  /** True if the file ends before the time that its first line asks for. Later decisions may exist. */
  readonly endsEarly: boolean;
  readonly lastCommit: number;
  /** The number of decisions on clients' records. Those of `withoutRecord` are not among them. */
  readonly decisions: number;
  /** Their numbers by kind and result. An approval that was not carried out counts under its `execution`. */
  readonly kinds: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The decisions whose records are deleted, with their first and last time. Each may be a record or a ruling. */
  readonly withoutRecord?: { readonly count: number; readonly first: string; readonly last: string } | undefined;
  /** The numbers of all other decisions: `rulings`, `labels`, `payments`, `learning`, `amendments`, `malformed` and `other`. */
  readonly others: Readonly<Record<string, number>>;
  /** The changes of the committee and the terms that have passed within the period, the oldest first. */
  readonly changes: readonly PeriodChange[];
  /** Adds `ruling` and `act` to an undecided record, if the period has its ruling. */
  withRuling(decision: PeriodDecision): PeriodDecision;
}

/** The facts beside a line's content. `proposalKind` is undefined where nothing proves it. */
interface Shown extends Pick<PeriodDecision, 'record' | 'proposer' | 'votes'> {
  readonly proposalKind: number | undefined;
}

export class PeriodTotals {
  readonly #kinds = new Map<string, Record<string, number>>();
  readonly #others: Record<string, number> = {};
  readonly #rulings = new Map<string, { readonly isApproval: boolean; readonly commit: number }>();
  readonly #withoutRecord = { count: 0, firstMs: 0, lastMs: 0 };
  #decisions = 0;

  /** Counts a decision, and returns it if it is one on a client's record. Throws `PERIOD_BIG`. */
  add(line: DecisionLine, { proposalKind, record, proposer, votes }: Shown): PeriodDecision | undefined {
    const { decided, timeMs } = line;
    const { decision, reason } = decided;
    const accepted = isAccepted(decided);
    const other = reason === 'MALFORMED' || line.proposal !== undefined ? 'malformed' : otherOf(proposalKind, record);
    if (other !== undefined) {
      this.#others[other] = (this.#others[other] ?? 0) + 1;
      if (other === 'rulings' && accepted) this.#addRuling(record!, line.commit);
      return undefined;
    }
    const execution = decision === 'APPROVED' ? receiptName(decided.receipt) : undefined;
    if (record === undefined) {
      if (this.#withoutRecord.count++ === 0) this.#withoutRecord.firstMs = timeMs;
      this.#withoutRecord.lastMs = timeMs;
    } else this.#count(record.kind, accepted ? decision : (execution ?? decision));
    return {
      id: toHex(decided.id),
      cursor: cursorText(line),
      decidedMs: timeMs,
      decision,
      reason,
      confidence: decided.confidence / CONFIDENCE_MAX,
      accepted,
      execution,
      record,
      // An approval without its record may be a ruling that rejects.
      act: record === undefined || reason === 'SPLIT' ? undefined : accepted ? 'YES' : 'NO',
      proposer,
      votes,
    };
  }

  get result(): Pick<VerifiedPeriod, 'decisions' | 'kinds' | 'withoutRecord' | 'others' | 'withRuling'> {
    const { count, firstMs, lastMs } = this.#withoutRecord;
    return {
      decisions: this.#decisions,
      kinds: Object.fromEntries(this.#kinds),
      withoutRecord: count === 0 ? undefined : { count, first: timeText(firstMs), last: timeText(lastMs) },
      others: this.#others,
      withRuling: (decision) => this.#withRuling(decision),
    };
  }

  #withRuling(undecided: PeriodDecision): PeriodDecision {
    const { id, reason, cursor, record } = undecided;
    const ruling = reason === 'SPLIT' && record !== undefined ? this.#rulings.get(id) : undefined;
    if (ruling === undefined || ruling.commit <= Number.parseInt(cursor, 10)) return undecided;
    if (!ruling.isApproval) return { ...undecided, ruling: 'REJECT', act: 'NO' };
    // A record with a key gets its yes under another id, which has its own decision.
    return { ...undecided, ruling: 'APPROVE', act: record?.key === undefined ? 'YES' : undefined };
  }

  #count(kind: string, result: string): void {
    this.#decisions += 1;
    const name = this.#kinds.size < MAX_KINDS || this.#kinds.has(kind) ? kind : FURTHER_KINDS;
    const results = this.#kinds.get(name) ?? {};
    results[result] = (results[result] ?? 0) + 1;
    this.#kinds.set(name, results);
  }

  #addRuling(record: JsonRecord, commit: number): void {
    const ruling = readRuling(record);
    if (ruling === undefined) return;
    this.#rulings.set(ruling.of, { isApproval: ruling.answer === 'approve', commit });
    if (this.#rulings.size > MAX_RULINGS)
      throw new PqError('PERIOD_BIG', `The period has more than ${MAX_RULINGS} rulings: ask for shorter periods.`);
  }
}

function otherOf(proposalKind: number | undefined, record: JsonRecord | undefined): string | undefined {
  if (record?.kind === LABELS_KIND) return 'labels';
  if (record !== undefined) return isRulingKey(record.kind, record.key) ? 'rulings' : undefined;
  if (proposalKind === undefined || isRecordKind(proposalKind)) return undefined;
  return Object.keys(OTHERS).find((name) => OTHERS[name]!.includes(proposalKind)) ?? 'other';
}
