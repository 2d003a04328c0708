/** One row on its way to a decision. */
import { randomBytes } from 'node:crypto';
import type { Plain } from '../../app/masked-format.ts';
import { SALT_BYTES } from '../../app/record-format.ts';
import type { JsonProposal } from '../../client/http/json-outcome.ts';
import type { Masked } from '../../client/http/mask-calls.ts';
import { hasCompeted } from '../../client/http/overload.ts';
import type { Sent } from '../../client/http/record-sender.ts';
import type { Outcome } from '../../client/outcome.ts';
import { fromHex, toHex } from '../../common/bytes.ts';
import { causeText } from '../../common/cause.ts';
import { answerCells } from '../answer-cells.ts';
import type { Network } from '../network.ts';
import { ANSWER_COLUMNS, type Cells } from './output.ts';
import type { KeyedRecord } from './records.ts';

/** A proposal of a row's record. Its id was computed here, so it cannot be that of another record. */
export interface RowProposal {
  readonly id: string;
  readonly salt: Uint8Array;
  readonly expiryMs: number;
}

/** A final answer of a node on a proposal of a row's record. */
export interface RowAnswer {
  readonly proposal: RowProposal;
  readonly outcome: Outcome;
  /** The answer as the node has sent it. */
  readonly json: JsonProposal;
  /** The proof, if it came beside the answer. */
  readonly proof?: Sent['proof'];
}

export class Row {
  readonly line: number;
  /** After the step `mask`, it is the record that the network gets. */
  record: KeyedRecord;
  plain: Plain | undefined;
  /** The row with this key in the output of an earlier run. */
  readonly #written: Cells;
  readonly #idOf: Network['idOf'];
  /** The proposal that an earlier run saw approved under this key. Its id must not get lost, whatever a node says now. */
  readonly #winner: string;
  /** The row of an earlier run, if it is about the same record. */
  earlier: Cells | undefined;
  #earlierProposal: RowProposal | undefined;
  #result: Cells = { decision: 'NOT_SENT' };
  #proposal: RowProposal | undefined;
  /** `mask`: to be masked. `send`: to be submitted. `find`: a node may have the proposal. `wait`: the node has it. `ended`: nothing more to do in this run. */
  step: 'mask' | 'send' | 'find' | 'wait' | 'ended' = 'send';
  /** The number of its proposals that ended without a result. */
  repetitions = 0;
  /** The newest final answer in this run. */
  answer: RowAnswer | undefined;
  /** Why it has no decision, if it has ended without one. */
  problem: { readonly code: string; readonly message: string } | undefined;

  /** `earlier`: the row with this key in the output of an earlier run. */
  constructor(line: number, record: KeyedRecord, { idOf, masks }: Network, earlier: Cells = {}) {
    this.line = line;
    this.record = record;
    this.#idOf = idOf;
    this.#written = earlier;
    const { id, salt = '', expireTime = '', accepted, winner } = earlier;
    this.#winner = (accepted === 'true' ? id : winner) ?? '';
    if (masks.isDue(record)) {
      this.step = 'mask';
      // Only the masked record shows whether the earlier result is about this row. Its id must outlast a stop before that.
      if (id) this.#result = { decision: 'PENDING', id, salt, expireTime };
    } else this.begin({ record });
  }

  /** Takes the record that the network gets, and continues its proposal of an earlier run. */
  begin({ record, plain }: Masked): void {
    this.record = record as KeyedRecord;
    this.plain = plain;
    this.step = 'send';
    this.#result = { decision: 'NOT_SENT' };
    const { id, salt = '', expireTime = '' } = this.#written;
    const expiryMs = Date.parse(expireTime);
    const isReadable = /^[0-9a-f]+$/.test(salt) && salt.length === 2 * SALT_BYTES && expiryMs >= 0;
    const proposal = isReadable ? this.proposalWith(fromHex(salt), expiryMs) : undefined;
    if (proposal !== undefined && proposal.id === id) {
      this.earlier = this.#written;
      this.#earlierProposal = proposal;
      this.follow(proposal, 'find');
    }
  }

  get proposal(): RowProposal | undefined {
    return this.#proposal;
  }

