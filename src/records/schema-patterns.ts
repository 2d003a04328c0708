/** Runs the patterns of a JSON Schema with RE2, so that no record can make one take long. */
import { RE2JS } from '@bufbuild/re2';
import { PqError } from '../common/errors.ts';

/** An escape, a class of characters, or any other character. */
const TOKEN = /\\.|\[(?:\\.|[^\]\\])*\]|./gs;
/** A start whose length is fixed: it has only single characters, and counts such as `{2}`. */
const FIXED_START = /^\^(?:\\.|\[(?:\\.|[^\]\\])*\]|\{\d+\}|[^\\[({*+?|])*$/s;
/** A whole text of one length, or an empty one, such as a pseudonym. JavaScript needs no backtracking for it, and is much faster. */
const FIXED_TEXT = /^\^\(?(?:[\w-]|\[[\w-]+\](?:\{\d{1,3}\})?)*(?:\)\?)?\$$/;
/** The ranges of these classes in JavaScript. In RE2, they know only the blanks of ASCII. */
const BLANKS: Readonly<Record<string, string>> = {
  '\\s': '\t-\r \xa0\u1680\u2000-\u200a\u202f\u205f\u3000\ufeff\u2028-\u2029',
  '\\S':
    '\0-\b\x0e-\x1f!-\x9f\xa1-\u167f\u1681-\u1fff\u200b-\u2027\u202a-\u202e\u2030-\u205e\u2060-\u2fff\u3001-\ufefe\uff00-\\x{10ffff}',
};

interface Pattern {
  test(text: string): boolean;
  /** Ajv tells patterns apart by it. */
  toString(): string;
}

/** RE2 has no lookaheads. Pydantic and Zod write some behind a start of fixed length, where each is a pattern of its own. Throws `SCHEMA_INVALID`. */
export function linearPattern(pattern: string): Pattern {
  const escaped = pattern.replace(/\\(?:u([\da-fA-F]{4})|.)/gs, (all, code) => (code ? `\\x{${code}}` : all));
  const terms = termsOf(escaped.replace(TOKEN, withAllBlanks));
  const parts: { readonly source: string; readonly isWanted: boolean }[] = [];
  let start = '';
  for (const term of terms) {
    if (/^\(\?[=!].*\)$/s.test(term) && FIXED_START.test(start) && !terms.includes('|'))
      parts.push({ source: `${start}(?:${term.slice(3)}`, isWanted: term[2] === '=' });
    else start += term;
  }
  parts.push({ source: start, isWanted: true });
  try {
    const compiled = parts.map(({ source }) => RE2JS.compile(source));
    if (FIXED_TEXT.test(pattern)) return Object.assign(new RegExp(pattern), { toString: () => pattern });
    return {
      test: (text) => compiled.every((each, i) => each.test(text) === parts[i]!.isWanted),
      toString: () => pattern,
    };
  } catch (cause) {
    const message = `RE2 refuses the pattern ${JSON.stringify(pattern)} (${(cause as Error).message}): write it without lookarounds and back references.`;
    throw new PqError('SCHEMA_INVALID', message, {}, cause);
  }
}

function withAllBlanks(token: string): string {
  const ranges = token.replace(/\\./gs, (each) => BLANKS[each] ?? each);
  return token in BLANKS ? `[${ranges}]` : ranges;
}

/** Splits a pattern into tokens, but keeps each group whole. */
function termsOf(pattern: string): string[] {
  const terms: string[] = [];
  let depth = 0;
  for (const [token] of pattern.matchAll(TOKEN)) {
    terms.push(depth > 0 ? terms.pop() + token : token);
    depth += Number(token === '(') - Number(token === ')');
  }
  return terms;
}
