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
  /** Why `categories` is only the most likely reading. The operator is warned until a card lists them. */
  readonly warning?: string | undefined;
  /** The lists that it might have, each with the number of columns that have such a list. */
  readonly candidates?: readonly { readonly list: readonly Category[]; readonly copies: number }[];
  /** True if the list might belong to another column. Records would then have plain codes in this one. */
  readonly mayBeCodes?: boolean;
  /** True if a value might stand for any code. The model abstains on it until a card lists the categories. */
  readonly lacksCodes?: boolean;
}

/** The lists of pandas, and for each column its usual list and all that it may have. −1 stands for none. */
export interface ListOwners {
  readonly lists: readonly (readonly Category[])[];
  readonly columns: readonly { readonly own: number; readonly possible: readonly number[] }[];
}

/** A number that may stand for a missing value in all columns. */
export interface Marker {
  readonly value: number;
  /** The question is open for a record that has the number in one of these columns. */
  readonly columns: readonly number[];
}

/** Readings that the file allows beside the usual one. Each is named by the entry of a card that settles it. */
export interface Rivals {
  readonly categories?: ListOwners | undefined;
  /** The roots of all trees, also of those after the best iteration. */
  readonly useTrees?: Int32Array | undefined;
  readonly missingValue?: readonly Marker[] | undefined;
  /** The columns that Python may round to float32. */
  readonly singlePrecision?: readonly number[] | undefined;
}

export interface TrainedTrees {
  readonly library: 'LightGBM' | 'XGBoost' | 'forest';
  /** Only a forest names the kind of its records. */
  readonly kind?: string;
  readonly ensemble: Ensemble;
  readonly columns: readonly TrainedColumn[];
  readonly rivals?: Rivals;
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

/** True if the value spells a place in the list. */
export function looksLikeCode(value: unknown, list: readonly Category[]): boolean {
  return /^\d+$/.test(String(value)) && Number(value) < list.length;
}
