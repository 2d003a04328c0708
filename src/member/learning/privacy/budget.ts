/**
 * The privacy budgets of a member's rows for one shared model. Records have no ids here, so a row is recognised by three groups: the rows
 * with its data and label, those with its data, and those with the values that the model reads. Rows of the first group give the same
 * gradient, so it does not matter which of them has which budget. A row beyond the known size of that group gets a budget of its own only
 * if no record of the two wider groups is absent: it might be that record with another label, or from an export with other columns.
 */
import { hash } from 'node:crypto';
import { BoundedMap } from '../../../common/bounded-map.ts';
import { HELD_OUT, type LabelledRow, MAX_ROWS } from '../private-labels.ts';
import { PRIVATE_ROUNDS } from './accountant.ts';
import { Accounts, type BudgetStore, type Cohort, digestOf, type Head, placeName, sizeOf } from './accounts.ts';

/** Up to so many rows with the same data may be one record that was given again. More of them show that different records look alike. */
const MAX_COPIES = 8;
/** Four counts for each row that is kept. A count that is forgotten makes rows look older, never newer. */
const MAX_COUNTS = 8 * MAX_ROWS;

/** A row's groups, in the order of writing. */
const LEVELS = ['values', 'data', 'fields', 'same'] as const;

interface Account {
  /** Names of its groups. `fields`: the rows with its values whose data have the same fields. */
  readonly same: string;
  readonly data: string;
  readonly fields: string;
  readonly values: string;
  readonly reject: boolean;
  /** Its place in the group `same`, from 0. */
  readonly place: number;
  /** The number of the first gradient that the row could be sampled for. Infinite while nothing speaks against a new budget. */
  first: number;
  /** The `first` that format 1 has for its values. */
  readonly inFormat1: number;
  /** True if the store has its `first`. */
  isStored: boolean;
}

/** Hashes of the names of a record's fields, and of its data, with a space between them. The order of the fields does not matter. */
export function fingerprintOf(data: Readonly<Record<string, unknown>>): string {
  const ordered = (_: string, value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return typeof value === 'bigint' ? String(value) : value;
    return Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  };
  return `${digestOf(JSON.stringify(Object.keys(data).sort())).slice(0, 8)} ${digestOf(JSON.stringify(data, ordered))}`;
}

const isHeldOut = (place: string): boolean => Number.parseInt(place.slice(0, 8), 16) % HELD_OUT === 0;

export class PrivacyBudget {
  readonly #stored: Accounts;
  readonly #accounts = new WeakMap<LabelledRow, Account>();
  /** Number of rows that were admitted to each group. */
  readonly #counts = new BoundedMap<string, number>(MAX_COUNTS);
  /** Groups that were read since the last gradient. A paused member looks at the same ones after each new label. */
  #groups = new BoundedMap<string, readonly Cohort[]>(MAX_COUNTS);
  #head: Head | undefined;

  constructor(store: BudgetStore, model: string) {
    this.#stored = new Accounts(store, model);
    this.#head = this.#stored.head;
  }

