/**
 * The only caller of `JSON.parse`. Any folder may import this file, and the page loads it too.
 *
 * In Node.js 24 and 26, the engine can replace a name that has an escape with a name from an earlier call. One client could rename a field
 * of another's record in that way (https://github.com/nodejs/node/issues/63785). So the engine never gets such a name.
 */

/** Levels of lists and objects that are safe for recursive code. */
const MAX_DEPTH = 256;
const MAX_QUOTED = 80;
/** Spellings that one call remembers. */
const MAX_SPELLINGS = 1024;
const [BLANK, QUOTE, COLON, LIST, BACKSLASH, LIST_END, OBJECT, OBJECT_END] = [
  0x20, 0x22, 0x3a, 0x5b, 0x5c, 0x5d, 0x7b, 0x7d,
];
/** The first character of a stand-in. A true name that begins with it gets a stand-in too. */
const MARK = 0x7f;
const NEEDS_STAND_IN = /^\x7f|["\\]|[^ -\uffff]/;

/** Replaces a number or a text, and must return objects unchanged. `source`: its spelling, where the engine gives it. */
type Reviver = (value: unknown, source: string | undefined) => unknown;
type Members = Record<string, unknown>;

/** Valid JSON that {@link parseUserJson} refuses. The message is a clause without a full stop. */
export class RefusedJson extends SyntaxError {}

/**
 * As `JSON.parse`, for text that a program of this package wrote. Throws `SyntaxError`. With a reviver, it also throws {@link RefusedJson}
 * for more than {@link MAX_DEPTH} levels.
 */
export function parseJson(json: string, reviver?: Reviver): unknown {
  return reviver === undefined && !json.includes('\\') ? JSON.parse(json) : read(json, reviver, false);
}

/**
 * Parses a request or a user's file. Throws `SyntaxError`, and {@link RefusedJson} for more than {@link MAX_DEPTH} levels and for a repeated
 * name, however it is spelt. Parsers disagree on which of its values counts.
 */
export function parseUserJson(json: string, reviver?: Reviver): unknown {
  return read(json, reviver, true);
}

/** The first name that an object of this valid JSON text has twice. {@link parseJson} keeps only its last value. */
export function repeatedName(json: string): string | undefined {
  const open: Set<string>[] = [];
  let [start, end] = [0, 0];
  for (let at = 0; at < json.length; at++) {
    const char = json.charCodeAt(at);
    if (char === QUOTE) {
      start = at;
      for (at++; at < json.length && json.charCodeAt(at) !== QUOTE; at++) if (json.charCodeAt(at) === BACKSLASH) at++;
      end = at;
    } else if (char === OBJECT) open.push(new Set());
    else if (char === OBJECT_END) open.pop();
    else if (char === COLON) {
      const spelling = json.slice(start + 1, end);
      const name = spelling.includes('\\') ? (JSON.parse(json.slice(start, end + 1)) as string) : spelling;
      if (open.at(-1)!.has(name)) return name;
      open.at(-1)!.add(name);
    }
  }
  return undefined;
}

function read(json: string, reviver: Reviver | undefined, isStrict: boolean): unknown {
  const names = new PlainNames();
  const root: unknown[] = [];
  let written: number;
  try {
    const maxDepth = isStrict || reviver ? MAX_DEPTH : Number.POSITIVE_INFINITY;
    const { text, members } = respell(json, names, maxDepth);
    written = members;
    root.push(
      JSON.parse(
        text,
        reviver && ((_name, value, context?: { readonly source?: string }) => reviver(value, context?.source)),
      ),
    );
  } catch (error) {
    // A syntax error must name its place in the original text.
    if (!(error instanceof RefusedJson)) JSON.parse(json);
    throw error;
  }
  if (!isStrict && !names.hasStandIns) return root[0];
  const kept = restoreAndCount(root, names);
  if (isStrict && kept !== written) {
    throw new RefusedJson(
      `the name ${JSON.stringify(repeatedName(json)?.slice(0, MAX_QUOTED))} is there twice: remove one`,
    );
  }
  return root[0];
}

/** The text without escapes in names, and the number of members of all its objects. */
function respell(
  json: string,
  names: PlainNames,
  maxDepth: number,
): { readonly text: string; readonly members: number } {
  let [text, copied, members, depth] = ['', 0, 0, 0];
  for (let at = 0; at < json.length; at++) {
    const char = json.charCodeAt(at);
    if (char === QUOTE) {
      const start = ++at;
      let isPlain = json.charCodeAt(start) !== MARK;
      for (; at < json.length; at++) {
        const inner = json.charCodeAt(at);
        if (inner === QUOTE) break;
        if (inner !== BACKSLASH) continue;
        isPlain = false;
        at++;
      }
      if (isPlain || !isColonNext(json, at + 1)) continue;
      text += json.slice(copied, start) + names.plain(json.slice(start, at));
      copied = at;
    } else if (char === COLON) members++;
    else if (char === OBJECT_END || char === LIST_END) depth--;
    else if ((char === OBJECT || char === LIST) && ++depth > maxDepth) {
      throw new RefusedJson(`lists and objects are nested more than ${maxDepth} levels deep: use fewer levels`);
    }
  }
  return { text: text + json.slice(copied), members };
}

function isColonNext(json: string, from: number): boolean {
  let at = from;
  while (json.charCodeAt(at) <= BLANK) at++;
  return json.charCodeAt(at) === COLON;
}

/** The number of members of all objects in a parsed value. */
export function membersIn(value: unknown): number {
  return restoreAndCount([value], new PlainNames());
}

/** Gives all objects within `root` their true names. Returns the number of their members. */
function restoreAndCount(root: unknown[], names: PlainNames): number {
  const waiting: object[] = [root];
  const { hasStandIns } = names;
  const visit = (holder: object, key: string | number, value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    const restored = hasStandIns && !Array.isArray(value) ? names.restored(value as Members) : value;
    if (restored !== value) (holder as Members)[key] = restored;
    waiting.push(restored);
  };
  let members = 0;
  for (let holder = waiting.pop(); holder !== undefined; holder = waiting.pop()) {
    if (Array.isArray(holder)) {
      for (let i = 0; i < holder.length; i++) visit(holder, i, holder[i]);
      continue;
    }
    for (const key in holder) {
      if (!Object.hasOwn(holder, key)) continue;
      members++;
      visit(holder, key, (holder as Members)[key]);
    }
  }
  return members;
}

/** Spells the names of one text without escapes. A name that needs an escape, as for a line break, gets a stand-in. */
class PlainNames {
  readonly #bySpelling = new Map<string, string>();
  readonly #standIns = new Map<string, string>();
  readonly #trueNames = new Map<string, string>();

  get hasStandIns(): boolean {
    return this.#standIns.size > 0;
  }

  /** All spellings of one name give the same result. Throws `SyntaxError` for a wrong escape. */
  plain(spelling: string): string {
    const known = this.#bySpelling.get(spelling);
    if (known !== undefined) return known;
    const name = JSON.parse(`"${spelling}"`) as string;
    const plain = NEEDS_STAND_IN.test(name) ? (this.#standIns.get(name) ?? this.#addStandIn(name)) : name;
    if (this.#bySpelling.size < MAX_SPELLINGS) this.#bySpelling.set(spelling, plain);
    return plain;
  }

  /** A copy with the true names in the same order, or the object itself if it has no stand-in. */
  restored(object: Members): Members {
    const keys = Object.keys(object);
    if (!keys.some((key) => key.charCodeAt(0) === MARK)) return object;
    const copy: Members = {};
    for (const key of keys) {
      // Without an own member of this name, the assignment would set the prototype.
      if (key === '__proto__')
        Object.defineProperty(copy, key, { enumerable: true, writable: true, configurable: true });
      copy[key.charCodeAt(0) === MARK ? this.#trueNames.get(key)! : key] = object[key];
    }
    return copy;
  }

  #addStandIn(name: string): string {
    const standIn = `${String.fromCharCode(MARK)}${this.#standIns.size}`;
    this.#standIns.set(name, standIn);
    this.#trueNames.set(standIn, name);
    return standIn;
  }
}

/** True for an object, but not for a list or null. */
export function isJsonObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
