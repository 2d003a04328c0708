/** The parts of a node that its features use. */

import type { CoreHost } from '../node/core.ts';
import type { CoreParts } from '../node/node-parts.ts';
import type { Problem } from '../node/problem.ts';
import type { WindowSet } from '../records/windows/window-set.ts';
import type { ArchiveDisk } from '../store/archive-disk.ts';
import type { ForestHost, Forests } from './forests/forests.ts';
import type { LearningOptions } from './learning/learner.ts';
import type { MaskDoubts } from './masks/feature.ts';
import type { PolicyParts } from './policies/policies.ts';
import type { ReviewOptions } from './review/reviews.ts';
import type { ReviewVoter } from './review/votes.ts';
import type { WindowDatabase } from './windows/window-book.ts';

/** The progress of a home with new keys, which takes over the data of its previous home. */
export interface HandOverState {
  /** True if this home may lack data of a part. */
  lacks(part: string): boolean;
  /** True if a later start may take this part again. */
  isOpen(part: string): boolean;
  readonly isUnfinished: boolean;
  /** True while a previous home may be the only one with the newest history. */
  readonly needsHistory: boolean;
  /** The parts in use of which this home may lack data. */
  readonly missing: readonly string[];
  readonly problems: readonly Problem[];
}

/** The parts of the core, and those that only features need. */
export interface NodeParts extends CoreParts {
  /** The folder of the labels. */
  readonly labels: ArchiveDisk;
  /** `sets` is asked at the start, and whenever the policy changes. Default: no windows. */
  readonly windows?: {
    readonly sets: () => readonly WindowSet[];
    readonly open: () => Promise<WindowDatabase>;
    readonly discard?: () => boolean;
  };
  /** Default: the node neither trains nor fetches forests. */
  readonly forests?: ((host: ForestHost) => Forests) | undefined;
  /** Without it, the node gives no reasons. */
  readonly policies?: Pick<PolicyParts, 'agent' | 'disk' | 'models'>;
  /** Default: no mask is compared with earlier records. */
  readonly maskDoubts?: MaskDoubts;
  readonly learning?: LearningOptions;
  readonly review?: ReviewOptions | undefined;
  /** Default: the home lacks nothing of a previous one. */
  readonly handOver?: HandOverState | undefined;
  /** Replaces this node's votes in reviews. The simulator makes liars with it. */
  readonly reviewVoter?: ((honest: ReviewVoter) => ReviewVoter) | undefined;
}

export type FeatureHost = CoreHost<NodeParts>;
