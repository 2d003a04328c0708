/** The store and the tools that all parts of a check share. */

import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { VerifySignature } from '../../protocol/proofs/certificate.ts';
import { DAMAGED_STORE_ADVICE } from '../../store/advice.ts';
import { type Table, tableEnd, tableStart } from '../../store/keys.ts';
import type { StoreOnDisk } from '../../store/read-only.ts';
import type { Damages } from './damages.ts';

export interface CheckedStore {
  readonly kernels: Kernels;
  readonly disk: StoreOnDisk;
  /** The committees by epoch, as far as the store proves them. */
  readonly committees: readonly Committee[];
  /** Checks signatures with the kernels, or on the thread pool where OpenSSL is faster. */
  readonly verify: VerifySignature;
  readonly damages: Damages;
}

/** The entries of a table. Throws `STORE_CORRUPT` if the keys do not ascend, because reading a damaged index might never end. */
export function* entriesOf({ bytes }: StoreOnDisk, table: Table): Generator<readonly [Buffer, Uint8Array]> {
  let previous: Buffer = Buffer.alloc(0);
  for (const entry of bytes.range(tableStart(table), tableEnd(table))) {
    if (Buffer.compare(entry[0], previous) <= 0 || entry[0][0] !== table) {
      const message = `The keys of the index are out of order: ${DAMAGED_STORE_ADVICE}`;
      throw new PqError('STORE_CORRUPT', message, { table });
    }
    previous = entry[0];
    yield entry;
  }
}
