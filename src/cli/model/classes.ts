/** `--reject` names the classes of text classifiers. In the commands that read a table, its other values name labels. */
import type { Model } from '../../agent/model.ts';
import { classesOfModels, namesIn } from '../../agent/onnx/hub-config.ts';
import type { LoadOptions } from '../../agent/onnx/load.ts';
import { OnnxModel } from '../../agent/onnx-model.ts';
import type { LabelFlags } from '../../tables/labels.ts';
import { collect } from '../options.ts';

export const CLASSES_OPTION = [
  '--reject <classes>',
  'classes of a text classifier that mean "reject", such as toxic,threat',
  collect(String),
] as const;
export const OR_CLASSES = ', or such classes of a text classifier';

const hasClass = (value: string, names: readonly string[]): boolean =>
  namesIn(value, names).some((name) => names.includes(name));

/** The options with which a command that reads a table opens these models. */
export async function loadingFor(
  files: readonly string[],
  flags: LabelFlags & { readonly allowOperator: readonly string[] },
): Promise<LoadOptions> {
  const names = await classesOfModels(files);
  const reject = flags.reject?.filter((value) => hasClass(value, names));
  return { allowOperators: flags.allowOperator, reject, rejectAmong: files };
}

/** The flags without the values that the models have taken. Their classes count as labels, beside the usual words. */
export function withClassLabels<Flags extends LabelFlags>(flags: Flags, models: readonly Model[]): Flags {
  const classes = new Map<string, boolean>();
  for (const model of models) {
    if (!(model instanceof OnnxModel && model.file.hasChosenClasses)) continue;
    for (const [column, name] of model.file.facts.config!.names.entries())
      classes.set(name.toLowerCase(), model.rejected.includes(column));
  }
  return { ...flags, classes, reject: flags.reject?.filter((value) => !hasClass(value, [...classes.keys()])) };
}
