/**
 * Chooses the output of a graph to read, and how to read it. The card decides. Where it says nothing, the choice is inferred if
 * only one makes sense.
 */
import { isDeepStrictEqual } from 'node:util';
import { PqError } from '../../common/errors.ts';
import { rejectColumns } from '../../records/class-names.ts';
import type { Calibration, OutputScale } from '../calibration.ts';
import type { Card, Task } from './card.ts';
import type { GraphFacts } from './graph.ts';
import { type TensorFacts, tensorText } from './tensor-facts.ts';

/** How each row of an output becomes one number. */
export interface Head {
  readonly tensor: string;
  readonly task: Task;
  /** Makes probabilities of the columns, before they are added up. `max` takes the largest column in place of the sum. */
  readonly transform: 'none' | 'softmax' | 'exp' | 'max';
  /** Scale of the sum. */
  readonly scale: OutputScale;
  /** Columns that are added up. If empty, the result is the mean squared error against the input (autoencoder). */
  readonly columns: readonly number[];
  /** True if the sum is about the class that approves. Then a score changes its sign, and a probability p becomes 1 − p. */
  readonly isNegated: boolean;
  readonly calibration: Calibration;
}

/** Statements about a head, as text. */
interface Notes {
  /** Properties that the card does not state and that were inferred. */
  readonly inferred: string[];
  /** Reasons why the scores may differ from those in Python, each with what to do. */
  readonly warnings: string[];
}

export interface ResolvedHead extends Notes {
  readonly head: Head;
  /** The classes that mean "reject", as columns of the classifier. */
  readonly rejected: readonly number[];
}

type Output = NonNullable<Card['output']>;
type StatedScale = NonNullable<Output['scale']>;

function refuse(message: string, { outputs }: GraphFacts): never {
  throw new PqError('MODEL_OUTPUT', `${message} The model's outputs: ${outputs.map(tensorText).join('; ')}.`, {
    outputs,
  });
}

function needCalibration(task: string): never {
  const otherwise =
    task === 'autoencoder' ? ' If the model is a classifier, say "output": {"task": "classifier"}.' : '';
  throw new PqError(
    'MODEL_NEEDS_CALIBRATION',
    `The score of an ${task} is not a probability: fit one with "pq model calibrate FILE labelled.csv" and put it into the card.${otherwise}`,
    { task },
  );
}

const floatOutputs = ({ outputs }: GraphFacts): TensorFacts[] =>
  outputs.filter(({ type }) => type === 'float32' || type === 'float64');
export const columnsOf = ({ dims }: TensorFacts): number | null => (dims.length < 2 ? 1 : (dims.at(-1) ?? null));

function inferTensor(facts: GraphFacts): TensorFacts | undefined {
  const floats = floatOutputs(facts);
  const likely = floats.filter(({ name }) => /prob|score/i.test(name));
  return likely.length === 1 ? likely[0] : floats.length === 1 ? floats[0] : undefined;
}

function pickTensor(facts: GraphFacts, { tensor: wanted }: Output): TensorFacts {
  if (wanted !== undefined) {
    const found = floatOutputs(facts).find(({ name }) => name === wanted);
    return found ?? refuse(`The card's output "${wanted}" is not a float tensor of this model: name one.`, facts);
  }
  if (floatOutputs(facts).length === 0)
    refuse('The model gives no probabilities or scores: export a classifier with its probabilities.', facts);
  return (
    inferTensor(facts) ??
    refuse('It is not clear which output to read: name a float tensor as "output": {"tensor": …} in the card.', facts)
  );
}

const sameShape = (a: TensorFacts, b: TensorFacts): boolean =>
  a.dims.length === b.dims.length &&
  a.dims.length > 1 &&
  a.dims.slice(1).every((size, i) => size !== null && size === b.dims[i + 1]);

