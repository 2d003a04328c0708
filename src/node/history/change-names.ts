/** The names in the store for changes of the committee and the terms. The archive has no bodies of such proposals. */
import { toHex } from '../../common/bytes.ts';

/** The number is the version of all values under this name. */
export const CHANGES_NAME = 'changes-1';

/** The name of the bytes of an approved part of an amendment, for the files of periods. `id`: that of its proposal. */
export function approvedPartName(id: Uint8Array): string {
  return `${CHANGES_NAME}/part/${toHex(id)}`;
}
