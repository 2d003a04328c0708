/**
 * Decides which models a graphics provider may run. Such a provider turns NaN into a number and accepts any index, so it would score
 * records on which the processor abstains. A record's numbers can cause both, so models of tables stay on the processor. A text gives
 * the model only token ids and a length, so the processor first tries the largest of both.
 *
 * If the provider is lost after the start, the models are down until a new process starts. With a provider, elapsed time alone makes a run
 * late.
 */
import type { InferenceSession } from 'onnxruntime-web';
import { PqError } from '../../common/errors.ts';
import { allocateRows } from '../features/extractor.ts';
import type { RunBatches, Scorer } from './scorer.ts';

/** Core ML's older format may compute in float16. */
const COREML_PROGRAM_FORMAT = 0x010;

export const providerOptions = (name: string): InferenceSession.ExecutionProviderConfig =>
  name === 'coreml' ? { name, coreMlFlags: COREML_PROGRAM_FORMAT } : name;

/** Throws `MODEL_LOAD` unless the processor scores the largest row that a text can become. */
export async function requireEveryText(scorer: Scorer, onProcessor: RunBatches): Promise<void> {
  const row = allocateRows(scorer.extractor, 1);
  const isBounded = scorer.extractor.extractLargest?.(row);
  const outputs = isBounded ? await scorer.outputs(row, 1, onProcessor).catch(() => null) : null;
  if (Number.isFinite(outputs?.[0])) return;
  throw new PqError(
    'MODEL_LOAD',
    `it cannot score its longest text or its tokenizer's last token, and a graphics card would invent a score there. Set "maxTokens" in the card's "parameters" to a length that the model takes, or unset PQ_ONNX_PROVIDER`,
  );
}
