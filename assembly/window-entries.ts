// The cache of stored pages, in the layout of src/member/windows/pages/entry-table.ts. Lengths count numbers of 8 bytes.
import { setNamed, valueNamed, writeName } from './window-names';
import { entries, entriesEnd, entryNames, flightAt, Grouping, itemOf, Membership, membershipOf, plan } from './window-plan';

export const ENTRY_HEAD = 2, PAGE_HEAD = 3, NAME_BYTES = 12;
const WANTED_BYTES = 24;

@unmanaged
export class Entry {
  length: i32;
  room: i32;
  isChanged: i32;

  @inline get from(): i32 { return changetype<i32>(this) + 8 * ENTRY_HEAD; }
  @inline get to(): i32 { return this.from + 8 * this.length; }
}

@unmanaged
export class Page {
  /** Its state and its time of deletion: see window-page-state.ts. */
  stamp: f64;
  span: f64;
  series: i32;
  length: i32;

  @inline get from(): i32 { return changetype<i32>(this) + 8 * PAGE_HEAD; }
  @inline get to(): i32 { return this.from + 8 * this.length; }
}

export function entryOf(group: Membership): Entry | null {
  const place = valueNamed(entryNames, group);
  return place < 0 ? null : changetype<Entry>(entries + 8 * place);
}

export function pageIn(entry: Entry, series: i32, span: f64): Page | null {
  for (let at = entry.from; at < entry.to; at = changetype<Page>(at).to) {
    const page = changetype<Page>(at);
    if (page.series === series && page.span === span) return page;
  }
  return null;
}

export function pagesIn(entry: Entry): i32 {
  let count = 0;
  for (let at = entry.from; at < entry.to; at = changetype<Page>(at).to) count++;
  return count;
}

/** True if further pages of the group stand alone. Only the host finds those. */
@inline
export function hasOverflowed(entry: Entry): bool {
  return pageIn(entry, 0, 0) !== null;
}

/** Asks the host for those of a group's pages that may stand alone. Returns the end of the questions. */
export function want(at: i32, group: Membership, series: i32, firstSpan: f64, lastSpan: f64): i32 {
  const entry = group.hasName ? entryOf(group) : null;
  if (entry === null || !hasOverflowed(entry)) return at;
  let end = at;
  for (let span = firstSpan; span <= lastSpan; span++) {
    if (pageIn(entry, series, span) !== null) continue;
    writeName(end, group);
    store<i32>(end, series, NAME_BYTES);
    store<f64>(end, span, NAME_BYTES + 4);
    end += WANTED_BYTES;
  }
  return end;
}

/** The table's first word is the end of its last entry. */
@inline
export function freeNumbers(): i32 {
  return ((entriesEnd - entries) >> 3) - load<i32>(entries);
}

/** The room of an entry that moves. */
@inline
export function roomFor(length: i32): i32 {
  return length + ((length + 3) >> 2);
}

/** Opens a gap of `more` numbers at the address `at` of a group's entry. Returns the gap's address, because the entry may move. */
export function insert(group: Membership, entry: Entry, at: i32, more: i32): i32 {
  const length = entry.length + more, end = load<i32>(entries), behind = entry.to - at;
  let moved = entry;
  if (length > entry.room) {
    if (entry.from + 8 * entry.room === entries + 8 * end) entry.room = length;
    else {
      moved = changetype<Entry>(entries + 8 * end);
      moved.room = roomFor(length);
      moved.isChanged = entry.isChanged;
      if (at > entry.from) memory.copy(moved.from, entry.from, at - entry.from);
      entry.length = 0;
      setNamed(entryNames, group, end);
    }
    store<i32>(entries, ((moved.from - entries) >> 3) + moved.room);
  }
  const gap = at + moved.from - entry.from;
  if (behind > 0) memory.copy(gap + 8 * more, at, behind);
  moved.length = length;
  return gap;
}

/** Writes the names of these records' groups that the cache lacks. Returns the end of the names. */
export function windowsMissing(slots: i32, count: i32, names: i32): i32 {
  let end = names;
  for (let i = 0; i < count; i++) {
    for (let k = 0; k < plan.groupingCount; k++) {
      const group = membershipOf(flightAt(load<i32>(slots + (i << 2))), itemOf<Grouping>(plan.groupings, k).at);
      if (!group.hasName || entryOf(group) !== null) continue;
      writeName(end, group);
      end += NAME_BYTES;
    }
  }
  return end;
}
