/** Makes an exported CountVectorizer or TfidfVectorizer of scikit-learn read texts as it does in Python. */
import type { NodeProto } from 'onnx-buf';
import { attributeOf, textOf, textsOf, type Wiring } from './wiring.ts';
import { attribute, node, nodeWith } from './write.ts';

/** Every Linux has it; the runtime's default, en_US, is missing on many servers. */
const LOCALE = 'C.UTF-8';
/** skl2onnx writes this in place of scikit-learn's default pattern, which takes two or more letters or digits of any script. */
const EXPORTED_DEFAULT = '[a-zA-Z0-9_]+';
/** Python's `\w`. In the runtime, `\w` knows only ASCII. */
const WORD_CHARACTER = '[\\pL\\pN_]';
/** Patterns for whole words of a least length, such as `(?u)\b\w\w+\b` and `\w{3,}`. */
const WHOLE_WORDS = /^(?:\(\?u\))?(?:\\b)?((?:\\w)+)(?:\+|\{(\d{1,2}),\})(?:\\b)?$/;
/** The patterns for n-grams of characters: as exported, and with line feeds. */
const [EXPORTED_CHARACTER, ANY_CHARACTER] = ['.', '(?s).'];

function withAttribute(old: NodeProto, name: string, value: string): NodeProto {
  return nodeWith(old, {
    attribute: [...old.attribute.filter((other) => other.name !== name), attribute(name, value)],
  });
}

/** The nodes that read a tensor, behind those that only reshape it. */
function readersBehind(wiring: Wiring, tensor: string | undefined): NodeProto[] {
  const reshapes = ({ opType }: NodeProto): boolean => ['Reshape', 'Flatten', 'Identity'].includes(opType);
  return wiring.nodesAfter([tensor], reshapes).filter((reader) => !reshapes(reader));
}

/** The pattern with which the runtime finds the tokens that Python finds. */
function patternAsInPython(tokenizer: NodeProto, wiring: Wiring): string {
  const pattern = textOf(tokenizer, 'tokenexp');
  if (pattern === EXPORTED_CHARACTER) return ANY_CHARACTER;
  if (pattern === EXPORTED_DEFAULT) {
    const words = readersBehind(wiring, tokenizer.output[0]).flatMap((reader) => textsOf(reader, 'pool_strings'));
    // The default pattern finds no word of one letter. So a model that knows one was trained with the pattern as it is written.
    return words.some((word) => /^\w$/.test(word)) ? pattern : `${WORD_CHARACTER}{2,}`;
  }
  const [, characters, least = '1'] = WHOLE_WORDS.exec(pattern) ?? [];
  return characters === undefined ? pattern : `${WORD_CHARACTER}{${characters.length / 2 - 1 + Number(least)},}`;
}

/** `sublinear_tf` is 1 + ln(count), and 0 for a word that does not occur. skl2onnx writes ln(1 + count). */
function sublinearAsInPython(log: NodeProto, wiring: Wiring): NodeProto[] {
  const add = wiring.makerOf(log.input[0]);
  const [counts = '', ones = ''] = add?.input ?? [];
  const isExported = add?.opType === 'Add' && /^plus1logged\d*$/.test(log.output[0] ?? '');
  if (!isExported || wiring.sourceOf(counts)?.opType !== 'TfIdfVectorizer') return [log];
  const [logarithm, sum] = [`${log.output[0]}/log`, `${log.output[0]}/sum`];
  return [node('Log', [counts], [logarithm]), node('Add', [logarithm, ones], [sum]), node('Relu', [sum], log.output)];
}

/** The nodes to run in place of a node of a vectorizer. Any other node stays. */
export function repairVectorizer(old: NodeProto, wiring: Wiring): NodeProto[] {
  if (old.opType === 'StringNormalizer' && process.platform === 'linux') return [withAttribute(old, 'locale', LOCALE)];
  if (old.opType === 'Log') return sublinearAsInPython(old, wiring);
  if (old.opType !== 'Tokenizer') return [old];
  const pattern = patternAsInPython(old, wiring);
  return [pattern === textOf(old, 'tokenexp') ? old : withAttribute(old, 'tokenexp', pattern)];
}

/** Warnings about token patterns that mean something else in the runtime than in Python. */
export function patternWarnings(nodes: readonly NodeProto[]): string[] {
  const patterns = new Set(nodes.map((each) => textOf(each, 'tokenexp')));
  return [...patterns]
    .filter((pattern) => /\\[wWbB]/.test(pattern))
    .map(
      (pattern) =>
        `The token pattern ${JSON.stringify(pattern)} knows only ASCII letters in ONNX Runtime, so other texts get other scores than in Python: export with the option "tokenexp", and write ${WORD_CHARACTER} for \\w.`,
    );
}

/**
 * - `lower`: the runtime's lower case differs from Python's for İ and for Σ at the end of a word.
 * - `spaces`: before it counts n-grams of characters, Python replaces each run of white space with one space.
 */
export type TextStep = 'lower' | 'spaces';

/** The steps that all readers of an input need. */
export function textStepsOf(wiring: Wiring, input: string): TextStep[] {
  const readers = readersBehind(wiring, input);
  const lowers = (reader: NodeProto): boolean =>
    textOf(reader, 'case_change_action') === 'LOWER' && attributeOf(reader, 'is_case_sensitive')?.i !== 1n;
  const tokenizers = readers.flatMap((reader) =>
    reader.opType === 'StringNormalizer' ? readersBehind(wiring, reader.output[0]) : [reader],
  );
  if (tokenizers.length === 0) return [];
  const steps: TextStep[] = readers.every(lowers) ? ['lower'] : [];
  return tokenizers.every((each) => textOf(each, 'tokenexp') === ANY_CHARACTER) ? [...steps, 'spaces'] : steps;
}
