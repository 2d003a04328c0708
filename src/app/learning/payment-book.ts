import { toHex, utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { Kernels, TreeKernel } from '../../kernels/kernels.ts';
import { uint } from '../../protocol/ssz-types.ts';
import type { DecidedPayment } from '../application.ts';
import { PAYMENT_DATA } from '../payments-format.ts';
import { refuseSnapshot } from '../snapshot-error.ts';
import { type StateSnapshot, StateViews } from '../state-view.ts';
import { type FeatureSpec, numericFields, type Source, sourceOf } from './agreed-features.ts';
import { frames, unframe } from './frames.ts';
import type { SharedModelSpec } from './model-spec.ts';

/** Maximum number of payments that are remembered. After that, a new one replaces the oldest. */
export const MAX_PAYMENTS = 1 << 15;
const COUNT = uint(64);
const COUNT_BYTES = 8;

/** All ids in hex. */
interface Entry {
  readonly id: string;
  /** The values that each model reads, in the order of genesis; null for models that do not read how accounts behave. */
  readonly sources: readonly (Source | null)[];
  /** The account that paid, its nonce, the account that was paid, and the amount; null unless the payment was executed. */
  readonly paid: readonly [from: string, nonce: number, to: string, amount: number] | null;
}

/**
 * The newest decided payments. A model may read how the accounts of a payment behaved, and this changes with every commit. So the values are
 * kept from the time of the payment, for members that label it later. Every validator keeps the same ones.
 */
export class PaymentBook {
  readonly #kernels: Kernels;
  readonly #specs: readonly SharedModelSpec[];
  readonly #limit: number;
  /** Encoded, by place in the Merkle tree. */
  readonly #entries: Uint8Array[] = [];
  /** Places by the id of the payment, and by account and nonce. */
  readonly #places = new Map<string, number>();
  readonly #views = new StateViews<Uint8Array>();
  readonly #tree: TreeKernel;
  /** Number of payments so far, including those that were replaced. */
  #count = 0;

  constructor(kernels: Kernels, specs: readonly SharedModelSpec[], limit = MAX_PAYMENTS) {
    this.#kernels = kernels;
    this.#specs = specs;
    this.#limit = limit;
    this.#tree = kernels.createTree();
  }

  /** An empty book with the same settings. */
  fresh(): PaymentBook {
    return new PaymentBook(this.#kernels, this.#specs, this.#limit);
  }

  add({ id, data, nonce, isExecuted }: DecidedPayment): void {
    const sources = this.#specs.map((spec) => (readsBehaviour(spec) ? sourceOf(spec.features, data) : null));
    const paid = isExecuted ? ([data.from, nonce, data.to, data.amount] as const) : null;
    this.#put({ id: toHex(id), sources, paid });
  }

  /** The values that a model read of a payment. Null if the payment is not remembered, or if the model reads no behaviour. */
  source(id: Uint8Array, model: number): Source | null {
    return this.#at(toHex(id))?.sources[model] ?? null;
  }

  /**
   * True if the account has paid something else with the same nonce. The same amount to the same account is the same payment: programs
   * that get no answer sign it again.
   */
  contradicts({ data, nonce }: Pick<DecidedPayment, 'data' | 'nonce'>): boolean {
    const first = this.#at(nonceKey(data.from, nonce))?.paid;
    return first !== undefined && first !== null && (first[2] !== data.to || first[3] !== data.amount);
  }

  /** The number of payments is part of it, because it decides which one is replaced next. */
  root(): Uint8Array {
    return this.#kernels.sha3_256(COUNT.encode(this.#count), this.#tree.root());
  }

  /** The number of payments so far, then those that are remembered. */
  snapshot(): StateSnapshot {
    const head = COUNT.encode(this.#count);
    return this.#views.open(head, this.#entries.values(), this.#entries.length, (each) => frames([each]));
  }

  /** Fills an empty book with the pieces of a {@link snapshot}. Throws `APP_SNAPSHOT_INVALID`; then it must not be used. */
  restore([head, ...pieces]: readonly Uint8Array[]): void {
    if (head?.length !== COUNT_BYTES) return refuseSnapshot('payments');
    const entries = pieces.flatMap(unframe).map((bytes) => Uint8Array.from(bytes));
    const count = Number(new DataView(head.buffer, head.byteOffset).getBigUint64(0, true));
    if (!Number.isSafeInteger(count) || entries.length !== Math.min(count, this.#limit)) refuseSnapshot('payments');
    const read = entries.map((bytes) => decode(bytes) ?? refuseSnapshot('payments'));
    for (const [place, bytes] of entries.entries()) {
      this.#entries[place] = bytes;
      this.#tree.set(place, bytes);
    }
    for (let i = count - entries.length; i < count; i++) this.#index(read[i % this.#limit]!, i % this.#limit);
    this.#count = count;
  }

  #put(entry: Entry): void {
    const place = this.#count++ % this.#limit;
    const oldest = this.#entries[place];
    if (oldest !== undefined) {
      this.#views.keep(place, oldest);
      for (const key of keysOf(decode(oldest)!)) if (this.#places.get(key) === place) this.#places.delete(key);
    }
    const bytes = utf8(JSON.stringify(entry));
    this.#entries[place] = bytes;
    this.#index(entry, place);
    this.#tree.set(place, bytes);
  }

  #index(entry: Entry, place: number): void {
    for (const key of keysOf(entry)) this.#places.set(key, place);
  }

  #at(key: string): Entry | null {
    const place = this.#places.get(key);
    return place === undefined ? null : decode(this.#entries[place]!);
  }
}

/** True if the model reads how the accounts of a payment behave. */
export function readsBehaviour({ kind, features }: SharedModelSpec): boolean {
  return (kind === PAYMENT_DATA || kind === '*') && hasBehaviour(features);
}

function hasBehaviour(features: FeatureSpec): boolean {
  if (features.type === 'joined') return features.parts.some(hasBehaviour);
  return numericFields(features).some(({ name }) => /^(?:behaviour|recipient)\./.test(name));
}

function keysOf({ id, paid }: Entry): string[] {
  return paid === null ? [id] : [id, nonceKey(paid[0], paid[1])];
}

function nonceKey(account: string, nonce: number): string {
  return `${account} ${nonce}`;
}

/** Null for bytes that are no entry. */
function decode(bytes: Uint8Array): Entry | null {
  try {
    const { id, sources, paid } = parseJson(new TextDecoder().decode(bytes)) as Partial<Entry>;
    const isEntry = typeof id === 'string' && Array.isArray(sources) && (paid === null || Array.isArray(paid));
    return isEntry ? { id, sources, paid } : null;
  } catch {
    return null;
  }
}
