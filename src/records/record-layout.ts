/**
 * The names of a kind's records that the scanning kernel may take. The kernel knows no rule about names. The reader tries each name once,
 * on a record that has nothing else, and so tells whether it is harmless and which columns it feeds.
 */

import { isJsonObject } from '../common/json.ts';
import { type PlannedName, type ScanPlan, TAG } from '../kernels/record-scan.ts';
import type { Column } from './column.ts';
import type { FieldNames } from './names.ts';
import type { Data } from './values.ts';

/** Clients choose the names. A record with more or longer ones is parsed. */
export const MAX_LAYOUT_NAMES = 2048;
const MAX_NAME_LENGTH = 200;

/** In place of a slot. `ABSENT`: no known name feeds the column. `UNSURE`: several do, or the policy has not named the column. */
export const SOURCE = { ABSENT: -1, UNSURE: -2 } as const;

export interface LayoutName extends PlannedName {
  /** The names that lead to it, and its own. */
  readonly steps: readonly string[];
  /** Present if wanted fields may lie inside of it. */
  readonly members: LayoutName[] | undefined;
}

/** The data of a record that has only this field, with the value 1. */
export function onlyField(steps: readonly string[]): Data {
  return steps.reduceRight<unknown>((value, name) => ({ [name]: value }), 1) as Data;
}

/** Collects the harmless names of parsed records. */
export class KnownNames {
  readonly #names: FieldNames;
  /** The index of a name in this list is its slot. */
  #all: LayoutName[] = [];
  #members: LayoutName[] = [];
  #bySteps = new Map<string, LayoutName>();

  constructor(names: FieldNames) {
    this.#names = names;
  }

  /** Returns true if the record has a new name. A full list begins again, so that one client's names cannot keep out all others. */
  learn(data: Data): boolean {
    if (this.#all.length === MAX_LAYOUT_NAMES) [this.#all, this.#members, this.#bySteps] = [[], [], new Map()];
    const before = this.#all.length;
    // The loop also visits the entries that are added while it runs. It visits each object of the record at most once.
    const open = [{ holder: data, outer: [] as readonly string[], members: this.#members }];
    for (const { holder, outer, members } of open) {
      for (const [name, value] of Object.entries(holder)) {
        const steps = [...outer, name];
        const known = this.#bySteps.get(JSON.stringify(steps)) ?? this.#add(steps, members);
        if (known?.members !== undefined && isJsonObject(value))
          open.push({ holder: value, outer: steps, members: known.members });
      }
    }
    return this.#all.length > before;
  }

  layout(levels: number): RecordLayout {
    return new RecordLayout(this.#names, structuredClone({ all: this.#all, members: this.#members }), levels);
  }

  #add(steps: readonly string[], members: LayoutName[]): LayoutName | undefined {
    const [name, path, slot] = [steps.at(-1)!, steps.join('.'), this.#all.length];
    if (slot === MAX_LAYOUT_NAMES || path.length > MAX_NAME_LENGTH || !name.isWellFormed()) return undefined;
    if (this.#names.isDoubtful(path, name)) return undefined;
    const added = { name, slot, steps, members: this.#names.mayHold(path) ? [] : undefined };
    this.#all.push(added);
    members.push(added);
    this.#bySteps.set(JSON.stringify(steps), added);
    return added;
  }
}

/** The known names at one moment. It never changes, so rows of it stay readable. */
export class RecordLayout implements ScanPlan {
  readonly members: readonly LayoutName[];
  readonly slots: number;
  readonly levels: number;
  readonly #names: FieldNames;
  readonly #all: readonly LayoutName[];
  /** The names that may hold wanted fields, and whether a number or a text may stand in their place. */
  readonly #holders: readonly { readonly slot: number; readonly mayBeScalar: boolean }[];
  readonly #slotsByKey = new Map<unknown, readonly number[] | null>();
  readonly #sources = new WeakMap<readonly Column[], readonly number[]>();

  constructor(names: FieldNames, { all, members }: Record<'all' | 'members', readonly LayoutName[]>, levels: number) {
    this.members = members;
    this.slots = all.length;
    this.levels = levels;
    this.#names = names;
    this.#all = all;
    this.#holders = all
      .filter((each) => each.members !== undefined)
      .map(({ slot, steps }) => ({ slot, mayBeScalar: names.problemsIn(onlyField(steps)) === undefined }));
  }

  /** False if a row has a list or a scalar where wanted fields should be. The reader must say what that means. */
  hasPlainShape(tags: Uint8Array, at: number): boolean {
    for (let i = 0; i < this.#holders.length; i++) {
      const { slot, mayBeScalar } = this.#holders[i]!;
      const tag = tags[at + slot]!;
      if (tag === TAG.LIST || (tag > TAG.NULL && tag !== TAG.OBJECT && !mayBeScalar)) return false;
    }
    return true;
  }

  /** For each column, its only slot or one of {@link SOURCE}. The list must not change after its first use. */
  sourcesOf(columns: readonly Column[]): readonly number[] {
    let sources = this.#sources.get(columns);
    if (sources === undefined) {
      const all = columns.map((column) => this.slotsOf(column));
      sources = all.map((slots) => (slots === null || slots.length > 1 ? SOURCE.UNSURE : (slots[0] ?? SOURCE.ABSENT)));
      this.#sources.set(columns, sources);
    }
    return sources;
  }

  /** The slots in which a column finds its value. Null for a column that the policy has not named. */
  slotsOf(column: Column): readonly number[] | null {
    let slots = this.#slotsByKey.get(column.key);
    if (slots === undefined) {
      slots = this.#names.isWanted(column)
        ? this.#all.flatMap(({ slot, steps }) => (column.find(onlyField(steps)) === 1 ? slot : []))
        : null;
      this.#slotsByKey.set(column.key, slots);
    }
    return slots;
  }
}
