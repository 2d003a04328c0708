/** The state that the conditions of one kind share with their functions. One condition runs at a time. */
import type { RE2JS } from '@bufbuild/re2';
import type { Column } from '../records/column.ts';
import type { EntryList } from './entry-list.ts';
import type { Inputs } from './inputs.ts';
import { Meter } from './meter.ts';

/** A rewritten condition names its lists, patterns and inner columns by their places here. */
export class Evaluation {
  readonly meter = new Meter();
  /** `subject` names the value in an error. */
  readonly lookups: { readonly list: EntryList; readonly subject: string }[] = [];
  readonly patterns: RE2JS[] = [];
  /** Fields of objects that have no fixed path, such as `price` in `items.exists(x, x.price > 1)`. */
  readonly innerColumns: Column<'value'>[] = [];
  /** The record of the running condition. Undefined while conditions are compiled. */
  inputs: Inputs | undefined;
}
