import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import {
  CHECKPOINT_PAGE_SEGMENTS,
  CHECKPOINT_VERSION,
  type Checkpoint,
  hasCommit,
  MAX_RANGE_SPANS,
  rangeOf,
  spansOf,
} from '../../protocol/proofs/checkpoint.ts';
import { merklePath } from '../../protocol/proofs/merkle-path.ts';
import { decodeArchiveProof, encodeArchiveProof, isArchiveProof, type PagedPaths } from '../../protocol/proofs/seal.ts';
import type { ArchiveContext } from './context.ts';
import { AT, sealedSegments } from './leaves.ts';
import { joined, type Range } from './ranges.ts';
import type { Seals } from './seals.ts';

/** Leaves that are hashed between two pauses. */
const STEP_RECORDS = 4096;
const CACHED_TREES = 4;

interface Tree {
  readonly checkpoint: Checkpoint;
  /** The first commit of each segment, and the leaves one after the other. */
  readonly firsts: Float64Array;
  readonly leaves: Uint8Array;
  readonly pageRoots: readonly Uint8Array[];
}

/** Makes checkpoints of the sealed segments, and the proofs that lead to them. The same range gives the same checkpoint at every node. */
export class Checkpoints {
  readonly #context: ArchiveContext;
  readonly #seals: Pick<Seals, 'of'>;
  readonly #trees = new BoundedMap<string, Tree>(CACHED_TREES);
  /** One tree is built at a time. */
  #building: { readonly range: string; readonly tree: Promise<Tree> } | undefined;

  constructor(context: ArchiveContext, seals: Pick<Seals, 'of'>) {
    this.#context = context;
    this.#seals = seals;
  }

