import { orUndefined } from '../../node/or-undefined.ts';
import { bitlistOf, buildBlock, HEADER_CONTEXT, refKey, signBlock } from '../../protocol/blocks/block.ts';
import { Payload } from '../../protocol/blocks/payload.ts';
import { encodeProposal, identifyProposal } from '../../protocol/blocks/proposal.ts';
import { type Committee, StakeSet } from '../../protocol/committee/committee.ts';
import { MAX_COMMIT_VOTES, MAX_VOTES } from '../../protocol/constants.ts';
import { decodeMessage, type Message } from '../../protocol/messages.ts';
import type {
  AuthorIndex,
  Block,
  BlockDigest,
  Header,
  IdentifiedProposal,
  Ref,
  Round,
  SignedBlock,
  Vote,
} from '../../protocol/types.ts';
import { PROTOCOL_VERSION } from '../../protocol/version.ts';
import { cheapSignature } from '../edges/signatures.ts';
import type { SimWorld } from '../world.ts';
import type { Move } from './moves.ts';
import type { View } from './view.ts';

/** A header without the fields that are computed from its payload. */
export type Draft = Omit<Header, 'payloadRoot' | 'payloadBytes' | 'proposals'>;

const NO_MODEL = new Uint8Array(32);
/** A kind of proposal that the application does not know. */
const MEANINGLESS_KIND = 77;
const EXPIRY_MS = 10_000;
/** Rounds in one answer to a request for rounds. */
const SERVED_ROUNDS = 40;

/** One Byzantine validator in one epoch. It signs any valid block with its own key, and keeps the blocks that it signed. */
export class Liar {
  readonly author: AuthorIndex;
  readonly #world: SimWorld;
  readonly #committee: Committee;
  readonly #view: View;
  readonly #leadersOf: (round: number) => readonly number[];
  /** Everything it signed, to answer requests. */
  readonly #blocks = new Map<string, SignedBlock>();
  /** The first block that it signed for each round: a second one exposes it. */
  readonly #signed = new Map<number, SignedBlock>();
  #newestRound = 0;
  #listed: number;
  #serial = 0;

  constructor(
    world: SimWorld,
    author: AuthorIndex,
    view: View,
    leadersOf: (round: number) => readonly number[],
    committee = world.committee,
  ) {
    this.#world = world;
    this.#committee = committee;
    this.#listed = committee.origin.index;
    this.author = author;
    this.#view = view;
    this.#leadersOf = leadersOf;
  }

  /** The highest round that it signed a block for; 0: none. */
  get newestRound(): number {
    return this.#newestRound;
  }

  hasSigned(round: number): boolean {
    return this.#signed.has(round);
  }

