/** Exports the history in a store as NDJSON: one object per line, commit by commit. */

import { once } from 'node:events';
import { equalBytes, toHex } from '../../common/bytes.ts';
import { isPqError, PqError, UsageError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { version1Genesis } from '../../home/home.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { loadKernels } from '../../kernels/load.ts';
import { requireChain, requireMark } from '../../node/chain-mark.ts';
import { refsOf } from '../../node/history/history-server.ts';
import { bitAt, decodeOldBlock } from '../../protocol/blocks/block.ts';
import { commitDigest, decodeCommit, decodeDecisionLeaf, splitLeaves } from '../../protocol/blocks/commit.ts';
import { chainIdOf, type Genesis } from '../../protocol/committee/genesis.ts';
import type { Bitlist, Commit, Ref } from '../../protocol/types.ts';
import { decodeVersion1Block, type Version1Block } from '../../protocol/version-1.ts';
import { openFormat1Store, openStoreToRead } from '../../store/read-only.ts';
import type { CommitEntry, Store } from '../../store/store.ts';

/** Values of the field `type`. The lines of each commit have this order. */
export const EXPORT_KINDS = ['commit', 'block', 'decision', 'certificate'] as const;
export type ExportKind = (typeof EXPORT_KINDS)[number];

export interface ExportOptions {
  readonly home: string;
  readonly genesis: Genesis;
  readonly from?: number;
  readonly to?: number;
  readonly only: readonly ExportKind[];
  /** Default: standard output. */
  readonly out?: string;
}

/** A block of either protocol version. */
interface ExportedBlock extends Pick<Version1Block, 'ref' | 'signature'> {
  readonly header: Omit<Version1Block['header'], 'votes'> & {
    readonly votes: readonly (Version1Block['header']['votes'][number] & { readonly logits?: Uint8Array })[];
  };
  readonly proposals: readonly (Version1Block['proposals'][number] & { readonly bodyHash?: Uint8Array })[];
}

interface Source {
  readonly kernels: Kernels;
  readonly store: Store;
  readonly decodeBlock: (kernels: Kernels, bytes: Uint8Array) => ExportedBlock;
}

type Line = { readonly type: ExportKind } & Readonly<Record<string, unknown>>;

/**
 * Writes the commits of a range with their blocks, decisions and certificates. Throws `STORE_RANGE` for a range that is not kept, `STORE_DAMAGED`, and
 * the codes of {@link openStoreToRead}.
 */
export async function exportStore(options: ExportOptions): Promise<void> {
  const kernels = loadKernels();
  const isOld = version1Genesis(options.home) !== undefined;
  await using disk = await (isOld ? openFormat1Store : openStoreToRead)(homePaths(options.home).data);
  (isOld ? requireChain : requireMark)(disk.store, chainIdOf(kernels, options.genesis));
  const source = { kernels, store: disk.store, decodeBlock: isOld ? decodeVersion1Block : decodeStoredBlock };
  await writeLines(options.out, linesOf(source, rangeOf(disk.store, options), new Set(options.only)));
}

interface Range {
  readonly from: number;
  readonly to: number;
}

/** Throws `STORE_RANGE`. */
function rangeOf({ firstCommitIndex, lastCommitIndex }: Store, options: Pick<ExportOptions, 'from' | 'to'>): Range {
  const { from = firstCommitIndex, to = lastCommitIndex } = options;
  const isAll = options.from === undefined && options.to === undefined;
  if (isAll || (from >= firstCommitIndex && to <= lastCommitIndex && from <= to)) return { from, to };
  const kept = lastCommitIndex === 0 ? 'no commit' : `commits ${firstCommitIndex} to ${lastCommitIndex}`;
  const message = `This store has ${kept}, not ${from} to ${to}: choose --from and --to among them.`;
  throw new UsageError('STORE_RANGE', message, { from, to, first: firstCommitIndex, last: lastCommitIndex });
}

/** Writes NDJSON to a file, or to standard output. */
export async function writeLines(out: string | undefined, lines: Iterable<object>): Promise<void> {
  const texts = Iterator.from(lines).map((line) => `${JSON.stringify(line)}\n`);
  if (out !== undefined) return replaceFile(out, texts, { isPrivate: true });
  // Writes only as fast as the reader reads.
  for (const text of texts) if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}

function* linesOf(source: Source, { from, to }: Range, only: ReadonlySet<ExportKind>): Generator<Line> {
  for (const entry of commitsOf(source.store, from)) {
    if (entry.index > to) return;
    const lines = whole(`commit ${entry.index}`, () => [...linesOfCommit(source, entry, only)]);
    yield* lines;
  }
}

function* commitsOf(store: Store, from: number): Generator<CommitEntry> {
  const commits = store.commits(from);
  for (;;) {
    const next = whole('a commit', () => commits.next());
    if (next.done) return;
    yield next.value;
  }
}

/** Throws `STORE_DAMAGED` if `read` fails. */
export function whole<Value>(what: string, read: () => Value): Value {
  try {
    return read();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `The store does not hold ${what} as it was written (${reason}): run pq store check.`;
    throw new PqError('STORE_DAMAGED', message, isPqError(cause) ? { code: cause.code } : {}, cause);
  }
}

function* linesOfCommit(source: Source, entry: CommitEntry, only: ReadonlySet<ExportKind>): Generator<Line> {
  const { kernels, store } = source;
  const commit = decodeCommit(entry.commit);
  const refs = refsOf(entry);
  const leaves = splitLeaves(entry.leaves);
  if (only.has('commit')) yield commitLine(kernels, commit, refs, leaves.length);
  if (only.has('block')) for (const ref of refs) yield blockLine(commit, blockOf(source, ref));
  if (only.has('decision')) {
    for (const [position, leaf] of leaves.entries()) {
      const { id, ...decided } = decodeDecisionLeaf(leaf);
      yield { type: 'decision', commit: commit.index, position, id: toHex(id), ...decided };
    }
  }
  const held = only.has('certificate') ? store.certificate(commit.index) : undefined;
  // `pq verify` reads certificates in this form.
  if (held?.index === commit.index) yield { type: 'certificate', commit: commit.index, certificate: toHex(held.bytes) };
}

function commitLine(kernels: Kernels, commit: Commit, refs: readonly Ref[], decisions: number): Line {
  const { index, epoch, timestampMs, leader } = commit;
  return {
    type: 'commit',
    index,
    digest: toHex(commitDigest(kernels, commit)),
    previous: toHex(commit.previous),
    epoch,
    timestampMs,
    leader: refJson(leader),
    blocksRoot: toHex(commit.blocksRoot),
    decisionsRoot: toHex(commit.decisionsRoot),
    stateRoot: toHex(commit.stateRoot),
    modelRoot: toHex(commit.modelRoot),
    committeeHash: toHex(commit.committeeHash),
    nextCommitteeHash: toHex(commit.nextCommitteeHash),
    blocks: refs.map(refJson),
    decisions,
  };
}

function decodeStoredBlock(kernels: Kernels, bytes: Uint8Array): ExportedBlock {
  const { header, ref, signature, payload } = decodeOldBlock(kernels, bytes);
  return { header, ref, signature, proposals: payload.all() };
}

function blockOf({ kernels, store, decodeBlock }: Source, ref: Ref): ExportedBlock {
  const bytes = store.block(ref.digest);
  if (bytes === undefined) throw new PqError('STORE_DAMAGED', `block ${toHex(ref.digest)} is missing`);
  const block = decodeBlock(kernels, bytes);
  if (equalBytes(block.ref.digest, ref.digest)) return block;
  throw new PqError('STORE_DAMAGED', `block ${toHex(ref.digest)} is another one`);
}

function blockLine(commit: Commit, { header, ref, signature, proposals }: ExportedBlock): Line {
  return {
    type: 'block',
    commit: commit.index,
    ...refJson(ref),
    epoch: header.epoch,
    timestampMs: header.timestampMs,
    confidence: header.confidence,
    modelId: toHex(header.modelId),
    parents: header.parents.map(refJson),
    votes: header.votes.map(({ target, confidence, rejects, abstains, logits }) => ({
      target: refJson(target),
      confidence,
      rejects: placesOf(rejects),
      abstains: placesOf(abstains),
      logits: logits && toHex(logits),
    })),
    commitVotes: header.commitVotes.map(({ index, digest }) => ({ index, digest: toHex(digest) })),
    proposals: proposals.map(({ id, bodyHash, proposal }) => ({
      id: toHex(id),
      version: proposal.version,
      kind: proposal.kind,
      expiryMs: proposal.expiryMs,
      sender: toHex(proposal.sender),
      ...(proposal.deletedBytes === undefined
        ? { body: toHex(proposal.body) }
        : { body: null, bodyHash: bodyHash && toHex(bodyHash), bodyBytes: proposal.deletedBytes }),
      signature: toHex(proposal.signature),
    })),
    signature: toHex(signature),
  };
}

function refJson({ round, author, digest }: Ref) {
  return { round, author, digest: toHex(digest) };
}

/** Indexes of proposals in the payload of the block that the vote is for. */
function placesOf(list: Bitlist): number[] {
  return Array.from({ length: list.length }, (_, i) => i).filter((i) => bitAt(list, i));
}
