/** The terminal, the output and the signals of a command that sends the rows of a table to a node. */
import { PqError } from '../common/errors.ts';
import { Terminal } from './ui/terminal.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export interface Surroundings {
  readonly terminal: Terminal;
  /** Writes to standard output. */
  readonly print: (text: string) => void;
  /** Aborts with `INTERRUPTED`. */
  readonly signal: AbortSignal;
  /** Call it before the first row is sent. Until then, a signal ends the process at once. */
  readonly onSending?: () => void;
}

export async function withSurroundings<Result>(run: (around: Surroundings) => Promise<Result>): Promise<Result> {
  const abort = new AbortController();
  const terminal = new Terminal(process.stderr, process.env);
  const print = (text: string): void => {
    if (process.stdout.isTTY) terminal.clearStatus();
    process.stdout.write(text);
  };
  const interrupt = (): void => abort.abort(new PqError('INTERRUPTED', 'Stopped before the end.'));
  const onSending = (): void => {
    for (const signal of SIGNALS) process.on(signal, interrupt);
  };
  try {
    return await run({ terminal, print, signal: abort.signal, onSending });
  } finally {
    for (const signal of SIGNALS) process.removeListener(signal, interrupt);
  }
}
