/** Parsers of option values that several commands share. */
import type { EventEmitter } from 'node:events';
import { type Command, Option } from 'commander';
import { SIGNERS, type SignerName, signerNamed } from '../node/signer.ts';
import { UsageError } from './exit.ts';

const MAX_OFFSET_MS = 24 * 3_600_000;

/** A parser of whole numbers for commander. Throws `USAGE_NUMBER`. */
export function integer(name: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new UsageError(
      'USAGE_NUMBER',
      `--${name} takes a whole number from ${min} to ${max}, not ${JSON.stringify(text)}.`,
      { name },
    );
  };
}

/** A parser of sizes for commander: bytes, or with K, M, G or T multiples of 1024. Throws `USAGE_SIZE`. */
export function size(name: string): (text: string) => number {
  return (text) => {
    const [, digits, unit = ''] = /^(\d{1,12})([KMGT]?)$/.exec(text) ?? [];
    const value = Number(digits) * 1024 ** ' KMGT'.indexOf(unit || ' ');
    if (value >= 1 && value <= Number.MAX_SAFE_INTEGER) return value;
    const what = `--${name} takes a size such as 500M or 32G, not ${JSON.stringify(text)}.`;
    throw new UsageError('USAGE_SIZE', what, { name });
  };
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
  const match = /^(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match !== null && port >= 1 && port <= 65_535) return text;
  throw new UsageError('USAGE_ENDPOINT', `An endpoint is HOST:PORT, e.g. localhost:5001, not ${JSON.stringify(text)}.`);
}

/** For options that may be given several times. */
export function collect<Value>(parse: (text: string) => Value): (text: string, previous: readonly Value[]) => Value[] {
  return (text, previous) => [...previous, parse(text)];
}

/** Adds another spelling of the option `--name`, which the help does not list. Both spellings may be mixed. */
export function addSpelling(command: Command, flags: string, name: string): Command {
  const option = new Option(flags).hideHelp();
  // Commander parses options through these events, but its types leave out `emit`.
  const events = command as unknown as EventEmitter;
  return command.addOption(option).on(`option:${option.name()}`, (text) => events.emit(`option:${name}`, text));
}

/** Adds `--signer` to a command that starts nodes. */
export function addSigner(command: Command, otherwise?: SignerName): Command {
  const what = 'how signatures are made: openssl for real keys, wasm is faster (docs/security.md)';
  return command.option(`--signer <${SIGNERS.join('|')}>`, what, signerNamed, otherwise);
}