  get cells(): Cells {
    const { id, salt, expiryMs } = this.#proposal ?? {};
    const made = id && { id, salt: toHex(salt!), expireTime: new Date(expiryMs!).toISOString() };
    return {
      accepted: 'false',
      act: 'NOT_YET',
      verified: 'false',
      ...this.#result,
      ...made,
      winner: this.#result.accepted === 'true' ? '' : this.#result.winner || this.#winner,
      key: this.plain?.record.key ?? this.record.key,
      line: String(this.line),
    };
  }

  proposalWith(salt: Uint8Array, expiryMs: number): RowProposal {
    return { id: this.#idOf({ record: this.record, salt, expiryMs }), salt, expiryMs };
  }

  /** A new proposal. It keeps the salt, by which a node knows the record after it has deleted its content. */
  proposalUntil(expiryMs: number): RowProposal {
    return this.proposalWith(this.#proposal?.salt ?? randomBytes(SALT_BYTES), expiryMs);
  }

  /** From now on the output has the id of this proposal. */
  follow(proposal: RowProposal, step: 'find' | 'wait'): void {
    this.#proposal = proposal;
    this.#result = proposal.id === this.earlier?.id ? this.earlier : { decision: 'PENDING' };
    this.step = step;
  }

  /** A proposal of its record is final. */
  decide(answer: RowAnswer): void {
    const { outcome } = answer;
    const { accepted, decision, reason, execution = 'OK', confidence, verified, winner = '', review } = outcome;
    const timeMs = verified === undefined ? undefined : outcome.decidedMs;
    // A row stands for its record. The no of this id is not that of the row, if the record may have its yes under another one.
    const isOpen = outcome.copyOf !== undefined || hasLostKey(outcome) || hasTimedOut(outcome) || hasCompeted(outcome);
    const isOver = outcome.act === 'NO' && outcome.id === this.earlier?.id;
    const isRejected = !isOpen && outcome.act === 'NO' && review?.answer === 'REJECT';
    this.#result = {
      accepted: String(accepted),
      decision: decision ?? '',
      reason: execution === 'OK' ? (reason ?? '') : execution,
      confidence: String(confidence),
      recordConfidence: String(outcome.recordConfidence ?? ''),
      time: timeMs === undefined ? '' : new Date(timeMs).toISOString(),
      winner,
      // Another member knows no cause, so that of an earlier run stays.
      cause: outcome.cause ? causeText(outcome.cause) : isOver ? (this.earlier?.cause ?? '') : '',
      ...answerCells(outcome, ANSWER_COLUMNS),
      ...(isOpen && { act: 'NOT_YET', verified: 'false' }),
      ...(isRejected && { decision: 'REJECTED', reason: 'RULING', confidence: '', recordConfidence: '' }),
    };
    this.#proposal = answer.proposal;
    this.answer = answer;
    this.step = 'ended';
  }

  /** The node has not taken the record, and would not take it later. */
  refuse(code: string, message: string, winner = '', rule = ''): void {
    this.step = 'ended';
    this.#proposal = undefined;
    const isTaken = code === 'KEY_TAKEN';
    // The node has deleted or hides the approved proposal. A key has only one, so it was this record.
    if (this.earlier?.accepted === 'true' && (winner === this.earlier.id || (isTaken && winner === ''))) {
      this.#result = this.earlier;
      return;
    }
    // A hidden winner may be this very record, whose owner the node has lost. Its id must stay in the output then.
    if (isTaken && winner === '') this.#proposal = this.#earlierProposal;
    const named = code === 'RECORD_VETOED' ? 'VETO' : rule && 'COMPETING';
    this.#result = {
      decision: 'REFUSED',
      reason: code,
      cause: isTaken ? code : named ? causeText({ code: named, rule }) : '',
      winner,
      ...(((isTaken && winner !== '') || code === 'RECORD_VETOED') && { act: 'NO', unchecked: 'all' }),
    };
    this.problem = { code, message };
  }
}

/** True if another proposal took the key before this one was decided. */
export function hasLostKey({ decision, execution }: Outcome): boolean {
  return decision === 'CONFLICT' || execution === 'KEY_EXISTS';
}

/** True if a proposal expired before the models had their say. */
export function hasTimedOut({ decision, reason }: Outcome): boolean {
  return decision === 'EXPIRED' && reason !== 'SPLIT';
}
