/** Masks the records of this member's clients. */

import { needsMask } from '../app/masked-format.ts';
import { type JsonRecord, recordText, requireNoStrayField } from '../app/record-format.ts';
import { MAX_BATCH } from '../client/limits.ts';
import type { Refusal } from '../client/messages.ts';
import { isPqError, PqError } from '../common/errors.ts';
import type { NodeParts } from '../member/host.ts';
import { hasKind, KIND_DENIED, type Submitter } from '../node/access/scope.ts';
import { type Admission, BURST_SECONDS } from '../node/admission/admission.ts';
import { NO_MASK, UNMASKED } from '../node/admission/screening.ts';
import { FairRate } from '../qzmq/fair-rate.ts';
import type { Mask } from '../records/mask.ts';

export interface MaskingParts extends Pick<NodeParts, 'agent' | 'clock' | 'plainKinds'> {
  readonly admission: Pick<Admission, 'maxRecordBytes'>;
}

export type MaskResult = { readonly record: Partial<JsonRecord>; readonly salt?: Uint8Array } | Refusal;

const UNUSED: Refusal = {
  code: 'MASK_UNUSED',
  message:
    'This member used the kind before there were masks, so all members read its records. Propose them as they are.',
};

/** The record as the network knows it. `hasId`: the caller has computed the id of the given record. Throws `RECORD_…`. */
export function maskedRecordOf(
  { agent, plainKinds, admission }: MaskingParts,
  record: JsonRecord,
  hasId = false,
): JsonRecord {
  if (!needsMask(record)) return record;
  const mask = agent.readers.maskOf(record.kind);
  if (mask === undefined && plainKinds?.has(record.kind)) return record;
  if (mask !== undefined && !hasId) return mask.apply(record, admission.maxRecordBytes).record;
  const { code, message } = mask === undefined ? NO_MASK : UNMASKED;
  throw new PqError(code, message);
}

/** Answers the call `Mask`. It has a rate of its own, because each record is proposed afterwards. */
export class MaskService {
  readonly #parts: MaskingParts;
  readonly #rate: FairRate;

  constructor(parts: MaskingParts) {
    const { maxProposalsPerSec } = parts.agent.config;
    this.#parts = parts;
    this.#rate = new FairRate(maxProposalsPerSec, BURST_SECONDS * maxProposalsPerSec);
  }

  /** One result for each record. A record without data gives only its key. Throws `BATCH_BIG`. */
  mask(records: readonly JsonRecord[], caller: Submitter): MaskResult[] {
    const { agent, clock, plainKinds } = this.#parts;
    if (records.length > MAX_BATCH) throw new PqError('BATCH_BIG', `Send at most ${MAX_BATCH} records in one call.`);
    const allowed = this.#rate.takeRow(caller, records.length, clock.now());
    return records.map((record, i) => {
      if (!hasKind(caller, record.kind)) return KIND_DENIED;
      const mask = agent.readers.maskOf(record.kind);
      if (mask === undefined) return plainKinds?.has(record.kind) ? UNUSED : NO_MASK;
      if (i < allowed) return resultOf(mask, record, this.#parts.admission.maxRecordBytes);
      const message = `This node masks ${agent.config.maxProposalsPerSec} records a second, divided among its clients: wait ${this.#rate.waitMs} ms.`;
      return { code: 'RATE_LIMITED', message };
    });
  }
}

function resultOf(mask: Mask, record: JsonRecord, maxBytes: number): MaskResult {
  const { kind, key = '', data } = record;
  try {
    requireNoStrayField(record);
    if (data !== undefined) return mask.apply(record, maxBytes);
    recordText({ kind, key, data: {} });
    return { record: { kind, key: mask.keyOf(key) } };
  } catch (error) {
    if (!isPqError(error)) throw error;
    return { code: error.code, message: error.message };
  }
}
