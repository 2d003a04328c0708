/** Parses JSON in which users choose the names. Any folder may import this file. */

/** A text, and its colon if it is a name. */
const TEXT = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g;
const TEXT_OR_BRACE = new RegExp(`${TEXT.source}|[{}]`, 'g');

/** Replaces a number or a text, and must return objects unchanged. `source`: its spelling, where the engine gives it. */
type Reviver = (value: unknown, source: string | undefined) => unknown;

/** True if a name in this valid JSON text is written with an escape. */
export function hasEscapedName(json: string): boolean {
  return (
    json.includes('\\') && json.matchAll(TEXT).some(([, text, colon]) => colon !== undefined && text!.includes('\\'))
  );
}

/**
 * As `JSON.parse`, which in Node.js 24 and 26 can replace a name that has an escape with a name from an earlier call. One client could rename
 * a field of another's record in that way (https://github.com/nodejs/node/issues/63785). Throws `SyntaxError`, and `RangeError` for very deep nesting.
 */
export function parseJson(json: string, reviver?: Reviver): unknown {
  const revived = (_name: string, value: unknown, context?: { readonly source?: string }): unknown =>
    reviver === undefined ? value : reviver(value, context?.source);
  const parsed: unknown = JSON.parse(json, reviver && revived);
  if (!hasEscapedName(json)) return parsed;
  // The engine gets plain names in place of the true ones.
  const names = new Map<string, string>();
  const plain = json.replace(TEXT, (token, text: string, colon: string | undefined) => {
    if (colon === undefined) return token;
    const standIn = `n${names.size}`;
    names.set(standIn, JSON.parse(text) as string);
    return `"${standIn}":`;
  });
  return JSON.parse(plain, (name: string, value: unknown, context?: { readonly source?: string }) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).map(([standIn, inner]) => [names.get(standIn), inner]))
      : revived(name, value, context),
  );
}

/** The first name that an object of this valid JSON text has twice. `JSON.parse` keeps only its last value. */
export function repeatedName(json: string): string | undefined {
  const open: Set<string>[] = [];
  for (const [token, text, colon] of json.matchAll(TEXT_OR_BRACE)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    if (colon === undefined) continue;
    const name = text!.includes('\\') ? (JSON.parse(text!) as string) : text!.slice(1, -1);
    if (open.at(-1)!.has(name)) return name;
    open.at(-1)!.add(name);
  }
  return undefined;
}
