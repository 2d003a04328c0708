/**
 * Decides by which thresholds the members of a rehearsal vote.
 *
 * Without labels, the members vote by the thresholds in the file of `--rules`, or else by those in their models' files. If all models come
 * from plugins, a rehearsal chooses thresholds only with `--false-alarms` or `--reviews`.
 *
 * A window with `only` counts each row by its own decision, under the given thresholds. If the rehearsal chooses new ones, it counts by
 * those in the models' files.
 */

export interface ThresholdFacts {
  readonly hasLabels: boolean;
  /** True with `--member`, and for a plugin's models if the user gives a budget. */
  readonly hasModels: boolean;
  readonly isWorst: boolean;
  readonly keepThresholds: boolean;
  /** True if the file of `--rules` has thresholds. */
  readonly hasSettings: boolean;
}

export interface ThresholdSource {
  /** With `settings`, the members vote as a validator with the same files does. */
  readonly from: 'settings' | 'files' | 'budget';
  readonly notes: readonly string[];
}

const NONE_CHOSEN =
  'With combine: worst, no thresholds are chosen. Rehearse each model alone on its own labels, and put the result into its card.';
const SETTINGS_UNUSED =
  "With --keep-thresholds, the members vote as their models' files say. The thresholds of --rules are not used.";

export function thresholdSourceOf({
  hasLabels,
  hasModels,
  isWorst,
  keepThresholds,
  hasSettings,
}: ThresholdFacts): ThresholdSource {
  if (!hasLabels || !hasModels) return { from: 'settings', notes: [] };
  if (isWorst) return { from: 'settings', notes: keepThresholds ? [] : [NONE_CHOSEN] };
  if (keepThresholds) return { from: 'files', notes: hasSettings ? [SETTINGS_UNUSED] : [] };
  return { from: 'budget', notes: [] };
}
