/** Loaded into a validator with `--import`. It notes each long pass of the event loop as a line of JSON, in a file beside the home. */
import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const LOOK_MS = 10;
const LONG_MS = 20;

/** The time between two looks. On the clock, it includes the waits for the disk and for a core. */
export interface Stall {
  readonly atMs: number;
  readonly cpuMs: number;
  readonly clockMs: number;
}

function now(): Stall {
  const { user, system } = process.threadCpuUsage();
  return { atMs: Date.now(), cpuMs: (user + system) / 1000, clockMs: performance.now() };
}

if (isMainThread && process.argv.includes('--home')) {
  const file = `${process.argv[process.argv.indexOf('--home') + 1]}.stalls`;
  let last = now();
  setInterval(() => {
    const next = now();
    const stall = { atMs: next.atMs, cpuMs: next.cpuMs - last.cpuMs, clockMs: next.clockMs - last.clockMs };
    if (stall.clockMs > LONG_MS) appendFileSync(file, `${JSON.stringify(stall)}\n`);
    last = next;
  }, LOOK_MS).unref();
}
