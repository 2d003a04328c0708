import { uptime } from 'node:os';

/** The only clock and timer of the driver. The simulator replaces it by a virtual one. */
export interface Clock {
  /** The monotonic time, for timeouts and rates. Milliseconds, an integer; never goes back while the process lives. */
  now(): number;
  /** The system time, for timestamps and expiries. Milliseconds since 1970, an integer; steps when the clock is corrected. */
  systemMs(): number;
  /** Grows by the time for which the machine sleeps, if {@link now} does not count that time. Milliseconds. */
  sleptMs?(): number;
  /**
   * Calls `run` once, after `delayMs` milliseconds or a little later, and never before this method returns. Returns a function that cancels
   * the call.
   */
  after(delayMs: number, run: () => void): () => void;
}

/**
 * The clocks of this machine. A step of the system time (NTP, an operator) neither fires all timeouts at once nor stops them. `offsetMs` is
 * added to both times, to run a node as on a machine with a wrong clock.
 */
export function wallClock(offsetMs = 0): Clock {
  const originMs = performance.timeOrigin + offsetMs;
  return {
    now: () => Math.floor(originMs + performance.now()),
    systemMs: () => Math.floor(Date.now() + offsetMs),
    sleptMs: () => 1000 * uptime() - performance.now(),
    after(delayMs, run) {
      const handle = setTimeout(run, delayMs);
      return () => clearTimeout(handle);
    },
  };
}

/** The same clock with the system time as `now`, for a schedule that follows commit times. */
export function inSystemTime(clock: Clock): Clock {
  const systemMs = (): number => clock.systemMs();
  return { now: systemMs, systemMs, after: (delayMs, run) => clock.after(delayMs, run) };
}
