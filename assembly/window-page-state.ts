// The states of a cached page: own, absent or borrowed. src/member/windows/pages/page-state.ts explains them, and their stamps.

export const ABSENT: f64 = -1;

@inline
export function isAbsent(stamp: f64): bool {
  return stamp === ABSENT;
}

@inline
export function isBorrowed(stamp: f64): bool {
  return stamp < ABSENT;
}

/** The stamp of an own or absent page after a change. It is an own page then, and stays at least until `untilMs`. */
@inline
export function ownUntil(stamp: f64, untilMs: f64): f64 {
  return max(stamp, untilMs);
}
