import { UsageError } from '../common/errors.ts';
import { DEFAULT_PARAMETERS, PARAMETER_BOUNDS } from '../protocol/committee/genesis.ts';
import { duration } from '../validator/setting-values.ts';

const MAX_AGO_MS = 100 * 365 * 86_400_000;
/** A day, or a time with its zone. A time without a zone would mean something else on each machine. */
const MOMENT = /^(\d{4}-\d\d-\d\d)(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d))?$/;

/** The voting window of a new network: flags, help text and parser, as `Command.option` takes them. */
export const OPEN_MS_OPTION = [
  '--open-ms <ms>',
  `voting window of a new network, best four times timeoutPhase, up to 20s; default: ${DEFAULT_PARAMETERS.openMs}`,
  (text: string): number => duration(1, PARAMETER_BOUNDS.openMs[1])(text, '--open-ms'),
] as const;

/** A parser of a moment, or of a time before now. It gives milliseconds since 1970, and throws `USAGE_TIME`. */
export function timeOf(name: string): (text: string) => number {
  return (text) => {
    if (/^[\d.]+(?:s|m|min|h|d)$/.test(text)) return Date.now() - duration(1, MAX_AGO_MS)(text, `--${name}`);
    const [, day] = MOMENT.exec(text) ?? [];
    const ms = Date.parse(text.replace(' ', 'T'));
    // Date.parse reads 30 February as a day in March.
    if (day !== undefined && !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day)) return ms;
    const message = `--${name} takes a time before now (90min, 1d), a day (2026-01-31), or a time with its zone (2026-01-31T12:00Z), not ${JSON.stringify(text)}.`;
    throw new UsageError('USAGE_TIME', message, { name });
  };
}
