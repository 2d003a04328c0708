/** Readers of the values of settings. A value is text from a flag or a variable, or whatever YAML or a program gives. */
import { parseDuration, UNIT_MS } from '../common/duration.ts';
import { PqError } from '../common/errors.ts';
import { parseEndpoint } from '../qzmq/endpoint.ts';

/** Checks a value and returns it parsed. `name` stands for the value in an error. */
export interface Reader<Value> {
  (value: unknown, name: string): Value;
  /** A list's flag may be repeated, a switch's flag has no value, and a nested value is written as YAML. Default: one text or number. */
  readonly shape?: 'list' | 'switch' | 'nested';
}

/** Makes a reader of one text or number. `parse` returns undefined for a wrong one, and the error then says what is `expected`. */
export function scalar<Value>(
  expected: string,
  parse: (text: string) => Value | undefined,
  code = 'CONFIG_VALUE',
): Reader<Value> {
  return (value, name) => {
    const isPlain = ['string', 'number', 'boolean'].includes(typeof value);
    const parsed = isPlain ? parse(String(value)) : undefined;
    if (parsed !== undefined) return parsed;
    const other = value === null ? 'an empty value' : `this ${Array.isArray(value) ? 'list' : typeof value}`;
    throw new PqError(code, `${name} takes ${expected}, not ${isPlain ? JSON.stringify(String(value)) : other}.`, {
      name,
    });
  };
}

const within = (value: number, min: number, max: number): number | undefined =>
  value >= min && value <= max ? value : undefined;

export const text: Reader<string> = scalar('one text', String);

export const encoding: Reader<string> = scalar(
  'the name of an encoding, such as windows-1252, windows-1250, shift_jis or utf-16le',
  (name) => {
    try {
      return new TextDecoder(name).encoding;
    } catch {
      // The decoder does not know this name.
      return undefined;
    }
  },
);

export const onOrOff: Reader<boolean> = Object.assign(
  scalar('true or false', (word) =>
    /^(?:true|1)$/i.test(word) ? true : /^(?:false|0)$/i.test(word) ? false : undefined,
  ),
  { shape: 'switch' as const },
);

export function oneOf<const Word extends string>(words: readonly Word[], code?: string): Reader<Word> {
  return scalar(words.join(' or '), (given) => words.find((word) => word === given), code);
}

export function whole(min: number, max = Number.MAX_SAFE_INTEGER): Reader<number> {
  const parse = (digits: string) => (/^\d{1,16}$/.test(digits) ? within(Number(digits), min, max) : undefined);
  return scalar(`a whole number from ${min} to ${max}`, parse, 'USAGE_NUMBER');
}

/** A number between the bounds, which are not allowed themselves. */
export function decimal({ above, below }: { readonly above: number; readonly below: number }): Reader<number> {
  const parse = (digits: string) => {
    const value = /^-?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i.test(digits) ? Number(digits) : Number.NaN;
    return value > above && value < below ? value : undefined;
  };
  return scalar(`a number above ${above} and below ${below}`, parse, 'USAGE_NUMBER');
}

/** Whole milliseconds, from `5000`, `5000ms`, `1.5s`, `10min`, `2h` or `30d`. */
export function duration(minMs: number, maxMs: number): Reader<number> {
  const parse = (given: string) => within(parseDuration(given), minMs, maxMs);
  const example = maxMs >= 5000 ? ', such as 5000 or 5s' : '';
  const inDays = `a time from ${minMs / UNIT_MS.d}d to ${maxMs / UNIT_MS.d}d`;
  return scalar(minMs < UNIT_MS.d ? `${minMs} to ${maxMs} milliseconds${example}` : inDays, parse, 'USAGE_NUMBER');
}

/** Bytes, or with K, M, G or T multiples of 1024. */
export const size: Reader<number> = scalar(
  'a size such as 500M or 32G',
  (given) => {
    const [, digits, unit] = /^(\d{1,16})([KMGT]?)$/.exec(given) ?? [];
    return within(Number(digits) * 1024 ** ' KMGT'.indexOf(unit || ' '), 1, Number.MAX_SAFE_INTEGER);
  },
  'USAGE_SIZE',
);

/** HOST:PORT, with brackets around an IPv6 address. */
export const address: Reader<string> = scalar(
  'HOST:PORT, such as localhost:5001',
  (given) => parseEndpoint(given) && given,
  'USAGE_ENDPOINT',
);

/** [HOST:]PORT of an HTTP server. Port 0 takes a free port. */
export const httpAddress: Reader<{ readonly host?: string; readonly port: number }> = scalar(
  'PORT or HOST:PORT, such as 8101',
  (given) => {
    const [, host, digits] = /^(?:(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):)?(\d{1,5})$/.exec(given) ?? [];
    const port = Number(digits);
    return port <= 65_535 ? { ...(host !== undefined && { host: host.replace(/^\[|\]$/g, '') }), port } : undefined;
  },
  'USAGE_ENDPOINT',
);

export function orAll<Value>(read: Reader<Value>): Reader<Value | 'all'> {
  return (value, name) => (value === 'all' ? value : read(value, name));
}

/** A list. One value alone counts as a list of one. */
export function listOf<Value>(read: Reader<Value>): Reader<readonly Value[]> {
  const list = (value: unknown, name: string) => [value].flat().map((each) => read(each, name));
  return Object.assign(list, { shape: 'list' as const });
}

/** A map whose keys the operator chooses, such as kinds of records. `readKey` checks them. */
export function mapOf<Value>(read: Reader<Value>, readKey = text): Reader<Readonly<Record<string, Value>>> {
  return entries((key, value, name) => [readKey(key, `A key of ${name}`), read(value, `${name}.${key}`)]);
}

/** An object with these fields and no others. A field may be left out unless it is `required`. */
export function fieldsOf<Fields extends object, Required extends keyof Fields & string = never>(
  readers: { readonly [Key in keyof Fields]: Reader<Fields[Key]> },
  required: readonly Required[] = [],
): Reader<Readonly<Partial<Fields> & Pick<Fields, Required>>> {
  return entries((key, value, name) => {
    const known = oneOf(Object.keys(readers))(key, `A key of ${name}`) as keyof Fields;
    return [key, readers[known](value, `${name}.${key}`)];
  }, required);
}

/** Marks a parser of its own as the reader of a nested value. */
export function nested<Value>(parse: Reader<Value>): Reader<Value> {
  return Object.assign((value: unknown, name: string) => parse(value, name), { shape: 'nested' as const });
}

function entries<Value>(
  readEntry: (key: string, value: unknown, name: string) => readonly [string, unknown],
  required: readonly string[] = [],
): Reader<Value> {
  const read = (value: unknown, name: string): Value => {
    if (typeof value !== 'object' || value === null || Symbol.iterator in value) {
      throw new PqError('CONFIG_VALUE', `${name} takes keys with values, such as {key: value}.`, { name });
    }
    const given = Object.entries(value).filter(([, each]) => each !== undefined);
    const parsed = Object.fromEntries(given.map(([key, each]) => readEntry(key, each, name)));
    const missing = required.find((key) => !Object.hasOwn(parsed, key));
    if (missing !== undefined) throw new PqError('CONFIG_VALUE', `${name} needs ${missing}.`, { name });
    // Without a prototype, a key such as `constructor` finds nothing.
    return Object.setPrototypeOf(parsed, null);
  };
  return nested(read);
}
