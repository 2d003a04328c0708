/** The content of a library's file, before a card has named fields and categories. */
import type { Ensemble } from './ensemble.ts';

export type Category = string | number;

/** The trees of XGBoost that count after early stopping: all, or those up to the best iteration. */
export type UseTrees = 'all' | 'best';

export interface TrainedColumn {
  /** Undefined if the model was trained without names. */
  readonly name: string | undefined;
  /** The categories in the order of their codes. Undefined for a number, and for a category that is its own code. */
  readonly categories?: readonly Category[] | undefined;
  /** Why the file does not tell the categories reliably. A card must then list them. */
  readonly doubt?: string | undefined;
  /** True if it loses its list when a card gives that list to another column. */
  readonly isUncertain?: boolean;
  /** The lists that it might have, each with the number of columns that have such a list. */
  readonly candidates?: readonly { readonly list: readonly Category[]; readonly copies: number }[];
}

export interface TrainedTrees {
  readonly library: 'LightGBM' | 'XGBoost' | 'forest';
  /** Only a forest names the kind of its records. */
  readonly kind?: string;
  readonly ensemble: Ensemble;
  readonly columns: readonly TrainedColumn[];
  /** Facts for people, such as the number of trees that count. */
  readonly notes: readonly string[];
  /** Reasons why Python might give other scores, each with advice. */
  readonly warnings?: readonly string[];
  /** A number that stands for a missing value, as float32. */
  readonly missing?: number | undefined;
}

/** A list of categories from a file or a card; undefined if it is none. Booleans become 0 and 1, as in a record. */
export function categoriesIn(value: unknown): Category[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const list: unknown[] = value.map((each) => (typeof each === 'boolean' ? Number(each) : each));
  const isCategory = (each: unknown): each is Category => typeof each === 'string' || Number.isFinite(each);
  return list.every(isCategory) ? list : undefined;
}
