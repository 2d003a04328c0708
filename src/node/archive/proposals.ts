import type { Kernels } from '../../kernels/kernels.ts';
import { decodeOldBlock, digestKey, peekBlock } from '../../protocol/blocks/block.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';
import { TokenBucket } from '../../qzmq/token-bucket.ts';
import type { Store } from '../../store/store.ts';
import type { Clock } from '../clock.ts';
import { orUndefined } from '../or-undefined.ts';
import type { ArchivedDecision } from './archived-decision.ts';
import type { DecidedRows } from './commit-rows.ts';
import type { ArchiveReader } from './reader.ts';

/** Bytes of blocks that are read in a second for one member's labels, or for all clients. They take about a thirtieth of the node's time. */
const BYTES_PER_SECOND = 4 * 1024 * 1024;

/** Stands for the clients of this node. */
export const CLIENTS = -1;
/** Stands for the readers of the page, who must not use up the share of the clients' reports. */
export const PAGE_READERS = -2;
/** Stands for this node, when it reads the proposals of its stored labels. */
export const STORED_LABELS = -3;

export interface ProposalSources {
  readonly kernels: Kernels;
  readonly store: Pick<Store, 'blocksFrom'>;
  readonly clock: Clock;
}

type Payload = ReturnType<typeof decodeOldBlock>['payload'];
type BlockSources = Pick<ProposalSources, 'kernels' | 'store'>;

/** Finds the proposals of archived decisions. The archive has those of records. Others, such as payments, are only in their blocks. */
export class ArchivedProposals {
  readonly #sources: ProposalSources;
  readonly #budgets = new Map<number, TokenBucket>();

  constructor(sources: ProposalSources) {
    this.#sources = sources;
  }

  /** The decided proposal that a member's label refers to; undefined if this node cannot read it now. */
  labelled(archive: Pick<ArchiveReader, 'byId'>, id: Uint8Array, member: number): IdentifiedProposal | undefined {
    const decision = orUndefined(() => archive.byId(id), 'ARCHIVE_DAMAGED');
    const proposal = decision && orUndefined(() => this.of(decision, member), 'ARCHIVE_DAMAGED');
    return proposal === 'busy' || proposal?.proposal.deletedBytes !== undefined ? undefined : proposal;
  }

  /**
   * The whole proposal. Undefined if its body or its block is deleted, and `busy` if too many blocks were read for `asker`, which is a
   * member's place in the committee, {@link CLIENTS}, {@link PAGE_READERS} or {@link STORED_LABELS}.
   */
  of(decision: ArchivedDecision, asker: number): IdentifiedProposal | undefined | 'busy' {
    if (isRecordKind(decision.entry.proposalKind)) return decision.proposal();
    const { kernels, clock } = this.#sources;
    const budget = this.#budgets.get(asker) ?? new TokenBucket(BYTES_PER_SECOND);
    this.#budgets.set(asker, budget);
    if (!budget.hasToken(clock.now())) return 'busy';
    for (const bytes of blocksAt(this.#sources, decision.epoch, decision.note.round, decision.entry.proposer)) {
      budget.take(bytes.length);
      const { payload } = decodeOldBlock(kernels, bytes);
      const position = payload.positionOf(decision.decided.id);
      if (position >= 0) return payload.at(position);
    }
    return undefined;
  }
}

/** A snapshot leaves out the bodies of open records. This takes them from their blocks, as far as the store has these. */
export function withBodies(sources: BlockSources, rows: DecidedRows): DecidedRows {
  const { commit, decisions, votes } = rows;
  const { payloads, positions } = rows.proposals;
  const lacksBody = (at: number, i: number): boolean =>
    isRecordKind(payloads[i]!.kinds[at]!) && !payloads[i]!.hasBody(at);
  if (!positions.some(lacksBody)) return rows;
  const readSlots = new Set<string>();
  const byId = new Map<string, IdentifiedProposal>();
  const proposals = Array.from(rows.proposals, (each, i) => {
    const [round, author] = [votes.rounds[i], votes.proposers[i]!];
    if (!lacksBody(positions[i]!, i) || !round) return each;
    const slot = `${round} ${author}`;
    for (const bytes of readSlots.has(slot) ? [] : blocksAt(sources, commit.epoch, round, author)) {
      for (const found of decodeOldBlock(sources.kernels, bytes).payload.all()) byId.set(digestKey(found.id), found);
    }
    readSlots.add(slot);
    return byId.get(digestKey(decisions.leaves.subarray(decisions.idAt(i), decisions.idAt(i) + DIGEST_BYTES))) ?? each;
  });
  return { ...rows, proposals: ProposalList.of(sources.kernels, proposals) };
}

/** The payloads that may have the proposal of a decision. */
export function payloadsOf(sources: BlockSources, { epoch, note, entry }: ArchivedDecision): Payload[] {
  const blocks = blocksAt(sources, epoch, note.round, entry.proposer);
  return Array.from(blocks, (bytes) => decodeOldBlock(sources.kernels, bytes).payload);
}

/** The stored blocks of one author in one round. Only a liar has several. */
function* blocksAt(
  { kernels, store }: BlockSources,
  epoch: number,
  round: number,
  author: number,
): Generator<Uint8Array> {
  for (const bytes of store.blocksFrom(round, epoch)) {
    const { ref } = peekBlock(kernels, bytes);
    if (ref.round !== round || ref.author > author) return;
    if (ref.author === author) yield bytes;
  }
}
