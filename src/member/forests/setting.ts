/** The setting `forests`. */
import { type AlarmBudget, DEFAULT_ALARM_BUDGET } from '../../agent/training/alarm-budget.ts';

export interface ForestSetting extends AlarmBudget {
  readonly alone: 'review' | 'reject';
  /** Fields that no forest may read. */
  readonly ignore: readonly string[];
  /** Members whose forests are not used. */
  readonly without: readonly string[];
  /** The least time between two trainings, and between two forests of one peer. Milliseconds. */
  readonly every: number;
}

/** By the kind of the records. */
export type ForestSettings = Readonly<Record<string, Partial<ForestSetting>>>;

export const DEFAULT_FOREST_SETTING: ForestSetting = {
  ...DEFAULT_ALARM_BUDGET,
  alone: 'review',
  ignore: [],
  without: [],
  every: 3_600_000,
};
