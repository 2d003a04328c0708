/** The columns of `pq model score --contributions`. */
import type { Model } from '../../agent/model.ts';
import { TreeModel } from '../../agent/tree-model.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { csvText } from '../../tables/csv-text.ts';

export interface ContributionColumns {
  readonly header: readonly string[];
  /** The cells are empty for null, which stands for a record without a score. */
  readonly cellsOf: (item: ProposalData | null) => readonly string[];
}

/** Throws `USAGE_CONTRIBUTIONS` for a model without exact contributions. */
export function contributionColumns(model: Model): ContributionColumns {
  if (!(model instanceof TreeModel)) {
    const message = `--contributions works only with a file that LightGBM or XGBoost has written with save_model, and not with ${model.name}.`;
    throw new UsageError('USAGE_CONTRIBUTIONS', message, { file: model.name });
  }
  return {
    header: model.input.map((name) => csvText([{ name: harmless(`contribution:${name}`) }], ['name']).trimEnd()),
    cellsOf: (item) => {
      const values = item && model.contributions(item);
      return values === null ? model.input.map(() => '') : Array.from(values, (value) => value.toFixed(6));
    },
  };
}
