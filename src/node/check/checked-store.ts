/** The store and the tools that all parts of a check share. */

import { kernelCheck, verify } from '../../crypto/verify.ts';
import { PqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { HEADER_CONTEXT } from '../../protocol/blocks/block.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { MAX_VALIDATORS } from '../../protocol/constants.ts';
import { DAMAGED_STORE_ADVICE } from '../../store/advice.ts';
import { type Table, tableEnd, tableStart } from '../../store/keys.ts';
import type { StoreOnDisk } from '../../store/read-only.ts';
import type { Findings } from './findings.ts';

/** True if this key has signed the block with this digest. */
export type CheckSignature = (
  publicKey: Uint8Array,
  digest: Uint8Array,
  signature: Uint8Array,
) => boolean | Promise<boolean>;

export interface CheckedStore {
  readonly kernels: Kernels;
  readonly disk: StoreOnDisk;
  /** The committees by epoch, as far as the store proves them. */
  readonly committees: readonly Committee[];
  readonly signature: CheckSignature;
  readonly findings: Findings;
}

/** Checks signatures with the kernels, or on the thread pool where OpenSSL is faster. */
export function signatureCheck(kernels: Kernels): CheckSignature {
  const check = kernelCheck(kernels, MAX_VALIDATORS) ?? verify;
  return (publicKey, digest, signature) => check(publicKey, digest, HEADER_CONTEXT, signature);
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
