import type { BrokenFrame } from '../../store/log-reader.ts';
import type { ArchiveCounts } from './archive.ts';
import type { BlockCounts } from './blocks.ts';
import type { CertificateCounts } from './certificates.ts';
import type { Damage } from './damages.ts';
import type { LastSigned } from './record.ts';

/** The content of a store and its damages, as `--json` prints them. Hashes are hex. */
export interface StoreReport {
  readonly ok: boolean;
  readonly home: string;
  readonly chainId: string;
  readonly chainName: string;
  readonly epoch: number;
  readonly commits: {
    /** Index of the first commit; 0 without commits. */
    readonly first: number;
    readonly last: number;
    readonly lastDigest: string | null;
  };
  readonly decisions: number;
  readonly blocks: BlockCounts;
  readonly certificates: CertificateCounts;
  /** Acknowledged proposals without a decision. */
  readonly pendingProposals: number;
  /** Null for a home that only older releases have used. */
  readonly archive: ArchiveCounts | null;
  readonly log: {
    readonly segments: number;
    readonly frames: number;
    readonly lastFrame: number;
    /** The index contains the log up to this frame. */
    readonly indexedFrame: number;
    /** Frames that a crash may have cut off. */
    readonly torn: readonly BrokenFrame[];
  };
  readonly snapshots: readonly { readonly index: number; readonly bytes: number }[];
  readonly lastSigned: LastSigned | null;
  /** Commits from which history was executed again; 0: from the first. Empty if that was not tried, or failed. */
  readonly replayedFrom: readonly number[];
  /** Sizes on disk. */
  readonly bytes: Readonly<Record<'log' | 'index' | 'snapshots' | 'archive', number>>;
  /** The first damages. */
  readonly findings: readonly Damage[];
  /** The number of all damages. */
  readonly findingCount: number;
}
