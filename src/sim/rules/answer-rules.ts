/** Checks the answers that callers get from honest nodes about records with keys. */

import { RECEIPT } from '../../app/application.ts';
import { type JsonRecord, recordKey, recordText } from '../../app/record-format.ts';
import type { Outcome } from '../../client/outcome.ts';
import { toHex } from '../../common/bytes.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import { orUndefined } from '../../node/or-undefined.ts';
import type { NodeService } from '../../service/service.ts';
import type { SimWorld } from '../world.ts';
import type { Invariants } from './invariants.ts';

/** The codes with which a node says that it has not taken a record. */
const REFUSALS =
  /^(?:KEY_TAKEN|NODE_(?:STARTING|BUSY|NOT_SIGNING|STOPPED)|CLOCK_SKEW|COMMIT_TIME_AHEAD|PROPOSAL_(?:EXPIR.*|UNKNOWN))$/;
/** The codes of a failing disk, and of a record that the node still wants. The node may have taken the record. */
const FAILURES = /^(?:STORE_|ARCHIVE_DAMAGED)/;

export interface Call {
  readonly record: JsonRecord;
  readonly validator: number;
  readonly service: NodeService;
  /** Absent for a call of `get`. */
  readonly proposes?: { readonly reconsider: boolean; readonly expiryMs: number };
}

interface Begun extends Call {
  /** True if the node's archive had a rejection of the record, and no later decision on it, when the call began. */
  readonly wasRejected: boolean;
  readonly fromMs: number;
  toMs: number;
  isRefused: boolean;
}

export class AnswerRules {
  /** Called with every answer, for further rules. */
  onAnswer: ((call: Call, outcome: Outcome) => void) | undefined;
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  /** The calls of `propose`, and the accepted id, by key. */
  readonly #calls = new Map<string, Begun[]>();
  readonly #accepted = new Map<string, string>();

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  begun(call: Call): Begun {
    const { key } = call.record;
    const wasRejected = this.#decisionsOn(call)[0]?.decided.decision === 'REJECTED';
    const begun = { ...call, wasRejected, fromMs: this.#world.elapsedMs, toMs: Infinity, isRefused: false };
    if (key !== undefined && call.proposes) this.#calls.set(key, [...(this.#calls.get(key) ?? []), begun]);
    return begun;
  }

  answered(call: Begun, outcome: Outcome): void {
    const { record, proposes, wasRejected } = call;
    const { id, accepted, state, commit, expiryMs } = outcome;
    call.toMs = this.#world.elapsedMs;
    this.onAnswer?.(call, outcome);
    if (record.key === undefined) return;
    if (accepted) {
      if ((this.#accepted.get(record.key) ?? id) !== id) this.#fail('SIM_ACCEPTED_TWICE', call, outcome);
      this.#accepted.set(record.key, id);
    }
    if (proposes === undefined) return;
    const approval = this.#approvalOf(call);
    // A proposal that no commit holds is not found by its key, so its node cannot name the approval.
    if (approval !== undefined && state === 'FINAL' && commit !== 0 && (id !== approval || !accepted))
      this.#fail('SIM_APPROVAL_DENIED', call, outcome);
    if (wasRejected && !proposes.reconsider && expiryMs === proposes.expiryMs && outcome.review === undefined)
      this.#fail('SIM_JUDGED_AGAIN', call, outcome);
  }

  refused(call: Begun, code: string): void {
    call.toMs = this.#world.elapsedMs;
    call.isRefused = REFUSALS.test(code);
    if (!call.isRefused && !FAILURES.test(code)) this.#fail('SIM_CALL_FAILED', call, code);
    if (code === 'KEY_TAKEN' && this.#approvalOf(call) !== undefined) this.#fail('SIM_APPROVAL_DENIED', call, code);
  }

  /** Checks at the end that no refused call has a decision, unless another call has sent its proposal at the same time. */
  checkRefused(service: NodeService): void {
    for (const calls of this.#calls.values()) {
      for (const call of calls.filter(({ isRefused }) => isRefused)) {
        const isShared = calls.some(
          ({ isRefused, validator, fromMs, toMs }) =>
            !isRefused && validator === call.validator && fromMs <= call.toMs && toMs >= call.fromMs,
        );
        // A liar may have proposed a copy.
        const isOwn = ({ entry, proposer }: ArchivedDecision): boolean =>
          entry.expiryMs === call.proposes!.expiryMs && proposer === `v${call.validator}`;
        const decisions = this.#decisionsOn({ ...call, service });
        if (!isShared && decisions.some(isOwn)) this.#fail('SIM_REFUSED_AND_DECIDED', call, undefined);
      }
    }
  }

  /** The id under which the node's archive has the call's record as finally approved. */
  #approvalOf(call: Call): string | undefined {
    const approval = this.#decisionsOn(call).findLast(
      ({ decided }) => decided.decision === 'APPROVED' && decided.receipt === RECEIPT.OK,
    );
    return approval && approval.entry.commit <= call.service.archive.finalCommit
      ? toHex(approval.decided.id)
      : undefined;
  }

  /** The decisions on the call's record whose bodies the node has, the newest first. */
  #decisionsOn({ record, service }: Call): ArchivedDecision[] {
    if (record.key === undefined) return [];
    const isSame = (held: JsonRecord | undefined): boolean =>
      held !== undefined && recordText(held) === recordText(record);
    const decisions = service.archive.byKey(recordKey(this.#world.kernels, record.kind, record.key));
    return orUndefined(() => decisions.filter((each) => isSame(each.record())).toArray(), 'ARCHIVE_DAMAGED') ?? [];
  }

  #fail(code: string, { record, validator }: Call, said: Outcome | string | undefined): void {
    const shown = typeof said === 'object' ? { id: said.id, decision: said.decision, commit: said.commit } : said;
    this.#invariants.fail(code, { validator, record, said: shown });
  }
}
