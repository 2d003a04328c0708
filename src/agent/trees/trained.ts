/** The content of a library's file, before a card has named fields and categories. */
import type { Ensemble } from './ensemble.ts';

export type Category = string | number;

export interface TrainedColumn {
  /** Undefined if the model was trained without names. */
  readonly name: string | undefined;
  /** The categories in the order of their codes. Undefined for a number, and for a category that is its own code. */
  readonly categories?: readonly Category[] | undefined;
  /** Why the file does not tell the categories reliably. A card must then list them. */
  readonly doubt?: string | undefined;
}

export interface TrainedTrees {
  readonly library: 'LightGBM' | 'XGBoost' | 'forest';
  /** Only a forest names the kind of its records. */
  readonly kind?: string;
  readonly ensemble: Ensemble;
  readonly columns: readonly TrainedColumn[];
  /** Facts for people, such as the number of trees that count. */
  readonly notes: readonly string[];
}

/** A list of categories from a file or a card; undefined if it is none. Booleans become 0 and 1, as in a record. */
export function categoriesIn(value: unknown): Category[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const list: unknown[] = value.map((each) => (typeof each === 'boolean' ? Number(each) : each));
  const isCategory = (each: unknown): each is Category => typeof each === 'string' || Number.isFinite(each);
  return list.every(isCategory) ? list : undefined;
}
