/**
 * Load this before `pq` to kill it just before or after it gives a file its name. The variable KILL_PATHS is a pattern for the
 * paths that count, and KILL_STEP the number of the moment, from 1.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const paths = new RegExp(process.env.KILL_PATHS!);
let stepsLeft = Number(process.env.KILL_STEP);

function step(): void {
  if (--stepsLeft === 0) process.kill(process.pid, 'SIGKILL');
}

for (const name of ['renameSync', 'linkSync']) {
  const original = fs[name];
  fs[name] = (from, to) => {
    const counts = paths.test(String(to));
    if (counts) step();
    original(from, to);
    if (counts) step();
  };
}
syncBuiltinESMExports();
