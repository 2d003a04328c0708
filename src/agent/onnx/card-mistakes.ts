/** Finds the fields of a card that are misspelt or misplaced. Other unknown names are left to `unread-entries.ts`. */
import { isDeepStrictEqual } from 'node:util';
import { isPqError, PqError } from '../../common/errors.ts';
import { isJsonObject } from '../../common/json.ts';
import { isTypoOf } from '../../common/spelling.ts';
import { type Card, parseCard } from './card.ts';
import type { GraphFacts } from './graph.ts';
import { type ResolvedHead, resolveHead } from './head.ts';

/** The fields of a card, and the names that can stand for them: in lower case, and only letters. */
const SPELLINGS: Readonly<Record<string, RegExp>> = {
  kind: /^kind$/,
  input: /^inputs?$/,
  parameters: /^param(eter)?s$/,
  output: /^outputs?$/,
  calibration: /^calibration$/,
  'output.tensor': /^(output)?tensor$/,
  'output.scale': /^(output)?scale$/,
  'output.rejectClasses': /^(output)?reject(ed)?(class(es)?|labels?)?$/,
};

/** The field that a name most likely stands for; undefined if there is none. */
function pathOf(written: string): string | undefined {
  const letters = written.toLowerCase().replace(/[^a-z]/g, '');
  // The field "kind" is one letter away from many ordinary words.
  const isTypo = (path: string): boolean => path !== 'kind' && isTypoOf(letters, path.split('.').at(-1)!.toLowerCase());
  return Object.keys(SPELLINGS).find((path) => SPELLINGS[path]!.test(letters) || isTypo(path));
}

/** The entries that are not read, each with its place as text. In other objects than `output`, only `rejectClasses` is a mistake. */
function unreadEntries({ facts, outputFacts = {}, parameters }: Card): (readonly [string, string, unknown])[] {
  const entriesOf = (holder: string, fields: unknown) =>
    Object.entries(isJsonObject(fields) ? fields : {}).map(
      ([name, value]) => [holder && ` inside of ${JSON.stringify(holder)}`, name, value] as const,
    );
  const nested = Object.entries({ ...facts, parameters })
    .flatMap(([holder, fields]) => entriesOf(holder, fields))
    .filter(([, name]) => name === 'rejectClasses');
  return [...entriesOf('', facts), ...entriesOf('output', outputFacts), ...nested];
}

/** The value of a call, or null if it throws a coded error. */
export function unlessRefused<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (!isPqError(error)) throw error;
    return null;
  }
}

/** The card with `value` in the field at `path`. Null if the card has this field, or if the value does not fit it. */
function withField(card: Card, path: string, value: unknown): Card | null {
  const [name = '', inner] = path.split('.');
  const holder: object = inner === undefined ? card : (card.output ?? {});
  if (Object.hasOwn(holder, inner ?? name)) return null;
  const field = inner === 'rejectClasses' ? [value].flat() : value;
  const parsed = unlessRefused(() =>
    parseCard({ [name]: inner === undefined ? field : { ...card.output, [inner]: field } }),
  );
  return parsed && { ...card, ...parsed, facts: card.facts };
}

export interface Mistakes {
  /** The card as its author most likely meant it. */
  readonly meant: Card;
  /** One sentence for each mistake. */
  readonly mistakes: readonly string[];
}

export function findMistakes(card: Card): Mistakes {
  let meant = card;
  const mistakes: string[] = [];
  for (const [place, written, value] of unreadEntries(card)) {
    const path = pathOf(written);
    const corrected = path === undefined ? null : withField(meant, path, value);
    if (path === undefined || corrected === null) {
      if (place !== '')
        mistakes.push(`The card's ${JSON.stringify(written)}${place} is not read: correct or remove it.`);
      continue;
    }
    meant = corrected;
    const [name, inner] = path.split('.');
    const right = inner === undefined ? `"${name}": … at the top level` : `"output": {"${inner}": …}`;
    mistakes.push(`The card's ${JSON.stringify(written)}${place} is not read: write it as ${right}.`);
  }
  return { meant, mistakes };
}

/** Like {@link resolveHead}. A mistake in the card throws `MODEL_CARD` if it changes the scores. Any other one is a warning. */
export function resolveCheckedHead(facts: GraphFacts, card: Card): ResolvedHead {
  const { meant, mistakes } = findMistakes(card);
  const [asWritten, asMeant] = [card, meant].map((each) => unlessRefused(() => resolveHead(facts, each))?.head);
  if (asMeant !== undefined && !isDeepStrictEqual(asWritten, asMeant))
    throw new PqError('MODEL_CARD', mistakes.join(' '), { mistakes });
  const resolved = resolveHead(facts, card);
  return { ...resolved, warnings: [...mistakes, ...resolved.warnings] };
}
