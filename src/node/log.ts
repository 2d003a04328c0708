/** A log line for the operator. `code` is stable. `message` says what to do, if anything. */
export interface LogLine {
  readonly level: 'info' | 'warn' | 'error';
  readonly code: string;
  readonly message: string;
  readonly data?: Readonly<Record<string, unknown>>;
}

/** A line that is logged as a warning, and counted in the metrics. */
export type Alarm = Required<Omit<LogLine, 'level'>>;

export type Log = (line: LogLine) => void;

/** Writes warnings and errors to stderr. This is the default log of a node. */
export const stderrLog: Log = ({ level, code, message }) => {
  if (level !== 'info') process.stderr.write(`${level} ${code}: ${message}\n`);
};
