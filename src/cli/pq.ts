#!/usr/bin/env node
/**
 * The `pq` program. This file imports nothing before it has checked the version of Node.js. An old version must be able to read
 * the file, and to print which version is needed.
 */
const OLDEST_MAJOR = 26;

// The kernel drops signals to process 1, as in a container, unless it listens to them. Commands that stop in order add their own listener.
if (process.pid === 1) {
  for (const [signal, exitCode] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(exitCode);
    });
  }
}

if (Number.parseInt(process.versions.node, 10) >= OLDEST_MAJOR) {
  import('./main.ts');
} else {
  console.error(
    `error NODE_VERSION: pq needs Node.js ${OLDEST_MAJOR} or newer, and this is ${process.versions.node}: install a newer one.`,
  );
  process.exitCode = 1;
}