  /**
   * Makes and signs its block of `round`, as the move wants it. `nothingAt`: one parent refers to a block of this round that does not
   * exist. Undefined if no valid block of `round` can be made, or if the liar has signed one already.
   */
  block(round: number, move: Move, nothingAt?: number): SignedBlock | undefined {
    if (this.hasSigned(round)) return undefined;
    const made = move.standsOn === 'made up' && round > 2 ? round - 2 : undefined;
    const parents = this.#parents(round, move, nothingAt ?? made);
    if (!parents) return undefined;
    const unlisted = this.#view.commits - this.#listed;
    const isListing = unlisted >= move.listsAfter || this.#view.isClosing;
    const commitVotes = isListing ? this.#view.commitVotes(this.#listed, MAX_COMMIT_VOTES) : [];
    if (commitVotes.length > 0) this.#listed = this.#view.commits;
    const votes = this.#votes(round, move.opinion);
    const proposals = Array.from({ length: move.proposals }, () => this.#proposal());
    const forced = this.#world.forced.splice(0).map((bytes) => identifyProposal(this.#world.kernels, bytes));
    const payload = Payload.of(this.#world.kernels, [...proposals, ...forced]);
    const block = this.sign({ ...this.#draft(round), parents, votes, commitVotes }, payload);
    this.#signed.set(round, block);
    this.#newestRound = Math.max(this.#newestRound, round);
    this.#view.add(block);
    return block;
  }

  /** A second block for the slot of this one. */
  twinOf({ header, payload }: Block): SignedBlock {
    return this.sign({ ...header, timestampMs: header.timestampMs + 1 }, payload);
  }

  /** A second block for the slot of its block of `round`, which leaves out the block of this leader. Undefined if the first one does so too. */
  voteAgainst(leader: number, round: number): SignedBlock | undefined {
    const block = this.#signed.get(round);
    if (!block || !linksAuthor(block, leader, round - 1)) return undefined;
    const older = this.#signed.get(round - 2)?.ref ?? this.#committee.genesisRefs[this.author]!;
    const below = this.#view.round(round - 1).map(({ ref }) => ref);
    const others = below.filter(({ author }) => author !== leader && author !== this.author);
    const parents = [leader === this.author ? older : block.header.parents[0]!, ...others];
    if (!this.#isQuorum(parents, round - 1)) return undefined;
    return this.sign({ ...block.header, parents }, block.payload);
  }

  sign(draft: Draft, payload = Payload.of(this.#world.kernels, [])): SignedBlock {
    const [{ kernels }, committee] = [this.#world, this.#committee];
    const block = buildBlock(kernels, draft, payload);
    const { publicKey } = committee.validators[this.author]!;
    const signed = signBlock(block, cheapSignature(kernels, publicKey, block.ref.digest, HEADER_CONTEXT));
    this.#blocks.set(refKey(signed.ref), signed);
    return signed;
  }

  /** The correct answers to a request, from all blocks and commits that anybody holds. Empty for other messages. */
  answersTo(message: Uint8Array): Message[] {
    // A part of a long message cannot be decoded. No request is long.
    const request = orUndefined(() => decodeMessage(message));
    switch (request?.kind) {
      case 'fetchBlocks':
        return request.refs.flatMap((ref) => replyWith(this.#blocks.get(refKey(ref)) ?? this.#view.find(ref)));
      case 'fetchRounds': {
        const rounds = Array.from({ length: SERVED_ROUNDS }, (_, i) => this.#view.round(request.fromRound + i));
        return rounds.flat().flatMap(replyWith);
      }
      case 'fetchCommits': {
        const reply = this.#view.commitsFrom(request.from, request.count);
        return reply ? [reply] : [];
      }
      default:
        return [];
    }
  }

  #draft(round: number): Draft {
    const [{ clock }, committee] = [this.#world, this.#committee];
    return {
      version: PROTOCOL_VERSION,
      chainId: committee.chainId,
      epoch: committee.epoch,
      round: round as Round,
      author: this.author,
      timestampMs: Math.floor(clock.nowMs),
      confidence: 0,
      modelId: NO_MODEL,
      parents: [],
      votes: [],
      commitVotes: [],
    };
  }

  /** The parents of a block, the liar's own one first. Undefined if the parents in the previous round are no quorum. */
  #parents(round: number, move: Move, nothingAt: number | undefined): Ref[] | undefined {
    const { genesisRefs } = this.#committee;
    const below = round === 1 ? genesisRefs : this.#view.round(round - 1).map(({ ref }) => ref);
    const isUsed = (ref: Ref): boolean => round === 1 || move.standsOn === 'hidden' || this.#view.holders(ref) > 0;
    const others = below.filter((ref) => ref.author !== this.author && isUsed(ref));
    const parents = [round === 1 ? genesisRefs[this.author]! : this.#ownParent(round, move), ...others];
    const leaders = move.snubsLeaders ? this.#leadersOf(round - 1) : [];
    const snubbing = parents.filter(({ author }, i) => i === 0 || !leaders.includes(author));
    const chosen = this.#isQuorum(snubbing, round - 1) ? snubbing : parents;
    if (!this.#isQuorum(chosen, round - 1)) return undefined;
    return nothingAt === undefined ? chosen : this.#withNothing(chosen, round, nothingAt);
  }

  /** Adds a parent that does not exist. It replaces the liar's own parent. If the quorum needs that one, it stands for an absent validator. */
  #withNothing(parents: readonly Ref[], round: number, at: number): Ref[] {
    const [{ kernels }, committee] = [this.#world, this.#committee];
    const digest = kernels.sha3_256(Uint8Array.of(this.author, at & 255, at >> 8)) as BlockDigest;
    const [own, ...others] = parents as readonly [Ref, ...Ref[]];
    if (this.#isQuorum(others, round - 1)) return [{ round: at as Round, author: this.author, digest }, ...others];
    const absent = committee.validators.find(({ index }) => parents.every(({ author }) => author !== index));
    return absent ? [own, ...others, { round: at as Round, author: absent.index, digest }] : [...parents];
  }

  #isQuorum(parents: readonly Ref[], round: number): boolean {
    const authors = new StakeSet(this.#committee);
    for (const parent of parents) if (parent.round === round) authors.add(parent.author);
    return authors.stake >= this.#committee.quorum;
  }

  #ownParent(round: number, { standsOn }: Move): Ref {
    const genesis = this.#committee.genesisRefs[this.author]!;
    const most = Math.max(...this.#view.round(round - 1).map(({ ref }) => this.#view.holders(ref)));
    for (let below = Math.min(round - 1, this.#newestRound); below > 0; below--) {
      const block = this.#signed.get(below);
      if (!block || (standsOn === 'known' && this.#view.holders(block.ref) < most)) continue;
      return standsOn === 'hidden' ? this.twinOf(block).ref : block.ref;
    }
    return genesis;
  }

  /** Votes on the payloads of the previous round. */
  #votes(round: number, opinion: Move['opinion']): Vote[] {
    if (opinion === 'none') return [];
    const none = bitlistOf([]);
    const targets = this.#view.round(round - 1).filter(({ payload }) => payload.count > 0);
    return targets.slice(0, MAX_VOTES).map(({ ref, payload: { count } }) => {
      const rejects = opinion === 'reject' ? bitlistOf(new Uint8Array(count).fill(1)) : none;
      // The logits that change a pooled score most.
      const logits = new Uint8Array(this.#world.settings.pooled ? count : 0);
      return {
        target: ref,
        confidence: 9_000,
        rejects,
        abstains: none,
        logits: logits.fill(opinion === 'reject' ? 255 : 0),
      };
    });
  }

  #proposal(): IdentifiedProposal {
    const { kernels, clock, smuggled } = this.#world;
    const given = smuggled.pop();
    if (given !== undefined) return identifyProposal(kernels, given);
    const nothing = new Uint8Array(0);
    const body = new Uint8Array(8);
    new DataView(body.buffer).setUint32(0, this.#serial++);
    body[6] = this.#committee.epoch;
    body[7] = this.author;
    const expiryMs = Math.floor(clock.nowMs) + EXPIRY_MS;
    const proposal = { version: 1, kind: MEANINGLESS_KIND, expiryMs, sender: nothing, body, signature: nothing };
    return identifyProposal(kernels, encodeProposal(proposal));
  }
}

/** True if a block has a parent of this author and round. */
export function linksAuthor({ header }: Block, author: number, round: number): boolean {
  return header.parents.some((parent) => parent.author === author && parent.round === round);
}

function replyWith(block: Block | undefined): Message[] {
  return block ? [{ kind: 'blockReply', bytes: block.bytes }] : [];
}
