/**
 * Lets days pass in a running process. Load it with `node --import`. PASSED_TIME_FILE has the milliseconds that have passed. The steady clock
 * moves too, so a validator does not take the step for a wrong system time.
 */
import { readFileSync } from 'node:fs';

const systemNow = Date.now;
const steadyNow = performance.now.bind(performance);
let passedMs = 0;

function read(): void {
  // The file is empty while it is written.
  passedMs = Number(readFileSync(process.env.PASSED_TIME_FILE, 'utf8') || passedMs);
}

read();
const beforeStartMs = passedMs;
setInterval(read, 50).unref();
Date.now = () => systemNow() + passedMs;
performance.now = () => steadyNow() + passedMs - beforeStartMs;
