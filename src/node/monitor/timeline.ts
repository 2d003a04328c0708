/** Notes when this node sent its blocks, got votes on them, committed and certified. It does no work for single records. */

import { ID_BYTES } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import type { AcceptedBlock, Vote } from '../../protocol/types.ts';
import { verdictOf } from '../archive/votes.ts';

/** The newest commits whose times are kept, and the newest blocks of this node that have records. */
const MAX_COMMITS = 4096;
const MAX_BLOCKS = 1024;
const NO_BITS = { length: 0, bytes: new Uint8Array(0) };

interface OwnBlock {
  readonly atMs: number;
  /** A copy, so that the block's records can be freed. */
  readonly ids: Buffer;
  readonly members: readonly string[];
  /** Each member's first vote, in the order of arrival. */
  readonly votes: Map<string, { readonly atMs: number } & Pick<Vote, 'rejects' | 'abstains'>>;
}

/** The last block in which this node sent a record. */
export interface Sending {
  readonly atMs: number;
  readonly votes: readonly { readonly member: string; readonly atMs: number; readonly verdict: string }[];
  readonly members: readonly string[];
}

export class Timeline {
  readonly #now: () => number;
  readonly #members: () => readonly string[];
  readonly #blocks = new Map<string, OwnBlock>();
  readonly #commits = new BoundedMap<number, number>(MAX_COMMITS);

  /** `members` gives the names of the present committee. */
  constructor(now: () => number, members: () => readonly string[]) {
    this.#now = now;
    this.#members = members;
  }

  note(event: ConsensusEvent): void {
    if (event.type === 'committed') this.#commits.set(event.index, this.#now());
    if (event.type !== 'emitted' && event.type !== 'accepted') return;
    if (event.type === 'emitted') this.#noteOwn(event.block);
    for (const vote of event.block.header.votes) {
      const target = this.#blocks.get(digestKey(vote.target.digest));
      const member = target?.members[event.block.ref.author];
      if (member === undefined || target!.votes.has(member)) continue;
      target!.votes.set(member, { atMs: this.#now(), rejects: copyOf(vote.rejects), abstains: copyOf(vote.abstains) });
    }
  }

  #noteOwn({ ref, payload }: AcceptedBlock): void {
    if (payload.count === 0) return;
    if (this.#blocks.size >= MAX_BLOCKS) this.#blocks.delete(this.#blocks.keys().next().value!);
    const block = { atMs: this.#now(), ids: Buffer.from(payload.ids), members: this.#members(), votes: new Map() };
    this.#blocks.set(digestKey(ref.digest), block);
  }

  /** Undefined if the commit is forgotten, or came with a snapshot. */
  committedMs(commit: number): number | undefined {
    return this.#commits.get(commit);
  }

  /** Undefined if this node has not sent the record since `sinceMs`. */
  sendingOf(id: Uint8Array, sinceMs: number): Sending | undefined {
    let sending: Sending | undefined;
    for (const { atMs, ids, members, votes } of this.#blocks.values()) {
      const position = atMs < sinceMs ? -1 : ids.indexOf(id) / ID_BYTES;
      if (position < 0) continue;
      const cast = Array.from(votes, ([member, each]) => ({
        member,
        atMs: each.atMs,
        verdict: verdictOf(each, position),
      }));
      sending = { atMs, votes: cast, members };
    }
    return sending;
  }
}

/** A view would keep the voter's whole block in memory. */
function copyOf(bits: Vote['rejects']): Vote['rejects'] {
  return bits.bytes.length === 0 ? NO_BITS : { length: bits.length, bytes: new Uint8Array(bits.bytes) };
}
