/** Moves the system time of a process by CLOCK_SHIFT_MS milliseconds. Load it with `node --import`. */
const shiftMs = Number(process.env.CLOCK_SHIFT_MS);
const { now } = Date;

Date.now = () => now() + shiftMs;
Object.defineProperty(performance, 'timeOrigin', { value: performance.timeOrigin + shiftMs });
