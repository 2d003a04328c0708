// The windows of one kind, as src/member/windows/block/plan.ts describes them, and the memory that the kernel shares with its twin.
// The host owns that memory, and the kernel never allocates. Lists and texts of a plan are given as offsets from the plan's start.

export const SUMS = 0, DISTINCT = 1, LABELS = 2;
export const ANY_OUTCOME = 0, APPROVED = 1;
export const BUCKETS: f64 = 32, MAX_AHEAD_MS: f64 = 300000;

@unmanaged
export class Plan {
  /** Infinite if no record is too late. */
  lateMs: f64;
  flightBytes: i32;
  /** The distance from a window's value to its value if all records in flight are approved. */
  assumedOffset: i32;
  cellCount: i32;
  /** -1 if records state no time. */
  timeCell: i32;
  secret: i32;
  secretBytes: i32;
  groupings: i32;
  groupingCount: i32;
  /** A record joins the groups of the first groupings. It only looks up the others. */
  joinedCount: i32;
  numbers: i32;
  numberCount: i32;
  series: i32;
  seriesCount: i32;
}

/** A `by` or a `for`. Here and below, a name that ends in `at` is an offset in a `Flight`. */
@unmanaged
export class Grouping {
  at: i32;
  head: i32;
  headBytes: i32;
  cells: i32;
  cellCount: i32;
}

@unmanaged
export class CountedNumber {
  at: i32;
  cell: i32;
  isHashed: i32;
}

@unmanaged
export class Series {
  bucketMs: f64;
  overMs: f64;
  keepMs: f64;
  id: i32;
  type: i32;
  only: i32;
  isOwn: i32;
  rowBytes: i32;
  numbersAt: i32;
  matchAt: i32;
  groupAt: i32;
  lookupAt: i32;
  windows: i32;
  windowCount: i32;
}

@unmanaged
export class Window {
  emptyValue: f64;
  measure: i32;
  column: i32;
  at: i32;
}

/** The head of a record in flight: see src/member/windows/flight-rows.ts. */
@unmanaged
export class Flight {
  timeMs: f64;
  isOwn: f64;
  statedMs: f64;
  countedMs: f64;
}

/** A record's place in one group. It begins with the group's name. The slots of a group form a ring. */
@unmanaged
export class Membership {
  nameStart: u64;
  nameEnd: u32;
  hasName: i32;
  after: i32;
  before: i32;
}

// The parts of the scratch memory.
export const TEXT = 0, TEXT_BYTES = 1 << 14;
export const MARKS = TEXT + TEXT_BYTES, MARK_COUNT = 256;
export const SPAN = MARKS + 16 * MARK_COUNT, SPAN_BYTES = 1 << 19;
export const TOTALS = SPAN + SPAN_BYTES, TOTAL_BYTES = 1 << 13, TOTAL_COUNT = 128;

export let plan = changetype<Plan>(0);
export let scratch = 0, flightGroups = 0, entries = 0, entriesEnd = 0, entryNames = 0;
let flights = 0;

export function windowsScratchBytes(): i32 {
  return TOTALS + (TOTAL_COUNT + 1) * TOTAL_BYTES;
}

/** Call it before each other call, because the host may have moved any of these regions. */
export function windowsBind(
  planAt: i32, scratchAt: i32, flightsAt: i32, groupsAt: i32, entriesAt: i32, entriesBytes: i32, namesAt: i32,
): void {
  plan = changetype<Plan>(planAt);
  scratch = scratchAt;
  flights = flightsAt;
  flightGroups = groupsAt;
  entries = entriesAt;
  entriesEnd = entriesAt + entriesBytes;
  entryNames = namesAt;
}

@inline
export function inPlan(offset: i32): i32 {
  return changetype<i32>(plan) + offset;
}

@inline
export function itemOf<Item>(list: i32, i: i32): Item {
  return changetype<Item>(inPlan(list) + i * i32(offsetof<Item>()));
}

@inline
export function flightAt(slot: i32): Flight {
  return changetype<Flight>(flights + slot * plan.flightBytes);
}

@inline
export function inFlight(flight: Flight, offset: i32): i32 {
  return changetype<i32>(flight) + offset;
}

@inline
export function membershipOf(flight: Flight, offset: i32): Membership {
  return changetype<Membership>(inFlight(flight, offset));
}

/** True if a series counts this record in its group. */
@inline
export function takes(series: Series, flight: Flight, isOwn: bool): bool {
  return series.type !== LABELS && (isOwn || !series.isOwn) && load<f64>(inFlight(flight, series.matchAt)) === 1;
}
