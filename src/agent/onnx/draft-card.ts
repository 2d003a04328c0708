/** Writes a complete card for a model, which a person then corrects. */
import { ANY_KIND } from '../../records/proposals.ts';
import { findMistakes, unlessRefused } from './card-mistakes.ts';
import type { GraphFacts } from './graph.ts';
import { draftOutput, resolveHead } from './head.ts';
import { hasColumnInputs } from './inputs.ts';
import type { OnnxFile } from './load.ts';
import { widthOf } from './tensor-facts.ts';

/** A card cannot list more features. */
const MAX_PLACEHOLDERS = 4096;

function draftInput({ inputs, unusedInputs }: GraphFacts): Record<string, unknown> {
  if (hasColumnInputs(inputs))
    return { input: inputs.map(({ name }) => name).filter((name) => !unusedInputs.includes(name)) };
  const length = inputs.reduce((sum, input) => sum + (input.dims.length > 2 ? 1 : (widthOf(input) ?? 1)), 0);
  return { input: Array.from({ length: Math.min(length, MAX_PLACEHOLDERS) }, (_, i) => `field_${i + 1}`) };
}

/** Lets a head be checked before its calibration is fitted. */
const ANY_CALIBRATION = { method: 'platt', a: 1, b: 0 } as const;

/**
 * The JSON of the card. It keeps the fields of the present one, unless they do not fit the graph. `scale`: the one that a run
 * has shown, if any. Null if the graph has no output that a card could name.
 */
export function draftCard({ facts, card }: OnnxFile, scale: unknown): Record<string, unknown> | null {
  const { meant } = findMistakes(card ?? { facts: {} });
  const { kind = ANY_KIND, input, parameters, calibration, sha256 } = meant;
  const kept = draftOutput(facts, meant.output ?? {});
  if (kept === null) return null;
  const fits = unlessRefused(() => resolveHead(facts, { facts: {}, output: kept, calibration: ANY_CALIBRATION }));
  const output = { ...(fits ? kept : draftOutput(facts, {})), ...(scale !== undefined && { scale }) };
  const reads = input === undefined ? draftInput(facts) : { input, parameters };
  return { kind, ...reads, output, calibration, sha256, ...meant.facts };
}
