/**
 * Lets days pass in a running process. Load it with `node --import`. PASSED_TIME_FILE has the milliseconds that have passed; replace it by a
 * rename. The steady clock moves too, so a validator does not take the step for a wrong system time.
 *
 * The time must pass for all processes at once. Otherwise a block arrives days before it was made, and the receiver takes its author's
 * clock for wrong. So each task reads the file anew.
 */
import { readFileSync } from 'node:fs';

const systemNow = Date.now;
const steadyNow = performance.now.bind(performance);
/** Kept until the task ends, so that the step cannot fall between the readings of both clocks. */
let readMs: number | undefined;

function passedMs(): number {
  if (readMs === undefined) {
    readMs = Number(readFileSync(process.env.PASSED_TIME_FILE, 'utf8'));
    queueMicrotask(() => {
      readMs = undefined;
    });
  }
  return readMs;
}

const beforeStartMs = passedMs();
Date.now = () => systemNow() + passedMs();
performance.now = () => steadyNow() + passedMs() - beforeStartMs;
