/** The reasons for one agent's verdict on a record. They are computed on request, and nothing certifies them. */

import { PqError } from '../errors.ts';
import { assess } from './assessment.ts';
import { type Budget, type Failure, failureText } from './budget.ts';
import { logit } from './calibration.ts';
import { cannotJudgeText, type Field, WHOLE_RECORD } from './features/fields.ts';
import type { Jury } from './jury.ts';
import { type ModuleSet, type ModuleVerdict, sumOf } from './modules.ts';
import { isRecord } from './onnx/card.ts';
import { VERDICT_NAMES, type Verdict } from './opinion.ts';
import type { ProposalData } from './proposals.ts';
import type { Thresholds } from './thresholds.ts';
import { voteOn } from './vote.ts';

/** Number of approved records whose values stand in for a field. */
export const REFERENCE_RECORDS = 8;
const STRONGEST_FIELDS = 3;
/** Time for one explanation, milliseconds. */
export const EXPLANATION_MS = 20_000;
/** A longer reason of a module is cut. */
const MAX_REASON_LENGTH = 500;
/** Further fields of a record are not tried. */
const MAX_FIELDS = 512;
/** Number of changed records that the models get at once. Votes on other records take turns with these calls. */
const VARIANTS_PER_CALL = 64;

type Data = ProposalData['data'];

/** A field that moves the score of a record. */
export interface FieldEffect {
  /** Such as `applicant.risk`. */
  readonly field: string;
  /** Its value in the record, as JSON. */
  readonly value: string;
  /** The log-odds that this value adds, compared with the values of approved records. Positive speaks for rejection. */
  readonly effect: number;
}

/** The reasons of one agent, from its present models and modules. */
export interface Explanation {
  readonly verdict: 'approve' | 'reject' | 'abstain';
  /** P(should be rejected) of all models together; null if none gave a number. */
  readonly p: number | null;
  readonly thresholds: Thresholds;
  /** The agent's own models for this kind. `p` is null where a model gave no number. */
  readonly models: readonly { readonly name: string; readonly sha256: string; readonly p: number | null }[];
  /** The modules that approved or rejected. */
  readonly modules: readonly (ModuleVerdict & { readonly name: string })[];
  /** Up to three, the strongest first. */
  readonly fields: readonly FieldEffect[];
  /** Limits of this explanation, and problems of the models, for people. */
  readonly notes: readonly string[];
}

/** A record to explain, and the records to compare it with. */
export interface Explained {
  readonly item: ProposalData;
  /** Data of approved records of the same kind. */
  readonly approved: readonly Data[];
  /** The same record with other data. */
  readonly withData: (data: Data) => ProposalData;
}

/** The parts of an agent that judge the record. */
export interface Judges {
  readonly jury: Jury;
  readonly modules: ModuleSet;
  readonly confidenceThreshold: number;
  readonly thresholds: Thresholds | undefined;
  readonly budget: Budget;
}

/** Throws `MODEL_LATE` if the models have no time for the record itself. */
export async function explain(judges: Judges, explained: Explained): Promise<Explanation> {
  const { jury, modules, confidenceThreshold, thresholds } = judges;
  const { item } = explained;
  const notes = new Set<string>();
  const onFailure = (failure: Failure): void =>
    void notes.add(`${failure.source} ${failureText(failure, judges.budget.limitMs)}.`);
  const budget = { ...judges.budget, onFailure };
  const own = jury.ownFor(item.kind);
  const models = jury.models.filter(({ kind }) => kind === own?.kind);
  const [assessment, verdicts, ...scores] = await Promise.all([
    jury.assess([item], budget),
    modules.verdictsOn(item, budget),
    ...models.map((model) => assess(model, [item], budget)),
  ]);
  if (assessment === null) throw new PqError('MODEL_LATE', 'The models are too busy to explain: ask again later.');
  const vote = voteOn({ assessment, sums: [sumOf([...verdicts.values()])] }, confidenceThreshold, () => thresholds);
  for (const { name, reader } of models) {
    const unread = reader?.missing(item) ?? [];
    if (unread.length > 0) notes.add(`The model ${name} ${cannotJudgeText(unread)}.`);
  }
  const p = numberIn(assessment.p);
  const read = models.every(({ reader }) => reader !== undefined) ? own?.reader.fields : undefined;
  const score = async (items: readonly ProposalData[]) => (await jury.assess(items, judges.budget))?.p ?? null;
  const fields = p === null ? [] : await strongestFields(explained, p, read, score);
  if (fields === null) notes.add('The models are too slow to try each field.');
  if (p !== null && explained.approved.length === 0)
    notes.add('There is no approved record to compare the fields with.');
  return {
    verdict: VERDICT_NAMES[vote.verdicts[0] as Verdict],
    p,
    thresholds: thresholds ??
      assessment.thresholds?.[0] ?? {
        approveBelow: Number((1 - confidenceThreshold).toPrecision(12)),
        rejectAbove: confidenceThreshold,
      },
    models: models.map(({ name, sha256 }, i) => ({ name, sha256, p: numberIn(scores[i]?.p) })),
    modules: [...verdicts].flatMap(([name, given]) =>
      given === null || given.verdict === 'abstain' ? [] : [{ name, ...shown(given) }],
    ),
    fields: fields ?? [],
    notes: [...notes],
  };
}

