/**
 * Bounds the work of a pattern, so that usual ones can read long texts. RE2's work at one place grows with the instructions that are alive
 * there. A run in which every character fits finds the most that can be. Behind the head of an anchored pattern, few or none are left.
 */
import type { RE2JS } from '@bufbuild/re2';

interface Matcher {
  readonly test: (text: string) => boolean;
  /** A bound of the instructions that run for a text of this length. */
  readonly workFor: (length: number) => number;
}

/** The library does not export its codes. Those from `RUNE` on read a character. */
const OP = { LAST_ALT: 2, EMPTY_WIDTH: 4, MATCH: 6, RUNE: 8 };
const BEGIN_TEXT = 4;
const HEAD_LENGTH = 256;
/** The runtime compares at least so many characters in the time of one instruction. */
const NATIVE_SPEED = 32;
/** One choice of words, such as `(?i)0x(ab|cd)`. JavaScript reads it as RE2 does, and tries each word once at each place. */
const WORDS = /^(\(\?i\))*([\w|]+|\w*\((?:\?:)?[\w|]+\))$/;

const matchers = new WeakMap<RE2JS, Matcher>();

export function matcherOf(pattern: RE2JS): Matcher {
  if (!matchers.has(pattern)) matchers.set(pattern, newMatcher(pattern));
  return matchers.get(pattern)!;
}

function newMatcher(pattern: RE2JS): Matcher {
  const { inst, start } = pattern.re2().prog;
  // RE2 also begins with a native search for its words.
  const searchWork = pattern.pattern().length / NATIVE_SPEED;
  const [, anyCase, words] = WORDS.exec(pattern.pattern()) ?? [];
  const native = words && new RegExp(words, anyCase ? 'iu' : 'u');
  if (native) return { test: (text) => native.test(text), workFor: (length) => length * searchWork };

  function reached(from: number[], where: 'start' | 'inside' | 'onwards'): typeof inst {
    const places = new Set([start, ...from]);
    for (const place of places) {
      const { op, out, arg } = inst[place]!;
      if (op <= OP.LAST_ALT) places.add(arg);
      const isAnchor = op === OP.EMPTY_WIDTH && (arg & BEGIN_TEXT) !== 0;
      if (isAnchor ? where === 'start' : op < OP.RUNE || where === 'onwards') places.add(out);
    }
    return Array.from(places, (place) => inst[place]!);
  }

  let next: number[] = [];
  let headWork = 0;
  for (let read = 0; read < HEAD_LENGTH; read++) {
    const alive = reached(next, read === 0 ? 'start' : 'inside');
    next = alive.filter(({ op }) => op >= OP.RUNE).map(({ out }) => out);
    headWork += alive.length;
    // A character has up to two units.
    if (next.length === 0 && !alive.some(({ op }) => op === OP.MATCH))
      return { test: (text) => pattern.test(text.slice(0, 2 * read)), workFor: () => 2 * headWork };
  }
  const tailWork = reached(next, 'onwards').length + searchWork;
  return { test: (text) => pattern.test(text), workFor: (length) => headWork + length * tailWork };
}
