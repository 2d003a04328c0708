/**
 * The privacy budgets of a member's rows for one shared model. The store holds the number of gradients so far, and for each row the number
 * of its first gradient. So a round writes one value, however many rows there are. A row's entry is never deleted, because the same record
 * may be given again at any time.
 */
import { hash } from 'node:crypto';
import { BoundedMap } from '../../../bounded-map.ts';
import { utf8 } from '../../../bytes.ts';
import type { Store } from '../../../store/store.ts';
import { HELD_OUT, type LabelledRow, MAX_ROWS } from '../private-labels.ts';
import { PRIVATE_ROUNDS } from './accountant.ts';

export type BudgetStore = Pick<Store, 'getMeta' | 'setMeta'>;

interface Account {
  /** The name of the row in the store. */
  readonly key: string;
  /** The number of the first gradient that the row could be sampled for; undefined before that. */
  first: number | undefined;
}

const KEY_DIGITS = 32;

export class PrivacyBudget {
  readonly #store: BudgetStore;
  readonly #prefix: string;
  readonly #accounts = new WeakMap<LabelledRow, Account>();
  /** Number of rows so far that have the same values, by the hash of these values. */
  readonly #copies = new BoundedMap<string, number>(2 * MAX_ROWS);
  #gradients: number;

  constructor(store: BudgetStore, model: string) {
    this.#store = store;
    this.#prefix = `privacy/${model}`;
    this.#gradients = this.#read(this.#prefix) ?? 0;
  }

  /**
   * Finds the account of a new row, and returns true if the row is to be held out. Both follow from the row's values, and neither from its
   * label nor from its place. So another label, order or file does not renew a budget, and one more row moves no other to the held-out part.
   */
  admit(row: LabelledRow): boolean {
    const values = hash('sha256', JSON.stringify(row.source));
    const copy = this.#copies.get(values) ?? 0;
    this.#copies.set(values, copy + 1);
    const name = hash('sha256', `${values}/${copy}`).slice(0, KEY_DIGITS);
    const key = `${this.#prefix}/${name}`;
    this.#accounts.set(row, { key, first: this.#read(key) });
    return Number.parseInt(name.slice(0, 8), 16) % HELD_OUT === 0;
  }

  /** The number of gradients that an admitted row may still be sampled for. */
  roundsLeft(row: LabelledRow): number {
    const { first = this.#gradients } = this.#accounts.get(row)!;
    return Math.max(0, first + PRIVATE_ROUNDS - this.#gradients);
  }

  /** Spends one round of these rows, and of all rows that have spent one before. Sync the store before the gradient leaves. */
  spend(rows: readonly LabelledRow[]): void {
    for (const row of rows) {
      const account = this.#accounts.get(row)!;
      account.first ??= this.#read(account.key) ?? this.#write(account.key, this.#gradients);
    }
    this.#gradients = this.#write(this.#prefix, this.#gradients + 1);
  }

  /** The round of the head for which the newest gradient was made; undefined if the store knows of none. */
  get round(): number | undefined {
    return this.#read(`${this.#prefix}/round`);
  }

  set round(round: number) {
    this.#write(`${this.#prefix}/round`, round);
  }

  #read(key: string): number | undefined {
    const bytes = this.#store.getMeta(key);
    return bytes && Number(new TextDecoder().decode(bytes));
  }

  #write(key: string, value: number): number {
    this.#store.setMeta(key, utf8(String(value)));
    return value;
  }
}