function inferTask(tensor: TensorFacts, facts: GraphFacts, { scale, rejectClasses }: Output): Task {
  const [input, other] = facts.inputs;
  const width = tensor.dims.at(-1) ?? 0;
  const mirrorsInput = input !== undefined && other === undefined && width > 2 && sameShape(input, tensor);
  const maker = facts.madeBy[tensor.name];
  // An autoencoder may end in a Sigmoid too, and a quantised one in a DequantizeLinear behind it.
  const isSquashed = maker === 'Sigmoid' && mirrorsInput && !rejectClasses && facts.classLabels.length === 0;
  const isScore = facts.scores[tensor.name] !== 'unknown' && maker !== 'DequantizeLinear' && !isSquashed;
  if (scale === 'logits' || isScore || /prob/i.test(tensor.name)) return 'classifier';
  const hasLabel = facts.outputs.some(({ type, name }) => type === 'int64' && /label/i.test(name));
  if (hasLabel && width === 1 && /score/i.test(tensor.name)) return 'anomaly';
  return mirrorsInput ? 'autoencoder' : 'classifier';
}

function statedColumns(
  wanted: readonly (number | string)[],
  width: number | null,
  facts: GraphFacts,
  notes: Notes,
): number[] {
  const labels = facts.classLabels;
  const columnOf = (entry: number | string): number => {
    if (typeof entry === 'string' && labels.includes(entry)) return labels.indexOf(entry);
    const column = typeof entry === 'number' ? entry : facts.classes.inner.indexOf(entry);
    if (column in labels && (typeof entry === 'string' || ![-1, column].includes(labels.indexOf(String(entry))))) {
      notes.warnings.push(
        `${JSON.stringify(entry)} in "rejectClasses" is read as column ${column}, which has the class "${labels[column]}": write the name of the class that rejects, in quotes.`,
      );
    }
    return column;
  };
  const columns = [...new Set(wanted.map(columnOf))];
  if (!columns.every((column) => column >= 0 && (width === null || column < width))) {
    const names = labels.length > 0 ? `the names "${labels.join('", "')}", or ` : '';
    refuse(
      `"rejectClasses" names a class that the output does not have: use ${names}column numbers from 0${width === null ? '' : ` to ${width - 1}`}.`,
      facts,
    );
  }
  return columns;
}

/** The class that a card names for a classifier whose only column is about class 1. */
function statedClassOfOneColumn(wanted: readonly (number | string)[], facts: GraphFacts, { warnings }: Notes): number {
  const [entry, other] = new Set(wanted);
  const advice = 'write "rejectClasses": ["0"] if class 0 rejects, or else remove this field';
  if (other !== undefined || (entry !== 0 && entry !== '0' && entry !== '1'))
    refuse(`The output has one column, which is about class 1: ${advice}.`, facts);
  if (entry === 0) warnings.push(`0 in "rejectClasses" is read as the only column, which is about class 1: ${advice}.`);
  return entry === '0' ? 0 : 1;
}

/** Null if the names of the classes do not show which ones mean "reject". */
function inferColumns(width: number | null, { classLabels }: GraphFacts): number[] | null {
  if (width === 1) return [0];
  return width === null || width === classLabels.length ? rejectColumns(classLabels) : null;
}

function pickColumns(tensor: TensorFacts, facts: GraphFacts, { rejectClasses }: Output, notes: Notes): number[] {
  const width = columnsOf(tensor);
  if (rejectClasses !== undefined) return statedColumns(rejectClasses, width, facts, notes);
  const labels = facts.classLabels;
  const columns = inferColumns(width, facts);
  if (columns === null) {
    const classes = labels.length > 0 ? `"${labels.join('", "')}"` : `${width ?? 'several'} without names`;
    const otherwise = labels.length > 0 ? '' : ' An autoencoder needs "output": {"task": "autoencoder"}.';
    refuse(
      `It is not clear which class means "reject" (classes: ${classes}): name it in the card, as "output": {"rejectClasses": […]}.${otherwise}`,
      facts,
    );
  }
  if (width === 1) return columns;
  notes.inferred.push(`class ${columns.map((column) => labels[column]).join(', ')} means reject`);
  if (facts.classes.own.length === 0) {
    notes.warnings.push(
      'The outputs name no classes, so those of a model inside of the graph are used: state the column that rejects in the card, as "output": {"rejectClasses": […]}.',
    );
  }
  return columns;
}

