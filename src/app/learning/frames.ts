/** Encodes byte strings one after the other, each after its length. The state of shared models uses it. */
import { concatBytes } from '../../common/bytes.ts';
import { refuseSnapshot } from '../snapshot-error.ts';

const LENGTH_BYTES = 4;

export function frames(items: readonly Uint8Array[]): Uint8Array {
  const parts = items.flatMap((item) => {
    const length = new Uint8Array(LENGTH_BYTES);
    new DataView(length.buffer).setUint32(0, item.length, true);
    return [length, item];
  });
  return concatBytes(...parts);
}

/** Views of the items. Throws `APP_SNAPSHOT_INVALID` for anything that {@link frames} does not return. */
export function unframe(bytes: Uint8Array): Uint8Array[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const items: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const from = at + LENGTH_BYTES;
    const end = from <= bytes.length ? from + view.getUint32(at, true) : refuseSnapshot('length');
    if (end > bytes.length) refuseSnapshot('length');
    items.push(bytes.subarray(from, end));
    at = end;
  }
  return items;
}