  /**
   * Finds the account of a new row, and returns true if the row is to be held out. That follows from its values, and from the number of
   * earlier rows with these values and its label. So no order of the rows changes what is learned from.
   */
  admit(row: LabelledRow): boolean {
    const { source, reject, fingerprint = '' } = row;
    const values = hash('sha256', JSON.stringify(source));
    const data = digestOf(`${values} ${fingerprint}`);
    const same = digestOf(`${data} ${reject}`);
    const place = this.#count(same);
    this.#count(data);
    const group = digestOf(values);
    const inFormat1 = this.#firstInFormat1(values, this.#count(group));
    const known = this.#stored.cohorts(same).find(([end]) => place < end)?.[1];
    const first = Math.min(known ?? Number.POSITIVE_INFINITY, inFormat1);
    const groups = { same, data, fields: digestOf(`${values} fields ${fingerprint.split(' ')[0]}`), values: group };
    this.#accounts.set(row, { ...groups, reject, place, first, inFormat1, isStored: known !== undefined });
    return isHeldOut(placeName(values, this.#count(`${group} ${reject}`)));
  }

  /** Gives new rows the budgets of records that they may be. Call it with all rows, also the held-out ones, after they have changed. */
  match(rows: readonly LabelledRow[]): void {
    const open = this.#unstored(rows);
    for (const account of open) account.first = account.inFormat1;
    const recognised = this.#inherit(open, 'data', () => true);
    const others = open.filter((account) => !recognised.has(account));
    // Other data show that it is another record, unless they have other fields: a table often has fewer than a reported record.
    this.#inherit(others, 'values', ({ fields }) => this.#cohortsOf(fields).length === 0);
  }

  /** The number of gradients that a row may still be sampled for, as of the last {@link match}. */
  roundsLeft(row: LabelledRow): number {
    if (this.#head === undefined) return 0;
    const { gradients } = this.#head;
    return Math.max(0, Math.min(this.#accounts.get(row)!.first, gradients) + PRIVATE_ROUNDS - gradients);
  }

  /** Spends one round of the rows of the last {@link match}, and of all that have spent one before. Sync the store before the gradient leaves. */
  spend(rows: readonly LabelledRow[]): void {
    const head = this.#head!;
    const { gradients } = head;
    const open = this.#unstored(rows);
    this.#head = { ...head, gradients: gradients + 1 };
    // A crash may keep only the first writes. So the head comes first, and the wider groups come before those that recognise a row.
    this.#stored.head = this.#head;
    for (const account of open) account.first = Math.min(account.first, gradients);
    for (const [values, alike] of Map.groupBy(open, (account) => account.values)) {
      // Most rows have values of their own. They need no further reads, which would block this thread for seconds in a large table.
      const isAlone = this.#counts.get(values) === 1 && alike.length === 1 && this.#cohortsOf(values).length === 0;
      for (const level of LEVELS) {
        if (isAlone) this.#stored.begin(alike[0]![level], alike[0]!.first);
        else this.#extend(level, alike, gradients);
      }
    }
    for (const account of open) account.isStored = true;
    this.#groups = new BoundedMap(MAX_COUNTS);
  }

  /** The round of the head for which the newest gradient was made; undefined if the store knows of none. */
  get round(): number | undefined {
    return this.#stored.round;
  }

  set round(round: number) {
    this.#stored.round = round;
  }

  #extend(level: (typeof LEVELS)[number], open: readonly Account[], gradients: number): void {
    for (const [group, accounts] of Map.groupBy(open, (account) => account[level])) {
      for (const [first, cohort] of [...Map.groupBy(accounts, (account) => account.first)].sort(([a], [b]) => a - b)) {
        const end = cohort.reduce((most, { place }) => Math.max(most, place + 1), 0);
        const size = level === 'same' ? end : Math.max(this.#counts.get(group) ?? 0, accounts.length);
        this.#stored.extend(group, [size, first], gradients);
      }
    }
  }

  #unstored(rows: readonly LabelledRow[]): Account[] {
    return rows.map((row) => this.#accounts.get(row)!).filter(({ isStored }) => !isStored);
  }

  /**
   * For each absent record of a group, one new row of each label gets the group's oldest budget. So do rows that may be copies of a present
   * record, up to {@link MAX_COPIES}. Returns one row for each absent record.
   */
  #inherit(open: readonly Account[], level: 'data' | 'values', mayBeCopy: (account: Account) => boolean): Set<Account> {
    const recognised = new Set<Account>();
    for (const [group, accounts] of Map.groupBy(open, (account) => account[level])) {
      const cohorts = this.#cohortsOf(group);
      if (cohorts.length === 0) continue;
      const present = Math.max(0, (this.#counts.get(group) ?? 0) - accounts.length);
      const absent = Math.max(0, sizeOf(cohorts) - present);
      const heirs = [...Map.groupBy(accounts, ({ reject }) => reject).values()].flatMap((alike) => [
        ...alike.slice(0, absent),
        ...alike
          .slice(absent)
          .filter(mayBeCopy)
          .slice(0, Math.max(0, MAX_COPIES - present - absent)),
      ]);
      for (const heir of heirs) heir.first = Math.min(heir.first, cohorts[0]![1]);
      for (const heir of heirs.slice(0, absent)) recognised.add(heir);
    }
    return recognised;
  }

  #cohortsOf(group: string): readonly Cohort[] {
    const cohorts = this.#groups.get(group) ?? this.#stored.cohorts(group);
    this.#groups.set(group, cohorts);
    return cohorts;
  }

  /**
   * Format 1 does not say which of the rows with equal values have spent a budget, so all rows with these values share the oldest one. It
   * has no entry for a held-out place, and none for rows that were dropped before their first gradient.
   */
  #firstInFormat1(values: string, place: number): number {
    if (this.#head?.hasFormat1 !== true) return Number.POSITIVE_INFINITY;
    let learned = 0;
    while (isHeldOut(placeName(values, learned))) learned++;
    const firsts = [...new Set([learned, place])].map((each) => this.#stored.firstInFormat1(placeName(values, each)));
    return Math.min(...firsts.map((first) => first ?? Number.POSITIVE_INFINITY));
  }

  /** Returns the count before this row. */
  #count(group: string): number {
    const before = this.#counts.get(group) ?? 0;
    this.#counts.set(group, before + 1);
    return before;
  }
}
