import { utf8 } from '../../common/bytes.ts';
import { indexesWhere } from '../../common/indexes.ts';
import { parseJson } from '../../common/json.ts';
import { laneOf } from '../../consensus/photon/lanes.ts';
import { type ValidatorVote, verdictOf } from '../../node/archive/votes.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { AcceptedBlock, Vote } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import { areMost } from './member-skill.ts';

const NAME = 'labels/passed';
/** Blocks whose votes are being collected. With more, the oldest is counted with the votes that it has. */
const MAX_BLOCKS = 1024;
const MAX_COUNTS = 1024;

interface Collected {
  /** The places of its records. Models do not judge whether a payment is valid. */
  readonly positions: readonly number[];
  /** The kind at each of these places. */
  readonly kinds: readonly string[];
  /** Commit time after which no vote is waited for. */
  readonly untilMs: number;
  readonly votes: Map<string, Vote>;
}

/**
 * Counts for each member and kind the records that it approved while most others rejected them, since it last rejected one. Labels cannot show
 * this: nobody learns the truth about a rejected record, and a decision keeps only the votes that came before it. So this reads the blocks.
 */
export class PassedRecords {
  readonly #store: Pick<Store, 'getMeta' | 'setMeta'>;
  /** The counts above 0, by kind and member with a space between. The oldest goes if there are too many. */
  readonly #counts: Map<string, number>;
  readonly #blocks = new Map<string, Collected>();
  #hasChanged = false;

  constructor(store: Pick<Store, 'getMeta' | 'setMeta'>) {
    this.#store = store;
    const stored = store.getMeta(NAME);
    this.#counts = new Map(stored && (parseJson(new TextDecoder().decode(stored)) as [string, number][]));
  }

  of(member: string, kind = ''): number {
    return this.#counts.get(`${kind} ${member}`) ?? 0;
  }

  /** Call it with the blocks of each commit. `members`: the names of their committee. `windowMs`: its voting window. */
  committed(blocks: readonly AcceptedBlock[], members: readonly string[], timeMs: number, windowMs: number): void {
    for (const { ref, payload } of blocks) {
      const positions = indexesWhere(payload.count, (i) => isRecordKind(payload.kinds[i]!));
      if (positions.length > 0)
        this.#blocks.set(digestKey(ref.digest), {
          positions,
          kinds: positions.map((position) => laneOf(payload, position)),
          untilMs: timeMs + windowMs,
          votes: new Map(),
        });
    }
    // An early vote may come before its target.
    for (const { ref, header } of blocks) {
      const member = members[ref.author];
      for (const vote of header.votes) {
        const votes = this.#blocks.get(digestKey(vote.target.digest))?.votes;
        if (member !== undefined && votes?.has(member) === false) votes.set(member, vote);
      }
    }
    for (const [key, { positions, kinds, untilMs, votes }] of this.#blocks) {
      if (votes.size < members.length && timeMs <= untilMs && this.#blocks.size <= MAX_BLOCKS) continue;
      this.#blocks.delete(key);
      const cast = [...votes];
      const rejecting = cast.filter(([, { rejects }]) => rejects.bytes.some((byte) => byte !== 0));
      if (rejecting.length === 0) continue;
      for (let i = 0; i < positions.length; i++) {
        const position = positions[i]!;
        if (!rejecting.some(([, vote]) => verdictOf(vote, position) === 'REJECT')) continue;
        this.add(
          cast.map(([member, vote]) => [member, verdictOf(vote, position)]),
          kinds[i],
        );
      }
    }
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    for (const key of this.#counts.keys())
      if (!members.includes(key.slice(key.indexOf(' ') + 1)) || this.#counts.size > MAX_COUNTS)
        this.#counts.delete(key);
    this.#store.setMeta(NAME, utf8(JSON.stringify([...this.#counts])));
  }

  /** Takes all votes on one record. */
  add(votes: readonly (readonly [member: string, verdict: ValidatorVote['verdict'], ...unknown[]])[], kind = ''): void {
    const isCaught = areMost(votes.filter(([, verdict]) => verdict === 'REJECT').length, votes.length - 1);
    for (const [member, verdict] of votes) {
      if (verdict === 'APPROVE' && isCaught) {
        this.#counts.set(`${kind} ${member}`, this.of(member, kind) + 1);
        this.#hasChanged = true;
      } else if ((verdict === 'REJECT' || isCaught) && this.#counts.delete(`${kind} ${member}`))
        this.#hasChanged = true;
    }
  }
}
