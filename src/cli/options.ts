/** Parsers of option values that several commands share. */

import type { EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { UsageError } from '../common/errors.ts';
import * as read from '../validator/setting-values.ts';

const MAX_OFFSET_MS = 24 * 3_600_000;

/** A parser of whole numbers for commander. Throws `USAGE_NUMBER`. */
export function integer(name: string, min: number, max: number): (text: string) => number {
  return (text) => read.whole(min, max)(text, `--${name}`);
}

/** A parser of time differences for commander: whole milliseconds, up to a day either way. Throws `USAGE_NUMBER`. */
export function offsetMs(name: string): (text: string) => number {
  return (text) => {
    const value = /^-?\d{1,8}$/.test(text) ? Number(text) : Number.NaN;
    if (Math.abs(value) <= MAX_OFFSET_MS) return value;
    const what = `--${name} takes whole milliseconds from -${MAX_OFFSET_MS} to ${MAX_OFFSET_MS}, not ${JSON.stringify(text)}.`;
    throw new UsageError('USAGE_NUMBER', what, { name });
  };
}

/** A parser of rates (0 … 100 000 a second). Throws `USAGE_NUMBER`. */
export function rate(text: string): number {
  const value = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (value >= 0 && value <= 100_000) return value;
  throw new UsageError('USAGE_NUMBER', `--rate takes a number from 0 to 100000, not ${JSON.stringify(text)}.`);
}

/** HOST:PORT, with brackets around an IPv6 address. Throws `USAGE_ENDPOINT`. */
export function endpoint(text: string): string {
  return read.address(text, 'An endpoint');
}

/** For options that may be given several times. */
export function collect<Value>(parse: (text: string) => Value): (text: string, previous?: readonly Value[]) => Value[] {
  return (text, previous = []) => [...previous, parse(text)];
}

/** Adds another spelling of the option `--name`, which the help does not list. Both spellings may be mixed. */
export function addSpelling(command: Command, flags: string, name: string): Command {
  const option = new Option(flags).hideHelp();
  // Commander parses options through these events, but its types leave out `emit`.
  const events = command as unknown as EventEmitter;
  return command.addOption(option).on(`option:${option.name()}`, (text) => events.emit(`option:${name}`, text));
}

/** The files of one `--member`. A comma may also be part of a file's name. */
export function filesIn(member: string): string[] {
  return existsSync(member) ? [member] : member.split(',').filter((file) => file !== '');
}
