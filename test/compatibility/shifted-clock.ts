/**
 * Moves the system time of a process by CLOCK_SHIFT_MS milliseconds. Load it with `node --import`. With CLOCK_SHIFT_FILE, the number is in
 * that file, and may change while the process runs.
 */
import { readFileSync } from 'node:fs';

const { CLOCK_SHIFT_FILE: file, CLOCK_SHIFT_MS } = process.env;
const { now } = Date;
let shiftMs = Number(CLOCK_SHIFT_MS ?? 0);

if (file !== undefined) {
  const read = (): void => {
    // The file is empty while it is written.
    shiftMs = Number(readFileSync(file, 'utf8') || shiftMs);
  };
  read();
  setInterval(read, 50).unref();
}
Date.now = () => now() + shiftMs;
Object.defineProperty(performance, 'timeOrigin', { value: performance.timeOrigin + shiftMs });
