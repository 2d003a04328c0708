/** The kernel that checks the records of a block and finds their values in one pass. Its twin is the reader of records, in `src/records`. */

/** The type of the value in a slot. A text with escapes is `ESCAPED`. */
export const TAG = {
  MISSING: 0,
  NULL: 1,
  NUMBER: 2,
  FALSE: 3,
  TRUE: 4,
  TEXT: 5,
  ESCAPED: 6,
  OBJECT: 7,
  LIST: 8,
} as const;

/** Results of a scan that has failed. `UNSURE`: the bytes may not be canonical JSON. `NEW_NAME`: the plan lacks a name. */
export const SCAN = { UNSURE: -1, NEW_NAME: -2 } as const;

/** The value of a text or a list is its start times this, plus its length, without quotes or brackets. So records must be shorter. */
export const TEXT_START = 65_536;
/** The value of a list also has the number of its items, times this. */
export const LIST_ITEMS = 2 ** 32;

/** A name that an object may have. Without `members`, the names inside of its value are checked, and get no slots. */
export interface PlannedName {
  /** Well-formed text. */
  readonly name: string;
  readonly slot: number;
  readonly members?: readonly PlannedName[] | undefined;
}

export interface ScanPlan {
  /** The names of the record's data, in any order. */
  readonly members: readonly PlannedName[];
  readonly slots: number;
  /** How many objects and lists may be open at once, the data itself included. */
  readonly levels: number;
}

/** Rows of one plan, side by side. */
export interface ScannedRows {
  readonly tags: Uint8Array;
  readonly values: Float64Array;
}

/** The most records in one call. */
export const SCAN_RECORDS = 128;

/** The bytes around the data of one kind's records. */
export interface RecordFrame {
  /** The place of the object `data` in a body. */
  readonly dataAt: number;
  /** The end of each body, which names the kind. */
  readonly tail: Uint8Array;
  /** The field `sender` is the hash of these bytes and the key. */
  readonly keyHead: Uint8Array;
}

/** Encoded proposals. The sender of each stands directly before its body, and more than 16 bytes of a head stand before the sender. */
export interface RecordBytes {
  readonly bytes: Uint8Array;
  senderStart(position: number): number;
  bodyStart(position: number): number;
  bodyEnd(position: number): number;
}

/** Record i is at `positions[i]` of `payloads[i]`. Its body is longer than `dataAt`, and shorter than {@link TEXT_START}. */
export interface RecordPlaces {
  readonly payloads: readonly RecordBytes[];
  readonly positions: readonly number[];
}

/**
 * Scans records, and writes their slots into `rows` from `at` on. Returns for each the position behind its data, or one of {@link SCAN}.
 * A plan must not change after its first use, and always comes with the same frame.
 */
export type RecordScanKernel = (
  plan: ScanPlan,
  frame: RecordFrame,
  records: RecordPlaces,
  rows: ScannedRows,
  at: number,
) => number[];
