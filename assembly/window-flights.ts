// The groups of the records in flight. Its twin is src/member/windows/in-flight-groups.ts.
import { addToRows, writeRow } from './window-buckets';
import { isNamed, setNamed, valueNamed, writeName } from './window-names';
import {
  ANY_OUTCOME, BUCKETS, Flight, flightAt, flightGroups, Grouping, itemOf, LABELS, Membership, membershipOf, plan, scratch,
  Series, takes, TOTAL_BYTES, TOTAL_COUNT, TOTALS,
} from './window-plan';

export const UNSURE = -1;
/** The records of a larger group are added up by bucket. */
export const FEW_RECORDS = 8;
/** The total of a larger group is kept, and only new records are added to it. */
const MANY_RECORDS = 64;

/** The rows of a group's records in one series follow this head. */
@unmanaged
class Total {
  nameStart: u64;
  nameEnd: u32;
  series: i32;
  departures: u64;
  /** The last slot that is added, or -1. */
  last: i32;
  /** UNSURE if the rows do not fit. */
  to: i32;

  @inline get from(): i32 { return changetype<i32>(this) + i32(offsetof<Total>()); }
}

let departures: u64 = 1;

/** Call it when a record has left. Extremes cannot be taken back, so all totals are made again. */
export function windowsDeparted(): void {
  departures++;
}

/** Puts a record at the end of its groups. */
export function join(slot: i32): void {
  for (let i = 0; i < plan.joinedCount; i++) {
    const at = itemOf<Grouping>(plan.groupings, i).at, own = membershipOf(flightAt(slot), at);
    if (!own.hasName) continue;
    const first = valueNamed(flightGroups, own);
    if (first < 0) setNamed(flightGroups, own, slot);
    own.after = first < 0 ? slot : first;
    own.before = first < 0 ? slot : membershipOf(flightAt(first), at).before;
    membershipOf(flightAt(own.before), at).after = slot;
    membershipOf(flightAt(own.after), at).before = slot;
  }
}

/** -1 after the last slot of a group. */
@inline
function slotAfter(slot: i32, first: i32, series: Series): i32 {
  const after = membershipOf(flightAt(slot), series.groupAt).after;
  return after === first ? -1 : after;
}

@inline
function counts(series: Series, flight: Flight): bool {
  const isCounted = !isNaN(flight.countedMs) && series.only === ANY_OUTCOME;
  return !isCounted && !isNaN(flight.timeMs) && takes(series, flight, flight.isOwn === 1);
}

function beginTotal(at: i32, group: Membership, series: Series): Total {
  const total = changetype<Total>(at);
  writeName(at, group);
  total.series = series.id;
  total.departures = departures;
  total.last = -1;
  total.to = total.from;
  return total;
}

/** Null if all places are taken. No total replaces another, or a client could make the kernel add up large groups for each record. */
function keptTotal(group: Membership, series: Series): Total | null {
  for (let i = 0; i < TOTAL_COUNT; i++) {
    const at = scratch + TOTALS + TOTAL_BYTES * ((i32(group.nameEnd) + series.id + i) & (TOTAL_COUNT - 1));
    const total = changetype<Total>(at);
    if (total.departures !== departures) return beginTotal(at, group, series);
    if (total.series === series.id && isNamed(at, group)) return total;
  }
  return null;
}

function addNewRecords(total: Total, first: i32, series: Series): void {
  const lastRow = changetype<i32>(total) + TOTAL_BYTES - series.rowBytes;
  let slot = total.last < 0 ? first : slotAfter(total.last, first, series);
  for (; slot >= 0 && total.to !== UNSURE; slot = slotAfter(slot, first, series)) {
    const flight = flightAt(slot);
    total.last = slot;
    if (!counts(series, flight) || addToRows(total.from, total.to, series, flight, flight.timeMs)) continue;
    total.to = total.to > lastRow ? UNSURE : writeRow(total.to, series, flight, flight.timeMs);
  }
}

/** Appends the rows of a group's records, with those in the spans `firstSpan` … `lastSpan`. Returns their end, or UNSURE. */
export function appendFlights(to: i32, group: Membership, series: Series, firstSpan: f64, lastSpan: f64): i32 {
  const first = series.type === LABELS ? -1 : valueNamed(flightGroups, group);
  let size = 0, end = to;
  for (let slot = first; slot >= 0 && size <= MANY_RECORDS; slot = slotAfter(slot, first, series)) size++;
  if (size <= FEW_RECORDS) {
    for (let slot = first; slot >= 0; slot = slotAfter(slot, first, series))
      if (counts(series, flightAt(slot))) end = writeRow(end, series, flightAt(slot), flightAt(slot).timeMs);
    return end;
  }
  const spare = scratch + TOTALS + TOTAL_BYTES * TOTAL_COUNT;
  const total: Total | null = size > MANY_RECORDS ? keptTotal(group, series) : beginTotal(spare, group, series);
  if (total === null) return UNSURE;
  addNewRecords(total, first, series);
  if (total.to === UNSURE) return UNSURE;
  for (let span = firstSpan; span <= lastSpan; span++) {
    for (let row = total.from; row < total.to; row += series.rowBytes) {
      if (floor(load<f64>(row) / BUCKETS) !== span) continue;
      for (let i = 0; i < series.rowBytes; i += 8, end += 8) store<u64>(end, load<u64>(row + i));
    }
  }
  return end;
}