/** Scale of a classifier's output, from the operator that makes it, its name or `config.json`. Null if none shows it. */
function inferScale({ name }: TensorFacts, facts: GraphFacts): StatedScale | null {
  const kind = facts.scores[name] ?? 'unknown';
  if (kind === 'margins' || kind === 'second-margin') return null;
  if (kind === 'unknown') return /prob/i.test(name) ? 'probability' : (facts.config?.scale ?? null);
  return kind === 'margin' ? 'score' : kind === 'log-probability' ? 'logits' : 'probability';
}

/** Refuses raw margins that are not a log-odds. */
function pickScale(tensor: TensorFacts, facts: GraphFacts, { inferred }: Notes): StatedScale {
  const scale = inferScale(tensor, facts);
  if (scale !== null && facts.scores[tensor.name] === 'unknown') return scale;
  const maker = facts.madeBy[tensor.name] || 'the input';
  if (scale === 'score')
    inferred.push(`${tensor.name} holds raw margins of ${maker}: the sigmoid makes probabilities of them`);
  if (scale === 'logits') inferred.push(`${tensor.name} holds logarithms of probabilities`);
  if (scale !== null) return scale;
  if (facts.scores[tensor.name] !== 'unknown') {
    refuse(
      `"${tensor.name}" holds raw margins, not probabilities: export the model with probabilities, or say "output": {"scale": "score"} and fit a "calibration" with pq model calibrate.`,
      facts,
    );
  }
  return refuse(
    `It is not clear whether "${tensor.name}" (made by ${maker}) is a probability: say "output": {"scale": "logits"} if Python applies a softmax to it, "score" if it applies a sigmoid, or else "probability".`,
    facts,
  );
}

/** True for a calibration that was fitted on the numbers as they are read without a transform, whatever they mean. */
export const wasFitted = ({ method }: Calibration): boolean => method === 'platt' || method === 'isotonic';

/** In a `second-margin`, column 0 is about the second class. So the number 0 in a card may mean either class, unless the names show it. */
function checkFirstColumn({ name }: TensorFacts, facts: GraphFacts, { rejectClasses }: Output): void {
  if (facts.scores[name] !== 'second-margin' || rejectClasses?.[0] !== 0 || rejectColumns(facts.classLabels)?.[0] === 0)
    return;
  const [first, second] = facts.classLabels;
  refuse(
    `Column 0 of "${name}" is about the class "${second}", not "${first}": write the name of the class that rejects into "rejectClasses", in quotes.`,
    facts,
  );
}

/** Reads the columns of a classifier's output on the scale that its card states. */
function readingOf(
  tensor: TensorFacts,
  facts: GraphFacts,
  { scale, columns, calibration }: { scale: StatedScale; columns: number[]; calibration: Calibration },
  { warnings }: Notes,
): Pick<Head, 'transform' | 'scale' | 'columns' | 'isNegated'> {
  const [kind, maker = '', width] = [facts.scores[tensor.name], facts.madeBy[tensor.name], columnsOf(tensor)];
  const isFitted = wasFitted(calibration);
  const isMultiLabel = facts.config?.scale === 'score';
  const plain = { transform: 'none', scale: 'probability', columns, isNegated: false } as const;
  if (scale === 'probability') {
    if (kind === 'mirrored-softmax' && calibration.method === 'none') {
      warnings.push(
        'If this is a LinearDiscriminantAnalysis, its export doubles the log-odds: write "calibration": {"method": "temperature", "t": 2} into the card. For any other model, write "t": 1.',
      );
    }
    return isMultiLabel ? { ...plain, transform: 'max' } : plain;
  }
  if ((kind === 'probability' || kind === 'mirrored-softmax') && (scale === 'logits' || !isFitted)) {
    const message = `"${tensor.name}" comes from ${maker} and holds probabilities already: remove "scale" from the card.`;
    // The margins of a few boosted trees can look like probabilities.
    if (scale === 'score' && maker === 'ai.onnx.ml.TreeEnsembleClassifier') warnings.push(message);
    else refuse(message, facts);
  }
  if (kind === 'log-probability' && (scale === 'logits' || !isFitted)) return { ...plain, transform: 'exp' };
  const score = { ...plain, scale: 'score' } as const;
  // Reads the margin of the second class. ONNX Runtime's value for the first class depends on the signs of the leaves.
  if (kind === 'margin' && width !== 1) return { ...score, columns: [1], isNegated: columns[0] === 0 };
  if (kind === 'second-margin' && !isFitted) return { ...score, columns: [0], isNegated: columns[0] === 0 };
  if (maker === 'ai.onnx.ml.SVMClassifier') return isFitted ? score : needCalibration('SVM');
  if (kind === 'second-margin') return { ...score, columns: [0] };
  if (width === 1) return score;
  // A classifier with two classes has one margin. Exporters put it into the second column, and differ in the first.
  if (width === 2 && facts.classLabels.length === 2)
    return isFitted ? score : { ...score, columns: [1], isNegated: columns[0] === 0 };
  if (scale === 'logits') return { ...plain, transform: 'softmax' };
  if (!isFitted && !isMultiLabel) {
    warnings.push(
      `"scale": "score" applies a sigmoid to some columns of "${tensor.name}", and ignores the others. If Python applies a softmax, write "scale": "logits". If it applies a sigmoid, add "calibration": {"method": "platt", "a": 1, "b": 0}.`,
    );
  }
  // In a sum, the absent labels would outvote the present one. Only a calibration that was fitted on the sum keeps it.
  const isSigmoid = !isFitted || isDeepStrictEqual(calibration, { method: 'platt', a: 1, b: 0 });
  return columns.length > 1 && (isMultiLabel || isSigmoid) ? { ...score, transform: 'max' } : score;
}

