/** The named values in which reviews are stored. Each is JSON. */
import { utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { Store } from '../../store/store.ts';

export type StoredValues = Pick<Store, 'getMeta' | 'setMeta'>;

/** The store cannot delete a name. This value stands for none. */
const NONE = new Uint8Array(1);
const DECODER = new TextDecoder();

export function readValue<Value>(store: Pick<Store, 'getMeta'>, name: string): Value | undefined {
  const bytes = store.getMeta(`review/${name}`);
  return bytes && bytes.length > NONE.length ? (parseJson(DECODER.decode(bytes)) as Value) : undefined;
}

export function writeValue(store: StoredValues, name: string, value: object | undefined): void {
  store.setMeta(`review/${name}`, value === undefined ? NONE : utf8(JSON.stringify(value)));
}
