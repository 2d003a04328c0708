/** For each value of `by`, the list of its records in flight. A record is known by its slot, and is in one list for each `by`. */
import type { Rows } from '../../records/windows/page.ts';
import { GroupMap } from './group-map.ts';
import { END, SlotLists } from './slot-lists.ts';

export class InFlightGroups {
  readonly #byName = new GroupMap();
  readonly #names: string[] = [];
  readonly #free: number[] = [];
  readonly lists = new SlotLists();
  /**
   * For each large group and the place of a series, the pages of its records by span. A sum cannot be taken back exactly, so they are made
   * again after a record has left.
   */
  readonly pages: (Map<number, Rows>[] | undefined)[] = [];
  /** The name that was searched last, and its group. A record asks for one name in several series. */
  #lastName = '';
  #last = END;

  /** {@link END} if no record is in this group. */
  find(name: string): number {
    if (name !== this.#lastName) {
      this.#lastName = name;
      this.#last = this.#byName.get(name);
    }
    return this.#last;
  }

  /** Undefined for a record that is in no group. */
  nameOf(slot: number): string | undefined {
    const group = this.lists.listOf(slot);
    return group === END ? undefined : this.#names[group];
  }

  /** Returns the group. */
  add(slot: number, name: string): number {
    if (this.find(name) === END) {
      this.#last = this.#free.pop() ?? this.#names.length;
      this.#names[this.#last] = name;
      this.pages[this.#last] = undefined;
      this.#byName.set(name, this.#last);
    }
    this.lists.append(this.#last, slot);
    return this.#last;
  }

  delete(slot: number): void {
    const group = this.lists.listOf(slot);
    if (group === END) return;
    this.lists.remove(slot);
    this.pages[group] = undefined;
    if (this.lists.sizeOf(group) > 0) return;
    this.#byName.delete(this.#names[group]!);
    this.#free.push(group);
    this.#lastName = '';
  }
}