  /** The checkpoint of a range; if it is empty, of all sealed segments. Throws `CHECKPOINT_INVALID`, `…_NONE`, `…_RANGE`, `NODE_STARTING`, `NODE_BUSY`. */
  async of(range = ''): Promise<Checkpoint> {
    if (range === '') this.#context.reader.requireSettled();
    else spansOf(range);
    return (await this.#tree(range)).checkpoint;
  }

  /**
   * Adds the paths to the checkpoint of a range to the archive proof of a decision in `commit`. A proof of a later commit needs none. Throws
   * `PROOF_UNCOVERED`, and as {@link of}.
   */
  async cover(proof: Uint8Array, commit: number, range: string): Promise<Uint8Array> {
    const inCheckpoint = await this.pathsOf(commit, range);
    if (inCheckpoint === undefined) return proof;
    if (!isArchiveProof(proof)) throw stillToCome(range);
    return encodeArchiveProof({ ...decodeArchiveProof(proof), inCheckpoint });
  }

  /** The paths from the segment of a commit to the checkpoint of a range. Undefined for a later commit. Throws as {@link cover}. */
  async pathsOf(commit: number, range: string): Promise<PagedPaths | undefined> {
    const { kernels } = this.#context;
    const spans = spansOf(range);
    if (commit > spans.at(-1)!.last) return undefined;
    if (!hasCommit(spans, commit)) {
      const message = `The decision is in commit ${commit}, which the range ${range} leaves out. No proof of it passes this checkpoint.`;
      throw new PqError('PROOF_UNCOVERED', message, { commit, range });
    }
    const { firsts, leaves, pageRoots } = await this.#tree(range).catch((error: unknown) => {
      throw isPqError(error, 'CHECKPOINT_RANGE') && this.#isToCome(spans) ? stillToCome(range) : error;
    });
    const position = firsts.findLastIndex((first) => first <= commit);
    const page = Math.floor(position / CHECKPOINT_PAGE_SEGMENTS);
    const inPage = merklePath(kernels, pageOf(leaves, page), position % CHECKPOINT_PAGE_SEGMENTS);
    return { inPage, ofPage: merklePath(kernels, pageRoots, page) };
  }

  async #tree(range: string): Promise<Tree> {
    const cached = this.#trees.get(range);
    if (cached !== undefined) return cached;
    this.#building ??= {
      range,
      tree: this.#context.jobs
        .track(() => this.#build(range))
        .finally(() => {
          this.#building = undefined;
        }),
    };
    if (this.#building.range === range) return this.#building.tree;
    throw new PqError('NODE_BUSY', 'This node is computing another checkpoint: ask again in some seconds.');
  }

  async #build(asked: string): Promise<Tree> {
    const { kernels, jobs } = this.#context;
    const { records, segments: all } = await sealedSegments(this.#context, this.#seals);
    if (asked === '' && all.length === 0) {
      const message =
        'This node has no sealed segment yet. One is sealed every 5 000 commits, and at the end of an epoch: try again then.';
      throw new PqError('CHECKPOINT_NONE', message);
    }
    const spans = asked === '' ? joined(all).slice(-MAX_RANGE_SPANS) : spansOf(asked);
    const range = rangeOf(spans);
    const segments = all.filter(({ first }) => hasCommit(spans, first));
    if (rangeOf(joined(segments)) !== range) throw lacking(range);
    const leaves = new Uint8Array(segments.length * DIGEST_BYTES);
    for (const [i, { record }] of segments.entries()) {
      records.copy(leaves, i * DIGEST_BYTES, record + AT.leaf, record + AT.crc);
    }
    const pageRoots: Uint8Array[] = [];
    for (let done = 0; done < segments.length; done += CHECKPOINT_PAGE_SEGMENTS) {
      if (done % STEP_RECORDS === 0) await jobs.pause();
      pageRoots.push(kernels.merkleRoot(pageOf(leaves, pageRoots.length)));
    }
    const { last, record } = segments.at(-1)!;
    const lastDigest = records.toString('hex', record + AT.lastDigest, record + AT.leaf);
    const root = toHex(kernels.merkleRoot(pageRoots));
    const { chainId, epochs, committee } = this.#epochsUpTo(last);
    const checkpoint = { checkpoint: CHECKPOINT_VERSION, chainId, range, lastDigest, root, epochs, committee };
    const tree = { checkpoint, firsts: Float64Array.from(segments, ({ first }) => first), leaves, pageRoots };
    this.#trees.set(range, tree);
    return tree;
  }

  /** True if the range may be right, because this node has yet to get some of its commits or seals. */
  #isToCome(spans: readonly Range[]): boolean {
    const { archive, reader } = this.#context;
    const isOpen = (span: Range): boolean =>
      archive.wanted.decisions.overlaps(span) || archive.catalog.within(span).some(({ isSealed }) => !isSealed);
    return spans.at(-1)!.last > reader.finalCommit || spans.some(isOpen);
  }

  #epochsUpTo(commit: number): Pick<Checkpoint, 'chainId' | 'epochs' | 'committee'> {
    const { committeeOf } = this.#context;
    const epochs: Checkpoint['epochs'][number][] = [];
    let committee = committeeOf(0)!;
    for (let next = committeeOf(1); next && next.origin.index <= commit; next = committeeOf(next.epoch + 1)) {
      epochs.push({ lastCommit: next.origin.index, lastDigest: toHex(next.origin.digest) });
      committee = next;
    }
    return { chainId: toHex(committee.chainId), epochs, committee: toHex(committee.hash) };
  }
}

function pageOf(leaves: Uint8Array, page: number): Uint8Array[] {
  const first = page * CHECKPOINT_PAGE_SEGMENTS;
  const length = Math.min(CHECKPOINT_PAGE_SEGMENTS, leaves.length / DIGEST_BYTES - first);
  return Array.from({ length }, (_, i) => leaves.subarray((first + i) * DIGEST_BYTES, (first + i + 1) * DIGEST_BYTES));
}

function stillToCome(range: string): PqError {
  const message = `This node does not have all seals of the commits ${range} yet: ask another node, or try later.`;
  return new PqError('NODE_STARTING', message, { range });
}

function lacking(range: string): PqError {
  const message = `This node does not have sealed segments for exactly the commits ${range}: check the range, or ask the node that made the checkpoint.`;
  return new PqError('CHECKPOINT_RANGE', message, { range });
}
