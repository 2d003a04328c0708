/** Writes a complete card for a model, which a person then corrects. */
import { ANY_KIND } from '../proposals.ts';
import { findMistakes } from './card-mistakes.ts';
import { type GraphFacts, widthOf } from './graph.ts';
import { draftOutput } from './head.ts';
import { hasColumnInputs } from './inputs.ts';
import type { OnnxFile } from './load.ts';
import { TOKENS, takesTokens } from './tokens.ts';

/** A card cannot list more features. */
const MAX_PLACEHOLDERS = 4096;

function draftInput({ inputs, unusedInputs }: GraphFacts): Record<string, unknown> {
  if (takesTokens(inputs)) return { input: TOKENS, parameters: { field: 'text', tokenizer: 'tokenizer.json' } };
  if (hasColumnInputs(inputs))
    return { input: inputs.map(({ name }) => name).filter((name) => !unusedInputs.includes(name)) };
  const length = inputs.reduce((sum, input) => sum + (widthOf(input) ?? 1), 0);
  return { input: Array.from({ length: Math.min(length, MAX_PLACEHOLDERS) }, (_, i) => `field_${i + 1}`) };
}

/** The JSON of the card, with the fields of the present one. Null if the graph has no output that a card could name. */
export function draftCard({ facts, card }: OnnxFile): Record<string, unknown> | null {
  const { kind = ANY_KIND, input, parameters, output = {}, calibration } = findMistakes(card ?? { facts: {} }).meant;
  const drafted = draftOutput(facts, output);
  const reads = input === undefined ? draftInput(facts) : { input, parameters };
  return drafted && { kind, ...reads, output: drafted, calibration };
}
