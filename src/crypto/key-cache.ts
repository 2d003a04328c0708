/** A cache of imported public keys, by their raw bytes. Importing a key costs more than using it, and there are few keys. */
import { createPublicKey, type KeyObject } from 'node:crypto';
import { BoundedMap } from '../common/bounded-map.ts';

type RawKeyType = 'ml-dsa-65' | 'ed25519' | 'x25519';

/** Holds at most `capacity` keys. When it is full, the key that was added first is removed. */
export class KeyCache {
  readonly #keys: BoundedMap<string, KeyObject>;
  readonly #type: RawKeyType;

  constructor(capacity: number, type: RawKeyType) {
    this.#keys = new BoundedMap(capacity);
    this.#type = type;
  }

  /** Returns the key object, or undefined when the bytes are not a key of this type. */
  get(raw: Uint8Array): KeyObject | undefined {
    const name = Buffer.from(raw.buffer, raw.byteOffset, raw.length).toString('latin1');
    const known = this.#keys.get(name);
    if (known !== undefined) return known;
    const key = importRaw(raw, this.#type);
    if (key !== undefined) this.#keys.set(name, key);
    return key;
  }
}

/** Returns the key object, or undefined when the bytes are not a key of this type. */
export function importRaw(raw: Uint8Array, type: RawKeyType): KeyObject | undefined {
  try {
    return createPublicKey({ key: Buffer.from(raw), format: 'raw-public', asymmetricKeyType: type });
  } catch {
    // The bytes came from outside and are not a key. That is a normal answer, not an error.
    return undefined;
  }
}
