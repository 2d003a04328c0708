/**
 * Keeps a log file in JSON when stderr goes into it too. Native code writes to stderr directly: LMDB reports a full disk there, without a
 * line end. So stderr goes to a file in `data/`, and its text becomes lines of the log.
 */

import { closeSync, fstatSync, ftruncateSync, mkdirSync, openSync, readdirSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../../disk/home-layout.ts';
import type { Log } from '../../node/log.ts';

const [STDOUT, STDERR] = [1, 2];
const CAPTURE_FILE = /^stderr-\d+\.log$/;
/** An error or a warning of the program itself. */
const CODED_LINE = /^(error|warn) ([A-Z][A-Z0-9_]+): /;
/** The most text that is logged at once. The rest is left out. */
const MAX_TEXT_BYTES = 64 * 1024;
const LOOK_MS = 1_000;

/** Returns the log to use from now on. It is `log` itself, unless both streams go to one file. Call it before other threads start. */
export function captureStderr(home: string, log: Log): Log {
  const [out, err] = [fstatSync(STDOUT), fstatSync(STDERR)];
  if (!out.isFile() || out.dev !== err.dev || out.ino !== err.ino) return log;
  const { data } = homePaths(home);
  const file = join(data, `stderr-${process.pid}.log`);
  try {
    mkdirSync(data, { recursive: true, mode: 0o700 });
    // A process that has crashed could not log its last words.
    for (const name of readdirSync(data).filter((each) => CAPTURE_FILE.test(each))) {
      const left = openSync(join(data, name), 'r');
      logText(left, log, 'An earlier process wrote: ');
      closeSync(left);
      rmSync(join(data, name));
    }
    closeSync(openSync(file, 'a+', 0o600));
  } catch (error) {
    log({
      level: 'warn',
      code: 'STDERR',
      message: `This log may get lines that are not JSON: ${(error as Error).message}`,
    });
    return log;
  }
  // The system gives the lowest free descriptor to the next file.
  closeSync(STDERR);
  const captured = openSync(file, 'a+');
  const relay = (): void => {
    if (logText(captured, log)) ftruncateSync(captured);
  };
  // The program's own errors must reach the log also when the disk of the home is full.
  process.stderr.write = (text: string | Uint8Array, ...rest: unknown[]): boolean => {
    relay();
    const message = Buffer.from(text).toString().trim();
    const [, level = 'error', code = 'STDERR'] = CODED_LINE.exec(message) ?? [];
    log({ level: level as 'error' | 'warn', code, message });
    for (const done of rest) if (typeof done === 'function') process.nextTick(done);
    return true;
  };
  setInterval(relay, LOOK_MS).unref();
  process.on('uncaughtExceptionMonitor', (error) =>
    log({ level: 'error', code: 'STDERR', message: String(error?.stack ?? error) }),
  );
  process.on('exit', () => {
    relay();
    rmSync(file, { force: true });
  });
  return (line) => {
    relay();
    log(line);
  };
}

/** Logs the text of a file. Returns false if the file is empty. */
function logText(file: number, log: Log, prefix = ''): boolean {
  const { size } = fstatSync(file);
  if (size === 0) return false;
  const bytes = Buffer.alloc(Math.min(size, MAX_TEXT_BYTES));
  const text = bytes.toString('utf8', 0, readSync(file, bytes, 0, bytes.length, 0)).trim();
  if (text !== '') log({ level: 'warn', code: 'STDERR', message: prefix + text });
  return true;
}
