/** The parts of a node that the windows of each kind use. */

import type { KindReaders } from '../../../agent/records/kind-readers.ts';
import type { Kernels } from '../../../kernels/kernels.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import type { Clock } from '../../clock.ts';
import type { WindowBook } from './window-book.ts';

export interface KindParts {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  readonly book: WindowBook;
  readonly readers: () => KindReaders;
  readonly clock: Clock;
  /** This member's name; undefined outside the committee. */
  readonly name: () => string | undefined;
}
