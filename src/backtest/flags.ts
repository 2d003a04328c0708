/**
 * This folder judges past tables as a network would: with windows, rehearsals, diffs and offline learning. It may import all that
 * `validator` may, but no command line, and it prints nothing. This file has what a command gives it.
 */

import type { Model } from '../agent/model.ts';
import type { LabelFlags } from '../tables/labels.ts';
import type { DecimalMark } from '../tables/numbers.ts';
import type { TableOptions } from '../tables/row.ts';

export interface TableFlags {
  readonly text?: readonly string[];
  readonly number?: readonly string[];
  readonly decimal?: DecimalMark;
  readonly sheet?: string;
  readonly encoding?: string;
  /** The path of a JSON Schema. */
  readonly schema?: string;
  readonly zone?: string;
}

export interface WindowFlags extends LabelFlags {
  /** The path of the file. */
  readonly windows?: string;
  /** The settings with the lists that the file names. */
  readonly rules?: string;
  /** The time for which the network keeps records, in milliseconds, if a command knows it. */
  readonly keepMs?: number;
  /** The paths of tables with earlier rows. */
  readonly history?: readonly string[];
  readonly label?: string;
  /** Milliseconds. */
  readonly labelDelay?: number;
  /** The column with the times, if the file names none. */
  readonly time?: string;
  readonly listener?: Listener;
}

/** Hears how a long job goes on. */
export interface Listener {
  /** Gets lines for people that are no part of the result. */
  readonly remark?: (lines: readonly string[]) => void;
  /** Gets the progress of a large table. */
  readonly onRead?: TableOptions['onRead'];
  /** Called before these language models each get so many records. */
  readonly onCalls?: (models: readonly Model[], asked: number) => void;
}
