/** Reads the records of proposals by the reader's quick path. */

import { recordKindOf } from '../../app/decision-rules.ts';
import { hasRecordTail, quickKindIn, RECORD_ENCODING, readRecord } from '../../app/record-format.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { loadRecordScan } from '../../kernels/load.ts';
import type { RecordScanKernel } from '../../kernels/record-scan.ts';
import type { DecisionRules, Proposal } from '../../protocol/types.ts';
import type { KindReaders } from '../../records/kind-readers.ts';
import type { ScannedRecord } from '../../records/scanned-record.ts';
import type { ReadCounts } from '../../records/scanner.ts';

export interface ReadingParts {
  readonly kernels: Kernels;
  readonly readers: () => KindReaders;
  readonly rules: DecisionRules;
}

export class RecordReading {
  readonly counts: ReadCounts = { scanned: 0, name: 0, bytes: 0, shape: 0, schema: 0, whole: 0 };
  readonly #parts: ReadingParts;
  readonly #kernel: RecordScanKernel | undefined;

  /** Without `kernel`, no record is scanned. */
  constructor(parts: ReadingParts, kernel = loadRecordScan()) {
    this.#parts = parts;
    this.#kernel = kernel;
  }

  /** A record that has passed the application's check. Undefined for all other proposals, and for the records that must be parsed. */
  scan(proposal: Proposal): ScannedRecord | undefined {
    const { kernels, readers, rules } = this.#parts;
    const kind = this.#kernel && quickKindIn(proposal);
    if (kind === undefined || proposal.kind !== recordKindOf(rules, kind)) return undefined;
    return readers()
      .scannerOf(kind, this.#kernel!, RECORD_ENCODING, this.counts)
      ?.scan(
        proposal.body,
        (dataEnd) => hasRecordTail(kernels, proposal, kind, dataEnd),
        () => readRecord(kernels, proposal)?.data,
      );
  }
}
