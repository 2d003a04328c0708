/** Finds out whether an ONNX model is too slow for the default time limit of a vote. */
import { DEFAULT_AGENT_CONFIG } from '../../agent/config.ts';
import type { OnnxModel } from '../../agent/onnx-model.ts';
import { hardwareInUse, ownTimeMs } from '../../agent/runtime.ts';
import { recordData } from '../../node/drive/described.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import { exampleData } from './example-data.ts';
import { BATCH_MS } from './file.ts';

/** Usual text classifiers read at most 512 tokens. */
const LONG_TEXT = 'the '.repeat(512);

/** One warning, or none. A text model gets a long text, because its time grows with the text. */
export async function slownessLines(model: OnnxModel): Promise<string[]> {
  const { fields } = model.reader;
  const isText = model.file.tokenizer !== null;
  const values = isText ? new Map(fields.map(({ path }) => [path, LONG_TEXT])) : model.exampleCategories;
  const record = recordData({
    kind: model.kind === ANY_KIND ? 'example' : model.kind,
    data: { ...(isText && { text: LONG_TEXT }), ...exampleData(fields, values) },
  });
  const before = { wallMs: performance.now(), cpuMs: model.pool.stats().cpuMs };
  // A model may refuse invented data. The report's example shows its errors.
  await model.score([record], BATCH_MS).catch(() => null);
  const run = { wallMs: performance.now() - before.wallMs, cpuMs: model.pool.stats().cpuMs - before.cpuMs };
  const tookMs = Math.round(ownTimeMs(hardwareInUse(), run));
  const limitMs = DEFAULT_AGENT_CONFIG.timeoutPhase;
  if (tookMs <= limitMs) return [];
  const took = `${isText ? 'A long text' : 'A record'} took ${tookMs} ms, and the default timeoutPhase is ${limitMs} ms`;
  return [`${took}: raise it, or make the model faster. ${model.speedAdvice}`];
}
