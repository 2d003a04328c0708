/** Runs the patterns of a JSON Schema with RE2, so that no record can make one take long. */
import { RE2JS } from '@bufbuild/re2';
import { PqError } from '../../errors.ts';

/** An escape, a class of characters, or any other character. */
const TOKEN = /\\.|\[(?:\\.|[^\]\\])*\]|./gs;

interface Pattern {
  test(text: string): boolean;
  /** Ajv tells patterns apart by it. */
  toString(): string;
}

/** RE2 has no lookaheads. Pydantic and Zod write some behind the first `^`, where each is a pattern of its own. Throws `SCHEMA_INVALID`. */
export function linearPattern(pattern: string): Pattern {
  const terms = termsOf(pattern.replace(/\\(?:u([\da-fA-F]{4})|.)/gs, (all, code) => (code ? `\\x{${code}}` : all)));
  const parts: { readonly source: string; readonly isWanted: boolean }[] = [];
  while (terms[0] === '^' && /^\(\?[=!].*\)$/s.test(terms[1] ?? '') && !terms.includes('|')) {
    const [lookahead] = terms.splice(1, 1) as [string];
    parts.push({ source: `^(?:${lookahead.slice(3)}`, isWanted: lookahead[2] === '=' });
  }
  parts.push({ source: terms.join(''), isWanted: true });
  try {
    const compiled = parts.map(({ source }) => RE2JS.compile(source));
    return {
      test: (text) => compiled.every((each, i) => each.test(text) === parts[i]!.isWanted),
      toString: () => pattern,
    };
  } catch (cause) {
    const message = `RE2 refuses the pattern ${JSON.stringify(pattern)} (${(cause as Error).message}): write it without lookarounds and back references.`;
    throw new PqError('SCHEMA_INVALID', message, {}, cause);
  }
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
