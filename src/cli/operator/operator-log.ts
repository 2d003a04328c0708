import { harmless } from '../../common/format.ts';
import type { Log } from '../../node/log.ts';
import { type Style, Terminal } from '../ui/terminal.ts';

const STYLES: Readonly<Record<string, Style>> = { info: 'green', warn: 'yellow', error: 'red' };

/** Lines for people on a terminal; elsewhere one JSON object a line, for the programs that collect logs. */
export function operatorLog(terminal: Terminal, isForPeople: boolean): Log {
  return (line) => {
    const time = new Date().toISOString();
    if (!isForPeople) return terminal.line(JSON.stringify({ time, ...line }));
    const { level, code, message } = line;
    terminal.line(
      `${time.slice(11, 19)}  ${terminal.paint(STYLES[level] ?? 'dim', code.padEnd(14))}  ${harmless(message)}`,
    );
  };
}

/** Lets a service go on when its log cannot be written, and says so once. Other commands end then. Each later line is tried again. */
export function outliveLog(): void {
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', () => undefined);
  process.stdout.once('error', (error) => {
    const log = operatorLog(new Terminal(process.stderr, process.env), process.stderr.isTTY === true);
    const message = `Lines of the log are lost, and this process goes on: check the disk or the reader of the log. ${error.message}`;
    log({ level: 'warn', code: 'LOG_FAILED', message });
  });
}