function numberIn(scores: Float64Array | undefined): number | null {
  return scores === undefined || Number.isNaN(scores[0]) ? null : scores[0]!;
}

function shown({ verdict, weight, reason }: ModuleVerdict): ModuleVerdict {
  return { verdict, weight, ...(typeof reason === 'string' && { reason: reason.slice(0, MAX_REASON_LENGTH) }) };
}

/**
 * Replaces each field by its values in the approved records, and scores again. `p`: the record's score. `read`: the fields that the models
 * read; undefined if that is unknown. `score` gives null when time is up, and then the result is null.
 */
async function strongestFields(
  { item, approved, withData }: Explained,
  p: number,
  read: readonly Field[] | undefined,
  score: (items: readonly ProposalData[]) => Promise<Float64Array | null>,
): Promise<FieldEffect[] | null> {
  const isRead = (steps: readonly string[]): boolean => {
    const name = steps.join('.');
    return read?.some(({ path }) => path === WHOLE_RECORD || path === name || path.startsWith(`${name}.`)) ?? true;
  };
  const leaves = leavesOf(item.data);
  // A model without a card knows its fields by other names.
  const paths = (leaves.some(isRead) ? leaves.filter(isRead) : leaves).slice(0, MAX_FIELDS);
  const references = approved.slice(0, REFERENCE_RECORDS);
  const variants = paths.flatMap((steps, place) => {
    const own = JSON.stringify(valueAt(item.data, steps));
    const values = references.map((data) => valueAt(data, steps));
    return values.flatMap((value) => (JSON.stringify(value) === own ? [] : [{ place, steps, value }]));
  });
  const sums = new Float64Array(paths.length);
  for (let from = 0; from < variants.length; from += VARIANTS_PER_CALL) {
    const some = variants.slice(from, from + VARIANTS_PER_CALL);
    const scores = await score(some.map(({ steps, value }) => withData(withValue(item.data, steps, value))));
    if (scores === null) return null;
    for (const [i, { place }] of some.entries())
      if (!Number.isNaN(scores[i])) sums[place]! += logit(p) - logit(scores[i]!);
  }
  const effects = paths.map((steps, place) => ({
    field: steps.join('.'),
    value: JSON.stringify(valueAt(item.data, steps)),
    effect: Number((sums[place]! / references.length).toFixed(3)),
  }));
  const moving = effects.filter(({ effect }) => Math.abs(effect) > 0);
  return moving.sort((a, b) => Math.abs(b.effect) - Math.abs(a.effect)).slice(0, STRONGEST_FIELDS);
}

/** The paths of all values that are no objects. A list counts as one value. */
function leavesOf(data: Data): string[][] {
  const leaves: string[][] = [];
  const open: (readonly [string[], unknown])[] = [[[], data]];
  for (const [steps, value] of open) {
    if (!isRecord(value)) leaves.push(steps);
    else for (const [name, inner] of Object.entries(value)) open.push([[...steps, name], inner]);
  }
  return leaves.filter((steps) => valueAt(data, steps) !== undefined);
}

function valueAt(data: Data, steps: readonly string[]): unknown {
  return steps.reduce<unknown>((at, step) => (isRecord(at) && Object.hasOwn(at, step) ? at[step] : undefined), data);
}

/** A copy in which one value is replaced. `undefined` removes it. */
function withValue(data: Data, steps: readonly string[], value: unknown): Data {
  return steps.reduceRight((inner, step, depth) => {
    const { [step]: _, ...others } = valueAt(data, steps.slice(0, depth)) as Data;
    return inner === undefined ? others : { ...others, [step]: inner };
  }, value) as Data;
}
