/** What the nodes have told about one kind of record. */

import type { Column } from '../../records/column.ts';
import type { Field } from '../../records/fields.ts';
import type { RecordReader } from '../../records/reader.ts';
import type { RecordSchema } from '../../records/schema.ts';
import type { Window } from '../../records/windows/window-set.ts';

/** The things that a node says about a kind, apart from its models. */
export interface KindTerms {
  readonly schema?: RecordSchema | undefined;
  readonly isMasked?: boolean;
  /** The field with a record's time, and how far that may lie behind the clock. */
  readonly time?: string | undefined;
  readonly lateMs?: number | undefined;
  /** The groups of the windows with `only`, at any node. */
  readonly only: readonly Pick<Window, 'by' | 'for'>[];
  /** The fields by which any window groups records. */
  readonly ids?: readonly string[];
  /** It reads records as the node does, but checks no schema. */
  readonly reader: RecordReader;
  /** The columns that windows count. */
  readonly counted: readonly Column[];
  /** The fields that windows and rules read. */
  readonly fields: readonly Field[];
  /** The fields that a veto of any node reads. */
  readonly vetoed: readonly Field[];
}