/** Reads or infers the head. Throws `MODEL_OUTPUT`, `MODEL_NEEDS_CALIBRATION`. */
export function resolveHead(facts: GraphFacts, card: Card): ResolvedHead {
  const { output = {}, calibration = { method: 'none' } } = card;
  const notes: Notes = { inferred: [], warnings: [] };
  const tensor = pickTensor(facts, output);
  const task = output.task ?? inferTask(tensor, facts, output);
  if (task !== 'classifier' && output.task === undefined) notes.inferred.push(`the model is an ${task}`);
  const { rejectClasses } = output;
  const isOneColumn = task === 'classifier' && columnsOf(tensor) === 1 && facts.classLabels.length === 0;
  const statedClass = isOneColumn && rejectClasses ? statedClassOfOneColumn(rejectClasses, facts, notes) : null;
  const columns = task === 'autoencoder' ? [] : isOneColumn ? [0] : pickColumns(tensor, facts, output, notes);
  const resolved = (reading: ReturnType<typeof readingOf>): ResolvedHead => ({
    head: { tensor: tensor.name, task, ...reading, calibration },
    rejected: columns,
    ...notes,
  });
  if (task === 'classifier') {
    const scale = output.scale ?? pickScale(tensor, facts, notes);
    if (!wasFitted(calibration)) checkFirstColumn(tensor, facts, output);
    const reading = readingOf(tensor, facts, { scale, columns, calibration }, notes);
    return resolved(statedClass === 0 ? { ...reading, isNegated: true } : reading);
  }
  if (calibration.method === 'none') needCalibration(task);
  const scale = output.scale === 'probability' ? 'probability' : 'score';
  return resolved({ transform: 'none', scale, columns, isNegated: false });
}

/** An `output` with every field, for a card to start from. Fields that neither `stated` nor the graph shows get a likely value, except for the classes. */
export function draftOutput(facts: GraphFacts, stated: Output): Output | null {
  const floats = floatOutputs(facts);
  const tensor = floats.find(({ name }) => name === stated.tensor) ?? inferTensor(facts) ?? floats[0];
  if (tensor === undefined) return null;
  const task = stated.task ?? inferTask(tensor, facts, stated);
  if (task !== 'classifier') return { tensor: tensor.name, task };
  const width = columnsOf(tensor);
  const named = inferColumns(width, facts)?.map((column) => facts.classLabels[column] ?? column);
  const rejectClasses = stated.rejectClasses ?? (width === 1 ? undefined : (named ?? []));
  const likelyScale = facts.scores[tensor.name] === 'unknown' ? 'logits' : 'score';
  return {
    tensor: tensor.name,
    ...(rejectClasses && { rejectClasses }),
    scale: stated.scale ?? inferScale(tensor, facts) ?? likelyScale,
  };
}
