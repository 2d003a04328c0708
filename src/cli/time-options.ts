/** Options for the time that models get, and for the voting window of a new network. */
import { MAX_TIMEOUT_PHASE_MS } from '../agent/limits.ts';
import { DEFAULT_PARAMETERS, PARAMETER_BOUNDS } from '../protocol/committee/genesis.ts';
import { UsageError } from './exit.ts';

/** A parser of durations: `5000`, `5000ms` or `5s`. It returns whole milliseconds. Throws `USAGE_NUMBER`. */
function duration(name: string, maxMs: number): (text: string) => number {
  return (text) => {
    const [, seconds, ms] = /^(?:(\d{1,9}(?:\.\d{1,3})?) ?s|(\d{1,9}) ?(?:ms)?)$/.exec(text) ?? [];
    const value = seconds === undefined ? Number(ms) : Math.round(1000 * Number(seconds));
    if (value >= 1 && value <= maxMs) return value;
    const message = `--${name} takes 1 to ${maxMs} milliseconds, such as 5000 or 5s, not ${JSON.stringify(text)}.`;
    throw new UsageError('USAGE_NUMBER', message, { name });
  };
}

/** Flags, help text and parser, as `Command.option` takes them. */
export const TIMEOUT_PHASE_OPTION = [
  '--timeout-phase <ms>',
  'time for a model to judge a record, such as 500 or 5s; at most half of the voting window; default: 500 (docs/voting.md)',
  duration('timeout-phase', MAX_TIMEOUT_PHASE_MS),
] as const;

export const OPEN_MS_OPTION = [
  '--open-ms <ms>',
  `voting window of a new network, best four times timeoutPhase, up to 20s; default: ${DEFAULT_PARAMETERS.openMs}`,
  duration('open-ms', PARAMETER_BOUNDS.openMs[1]),
] as const;
