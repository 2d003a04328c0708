/**
 * A model's sample: rows as clients send them, each with the score that Python gave. No file of a model tells how its columns were
 * prepared, so every load compares these scores. The rows are customers' data, and no message quotes them.
 */
import { existsSync } from 'node:fs';
import { recordText } from '../app/record-format.ts';
import { PqError } from '../common/errors.ts';
import { cannotJudgeText } from '../records/fields.ts';
import { ANY_KIND, LazyData } from '../records/proposals.ts';
import { readingFor } from '../tables/field-reading.ts';
import { type TableRow, valueIn, without } from '../tables/row.ts';
import { type Calibration, calibrate } from './calibration.ts';
import { samplePathOf } from './card-paths.ts';
import type { Model } from './model.ts';
import { readSample, SCORE_COLUMN } from './sample-table.ts';
import { scoresAgree } from './score-agreement.ts';

/** Time for the rows of a sample, milliseconds. A text model can need half a second for one. */
const SAMPLE_MS = 1_000_000;
/** So many rows are scored alone. Real rows can show that a model mixes the rows of a batch, where the probe's small numbers do not. */
const LONE_ROWS = 7;

export interface Sample {
  /** The number of rows that were compared. */
  readonly rows: number;
  /** The fields that the model could do without, but that no row lacks. Python's score without them is not known. */
  readonly required: readonly string[];
  /** True if the scores agree only with the fixed padding of the model's tokenizer. */
  readonly isPadded?: true;
  /** True if they agree only with the `literal` entries of its tokenizer. */
  readonly isLiteral?: true;
}

type Sampled = Required<Pick<Model, 'kind' | 'reader' | 'score'>> & Pick<Model, 'verbatimScore'>;

/** Null if the model has no sample. Its scores may be those before or after the calibration. Throws `MODEL_SAMPLE`. */
export async function checkSample(file: string, model: Sampled, calibration: Calibration): Promise<Sample | null> {
  const path = samplePathOf(file);
  if (!existsSync(path)) return null;
  const { fields } = model.reader;
  const refuse = (problem: string): PqError => refusal(path, problem);
  const { rows, column, required } = await readSample(path, fields, readingFor(fields).expects, refuse);
  const kind = model.kind === ANY_KIND ? 'record' : model.kind;
  const items = rows.map((row) => {
    const data = without(row.data, column);
    return new LazyData(kind, data, () => recordText({ kind, data }));
  });
  const scores = await model.score(items, SAMPLE_MS);
  for (const [i, row] of rows.entries()) {
    const expected = Number(valueIn(row, column));
    const p = (await model.verbatimScore?.(items[i]!, SAMPLE_MS, i < LONE_ROWS)) ?? scores?.[i] ?? Number.NaN;
    if (!(expected >= 0 && expected <= 1))
      throw refusal(path, `has no probability in line ${row.line}: name its column ${SCORE_COLUMN}`, row);
    if (scoresAgree(p, expected) || scoresAgree(p, calibrate(calibration, 'probability', expected))) continue;
    const unread = model.reader.missing(items[i]!);
    const result = unread.length > 0 ? cannotJudgeText(unread) : `gives ${p.toFixed(6)}`;
    throw refusal(path, `has ${column} ${expected.toFixed(6)} in line ${row.line}, but the model ${result}`, row);
  }
  return { rows: rows.length, required };
}

function refusal(path: string, problem: string, row?: TableRow): PqError {
  const message = `The sample ${path} ${problem}. Write the model, its card and its sample together with photon_quasar.save_model, and copy all three.`;
  return new PqError('MODEL_SAMPLE', message, { file: path, line: row?.line });
}
