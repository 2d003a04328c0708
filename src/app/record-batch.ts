import { bytesIn, copyBytes } from '../common/bytes.ts';
import { indexesWhere } from '../common/indexes.ts';
import { TextWriter } from '../common/text-writer.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { DecisionRules, Proposal } from '../protocol/types.ts';
import { recordKindOf } from './decision-rules.ts';
import {
  isRulingKey,
  type JsonRecord,
  KEY_PREFIX,
  proposalWithBody,
  recordKey,
  SALT_BYTES,
  writeBody,
} from './record-format.ts';

/** Turns the records of one call into the proposals that `recordProposal` gives. They share one array, and are hashed together. */
export class RecordBatch {
  readonly records: JsonRecord[] = [];
  readonly #maxBytes: number;
  /** For each record: its body, and then the bytes that are hashed for its key. */
  readonly #out = new TextWriter();
  /** Where each of these parts begins, and the end. */
  readonly #bounds = [0];
  readonly #expiriesMs: number[] = [];
  readonly #unsalted: number[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Without `salt`, that is made from the record's text. Throws as `recordProposal`, and then adds nothing. */
  add(record: JsonRecord, salt: Uint8Array | undefined, expiryMs: number): void {
    const out = this.#out;
    out.length = this.#bounds.at(-1)!;
    writeBody(out, record, salt, this.#maxBytes);
    this.#bounds.push(out.length);
    if (record.key !== undefined) {
      out.write(record.kind);
      out.write('\0');
      out.write(record.key);
    }
    this.#bounds.push(out.length);
    if (salt === undefined) this.#unsalted.push(this.records.length);
    this.#expiriesMs.push(expiryMs);
    this.records.push(record);
  }

  /** `saltKey`: a missing salt is the beginning of the hash of this key and the record's text. */
  proposals(kernels: Kernels, rules: DecisionRules, saltKey: Uint8Array): Proposal[] {
    const { records } = this;
    const bounds = this.#bounds;
    // A pending record keeps this array in memory, so it has no spare room.
    const bytes = this.#out.bytes.slice(0, bounds.at(-1));
    const texts = this.#unsalted.map((i) => bytesIn(bytes, bounds[2 * i]! + SALT_BYTES, bounds[2 * i + 1]!));
    const salts = kernels.sha3_256Each(saltKey, texts);
    for (let k = 0; k < salts.length; k++) copyBytes(salts[k]!, 0, SALT_BYTES, bytes, bounds[2 * this.#unsalted[k]!]!);
    const keyed = indexesWhere(records.length, (i) => records[i]!.key !== undefined);
    const names = keyed.map((i) => bytesIn(bytes, bounds[2 * i + 1]!, bounds[2 * i + 2]!));
    const hashes = kernels.sha3_256Each(KEY_PREFIX, names);
    let next = 0;
    return records.map(({ kind, key }, i) => {
      const hash = key === undefined ? undefined : hashes[next++];
      const sender = isRulingKey(kind, key) ? recordKey(kernels, kind, key!) : hash;
      const body = bytesIn(bytes, bounds[2 * i]!, bounds[2 * i + 1]!);
      return proposalWithBody(recordKindOf(rules, kind), this.#expiriesMs[i]!, body, sender);
    });
  }
}
