/**
 * How the store holds the privacy budgets of one shared model. It counts the gradients so far, and notes for records the number of their
 * first gradient. So a round writes one value, however many records there are. No entry is ever deleted, because the same record may be
 * given again at any time.
 *
 *   privacy/MODEL              the head. Format 1 has only the number of gradients.
 *   privacy/MODEL/round        the round of the newest gradient
 *   privacy/MODEL/group/HASH   the cohorts of the records that have this hash in common
 *   privacy/MODEL/HASH         format 1: the first gradient of the nth row with certain values
 *
 * Release 0.1.0-c reads a head of format 2 as NaN. It then finds no row with a budget, and pauses.
 */
import { hash } from 'node:crypto';
import { utf8 } from '../../../common/bytes.ts';
import { parseJson } from '../../../common/json.ts';
import type { Store } from '../../../store/store.ts';
import { PRIVATE_ROUNDS } from './accountant.ts';

export type BudgetStore = Pick<Store, 'getMeta' | 'setMeta'>;

export const PREFIX = 'privacy/';
const FORMAT = 2;
const KEY_DIGITS = 32;
/** A first gradient whose budget is over, whatever the count of gradients is. */
const SPENT = -PRIVATE_ROUNDS;

export interface Head {
  readonly format: number;
  readonly gradients: number;
  /** True if the store may have entries of format 1. */
  readonly hasFormat1: boolean;
}

/** The records up to the place `end` of their group had their first gradient at `first`. Both rise from one cohort to the next. */
export type Cohort = readonly [end: number, first: number];

export const digestOf = (text: string): string => hash('sha256', text).slice(0, KEY_DIGITS);

/** The name of the nth row with these values, from 0. `values`: their whole hash. */
export const placeName = (values: string, place: number): string => digestOf(`${values}/${place}`);

export const sizeOf = (cohorts: readonly Cohort[]): number => cohorts.at(-1)?.[0] ?? 0;

function headOf(stored: number | Head): Head {
  return typeof stored === 'number' ? { format: FORMAT, gradients: stored, hasFormat1: true } : stored;
}

export class Accounts {
  readonly #store: BudgetStore;
  readonly #prefix: string;

  constructor(store: BudgetStore, model: string) {
    this.#store = store;
    this.#prefix = PREFIX + model;
  }

  /** True if a gradient with privacy was ever made. */
  get isUsed(): boolean {
    return this.#store.getMeta(this.#prefix) !== undefined;
  }

  /** Undefined if a later release has written it. */
  get head(): Head | undefined {
    const head = headOf(this.#read<number | Head>('') ?? { format: FORMAT, gradients: 0, hasFormat1: false });
    return head.format === FORMAT ? head : undefined;
  }

  set head(head: Head) {
    this.#write('', head);
  }

  get round(): number | undefined {
    return this.#read('/round');
  }

  set round(round: number) {
    this.#write('/round', round);
  }

  firstInFormat1(place: string): number | undefined {
    return this.#read(`/${place}`);
  }

  cohorts(group: string): readonly Cohort[] {
    return this.#read(`/group/${group}`) ?? [];
  }

  /** Notes the only record of a group that the store does not have. */
  begin(group: string, first: number): void {
    this.#write(`/group/${group}`, [[1, first]]);
  }

  /** Notes that a group has at least `size` records, and that none of them had its first gradient after `first`. */
  extend(group: string, [size, first]: Cohort, gradients: number): void {
    const cohorts = this.cohorts(group);
    const isOver = (number: number): boolean => number + PRIVATE_ROUNDS <= gradients;
    // Cohorts whose budget is over become one, so a group has at most one more than a budget has gradients.
    const older = cohorts.filter((cohort, i) => cohort[1] < first && !isOver(cohorts[i + 1]?.[1] ?? first));
    if (size <= sizeOf(cohorts) && cohorts.at(-1)![1] <= first) return;
    this.#write(`/group/${group}`, [...older, [Math.max(size, sizeOf(cohorts)), first]]);
  }

  /**
   * Adds an entry of another home. That home may have gone on after the copy was made, so its records count as spent. Adding an entry twice
   * changes nothing. `name`: the part after the model.
   */
  adopt(name: string, value: unknown): void {
    const { head } = this;
    if (head === undefined) return;
    if (name === '') {
      const other = headOf(value as number | Head);
      this.head = other.format === FORMAT ? { ...head, hasFormat1: head.hasFormat1 || other.hasFormat1 } : other;
    } else if (name === '/round') this.round = Math.max(this.round ?? 0, value as number);
    else if (name.startsWith('/group/'))
      this.extend(name.slice('/group/'.length), [sizeOf(value as Cohort[]), SPENT], 0);
    else this.#write(name, SPENT);
  }

  #read<Value>(name: string): Value | undefined {
    const bytes = this.#store.getMeta(this.#prefix + name);
    return bytes && (parseJson(new TextDecoder().decode(bytes)) as Value);
  }

  #write(name: string, value: unknown): void {
    this.#store.setMeta(this.#prefix + name, utf8(JSON.stringify(value)));
  }
}
