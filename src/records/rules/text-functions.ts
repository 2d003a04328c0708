/** The functions of CEL on texts. Places count code points, as `size` does. The library counts UTF-16 units. */
import { type CelFunc, CelScalar, celFunc, celMethod, listType } from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import { standardAddress, standardHost } from './sites.ts';
import { indexOf, lastIndexOf, splitAt } from './text-search.ts';

const { INT, STRING } = CelScalar;
const TEXTS = listType(STRING);

/** `replace`, `join` and `format` are left out, because their result can be much longer than their arguments. */
export const TEXT_FUNCTIONS: readonly CelFunc[] = [
  ...strings.filter(({ name }) => name === 'trim'),
  // The library joins its result from single characters, which takes seconds on a large record.
  celMethod('lowerAscii', STRING, [], STRING, function () {
    return this.replace(/[A-Z][ -~]*/g, (ascii) => ascii.toLowerCase());
  }),
  celMethod('upperAscii', STRING, [], STRING, function () {
    return this.replace(/[a-z][ -~]*/g, (ascii) => ascii.toUpperCase());
  }),
  celFunc('host', [STRING], STRING, standardHost),
  celFunc('address', [STRING], STRING, standardAddress),
  celMethod('charAt', STRING, [INT], STRING, function (place) {
    const [character = ''] = this.slice(unitAt(this, place));
    return character;
  }),
  celMethod('substring', STRING, [INT], STRING, substring),
  celMethod('substring', STRING, [INT, INT], STRING, substring),
  celMethod('split', STRING, [STRING], TEXTS, split),
  celMethod('split', STRING, [STRING, INT], TEXTS, split),
  ...Object.entries({ indexOf, lastIndexOf }).flatMap(([name, search]) => {
    function find(this: string, part: string, from?: bigint): bigint {
      const unit = search(this, part, from === undefined ? undefined : unitAt(this, from));
      return BigInt(unit < 0 ? -1 : [...this.slice(0, unit)].length);
    }
    return [celMethod(name, STRING, [STRING], INT, find), celMethod(name, STRING, [STRING, INT], INT, find)];
  }),
];

/** The place of a code point in UTF-16 units. The end of the text is a place too. */
function unitAt(text: string, place: bigint): number {
  let [unit, left] = [0, Number(place)];
  for (; left > 0 && unit < text.length; left--) unit += text.codePointAt(unit)! > 0xffff ? 2 : 1;
  if (left !== 0) throw new Error('the place is outside of the text');
  return unit;
}

function substring(this: string, start: bigint, end?: bigint): string {
  if (end !== undefined && end < start) throw new Error('the end is before the start');
  return this.slice(unitAt(this, start), end === undefined ? undefined : unitAt(this, end));
}

/** With a limit, the last part has the rest of the text. */
function split(this: string, separator: string, limit = -1n): string[] {
  const parts = separator === '' ? [...this] : splitAt(this, separator);
  if (limit < 0 || limit >= parts.length) return parts;
  const last = Number(limit) - 1;
  return last < 0 ? [] : [...parts.slice(0, last), parts.slice(last).join(separator)];
}
