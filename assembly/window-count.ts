// Counts the decided records of a commit in the cached pages. Its twin is `count` in src/records/windows/counter.ts.
import { addToRows, writeRow } from './window-buckets';
import {
  Entry, ENTRY_HEAD, entryOf, freeNumbers, hasOverflowed, insert, NAME_BYTES, Page, PAGE_HEAD, pageIn, pagesIn, roomFor, want,
} from './window-entries';
import { writeName } from './window-names';
import { ABSENT, isAbsent, isBorrowed, ownUntil } from './window-page-state';
import { BUCKETS, Flight, flightAt, itemOf, membershipOf, plan, Series, takes } from './window-plan';

const MAX_GROUP_PAGES = 256;

@unmanaged
class Decision {
  timeMs: f64;
  isOwn: f64;
  /** One bit for each series that may count it. */
  places: u64;
}

/** The changes for the next flush. The names of the newly changed entries follow this head. */
@unmanaged
class Changes {
  numbers: i32;
  namesEnd: i32;
}

@inline
function isCounted(decision: Decision, place: i32, flight: Flight): bool {
  const series = itemOf<Series>(plan.series, place);
  if (((decision.places >> place) & 1) === 0 || !membershipOf(flight, series.groupAt).hasName) return false;
  return takes(series, flight, decision.isOwn === 1);
}

@inline
function spanOf(decision: Decision, series: Series): f64 {
  return floor(floor(decision.timeMs / series.bucketMs) / BUCKETS);
}

/** A record counts in all its series or in none. So the kernel first makes sure that it has every entry, and room for the worst case. */
function canCount(decision: Decision, flight: Flight): bool {
  let newPages = 0, growth = 0, free = freeNumbers();
  for (let place = 0; place < plan.seriesCount; place++) {
    if (!isCounted(decision, place, flight)) continue;
    const series = itemOf<Series>(plan.series, place), entry = entryOf(membershipOf(flight, series.groupAt));
    if (entry === null) return false;
    growth += PAGE_HEAD + (series.rowBytes >> 3);
    if (entry.length + growth > entry.room) free -= ENTRY_HEAD + roomFor(entry.length + growth);
    if (free < 0) return false;
    const page = pageIn(entry, series.id, spanOf(decision, series));
    // Only the host can take a page back into its group.
    if (page !== null && isBorrowed(page.stamp)) return false;
    if (page !== null) continue;
    newPages++;
    if (hasOverflowed(entry) || pagesIn(entry) + newPages > MAX_GROUP_PAGES) return false;
  }
  return true;
}

function countIn(series: Series, decision: Decision, flight: Flight, nowMs: f64, changes: Changes): void {
  const group = membershipOf(flight, series.groupAt), span = spanOf(decision, series);
  let entry = changetype<Entry>(entryOf(group));
  if (!entry.isChanged) {
    entry.isChanged = 1;
    changes.numbers += entry.length;
    writeName(changes.namesEnd, group);
    changes.namesEnd += NAME_BYTES;
  }
  let page = changetype<Page>(pageIn(entry, series.id, span));
  if (changetype<i32>(page) === 0) {
    page = changetype<Page>(insert(group, entry, entry.to, PAGE_HEAD));
    page.stamp = ABSENT;
    page.span = span;
    page.series = series.id;
    page.length = 0;
    entry = changetype<Entry>(entryOf(group));
  }
  if (isAbsent(page.stamp)) changes.numbers += 4 * PAGE_HEAD;
  page.stamp = ownUntil(page.stamp, nowMs + series.keepMs);
  if (addToRows(page.from, page.to, series, flight, decision.timeMs)) return;
  const end = page.to;
  page.length += series.rowBytes >> 3;
  writeRow(insert(group, entry, end, series.rowBytes >> 3), series, flight, decision.timeMs);
}

/** Writes the pages that `windowsCount` needs from the host. Returns their end. */
export function windowsWantedToCount(slots: i32, decisions: i32, count: i32, out: i32): i32 {
  let end = out;
  for (let i = 0; i < count; i++) {
    const flight = flightAt(load<i32>(slots + (i << 2)));
    const decision = changetype<Decision>(decisions + i * i32(offsetof<Decision>()));
    for (let place = 0; place < plan.seriesCount; place++) {
      const series = itemOf<Series>(plan.series, place), span = spanOf(decision, series);
      if (isCounted(decision, place, flight)) end = want(end, membershipOf(flight, series.groupAt), series.id, span, span);
    }
  }
  return end;
}

/** Counts the decisions `from` … `count` − 1. Returns the first one that the host must count, or `count`. */
export function windowsCount(slots: i32, decisions: i32, from: i32, count: i32, nowMs: f64, out: i32): i32 {
  const changes = changetype<Changes>(out);
  changes.numbers = 0;
  changes.namesEnd = out + i32(offsetof<Changes>());
  for (let i = from; i < count; i++) {
    const flight = flightAt(load<i32>(slots + (i << 2)));
    const decision = changetype<Decision>(decisions + i * i32(offsetof<Decision>()));
    if (!canCount(decision, flight)) return i;
    for (let place = 0; place < plan.seriesCount; place++)
      if (isCounted(decision, place, flight)) countIn(itemOf<Series>(plan.series, place), decision, flight, nowMs, changes);
  }
  return count;
}
