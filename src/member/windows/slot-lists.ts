/** Doubly linked lists in flat arrays. Lists and their members are small numbers, and a member is in at most one list. */

export const END = -1;
/** The words of a list and of a member. Each is stored plus one, so that new arrays say {@link END}. */
const WIDTH = 3;
const [FIRST, LAST, SIZE] = [0, 1, 2];
const [LIST, BEFORE, AFTER] = [0, 1, 2];

/** The array, or a larger copy of it if it has fewer than `length` elements. */
export function atLeast<Numbers extends Int32Array | Float64Array | Uint8Array>(
  array: Numbers,
  length: number,
): Numbers {
  if (length <= array.length) return array;
  const larger = new (array.constructor as new (length: number) => Numbers)(2 * length);
  larger.set(array);
  return larger;
}

export class SlotLists {
  #lists = new Int32Array(WIDTH);
  #members = new Int32Array(WIDTH);

  firstOf(list: number): number {
    return this.#lists[WIDTH * list + FIRST]! - 1;
  }

  sizeOf(list: number): number {
    return this.#lists[WIDTH * list + SIZE]!;
  }

  after(member: number): number {
    return this.#members[WIDTH * member + AFTER]! - 1;
  }

  listOf(member: number): number {
    return WIDTH * member < this.#members.length ? this.#members[WIDTH * member + LIST]! - 1 : END;
  }

  append(list: number, member: number): void {
    this.#lists = atLeast(this.#lists, WIDTH * (list + 1));
    this.#members = atLeast(this.#members, WIDTH * (member + 1));
    this.#members[WIDTH * member + LIST] = list + 1;
    this.#link(list, this.#lists[WIDTH * list + LAST]! - 1, member);
    this.#link(list, member, END);
    this.#lists[WIDTH * list + SIZE]!++;
  }

  remove(member: number): void {
    const list = this.listOf(member);
    this.#link(list, this.#members[WIDTH * member + BEFORE]! - 1, this.after(member));
    this.#members[WIDTH * member + LIST] = 0;
    this.#lists[WIDTH * list + SIZE]!--;
  }

  #link(list: number, before: number, after: number): void {
    if (before === END) this.#lists[WIDTH * list + FIRST] = after + 1;
    else this.#members[WIDTH * before + AFTER] = after + 1;
    if (after === END) this.#lists[WIDTH * list + LAST] = before + 1;
    else this.#members[WIDTH * after + BEFORE] = before + 1;
  }
}
