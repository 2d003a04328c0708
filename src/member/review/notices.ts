/** Short messages about cases to other members. A notice only makes a member look at a case, so a false one changes no finding. */
import { fromHex, toHex } from '../../common/bytes.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import type { BeginningParts } from './beginning.ts';
import { PROPOSALS_PER_LOOK } from './limits.ts';

/** `approved`: a person has approved here, so a ruling may follow. `ready`: this member would vote for the sender's approving ruling. */
export const NOTICE_FEATURES = { approved: 'review-approved/1', ready: 'review-ready/1' } as const;
const ID_DIGITS = 64;

export type Notice = keyof typeof NOTICE_FEATURES;

export class Notices {
  readonly #parts: Pick<BeginningParts, 'clock' | 'channel' | 'consensus'>;
  /** The ids that are sent at the end of this turn. */
  readonly #unsent: Record<Notice, string[]> = { approved: [], ready: [] };

  constructor(
    parts: Pick<BeginningParts, 'clock' | 'channel' | 'consensus'>,
    take: (notice: Notice, id: string, member: number) => void,
  ) {
    this.#parts = parts;
    for (const notice of Object.keys(NOTICE_FEATURES) as Notice[]) {
      parts.channel.offer(NOTICE_FEATURES[notice], (peer, body) => {
        const [member] = parts.consensus.authorsOf([peer]);
        if (member === undefined) return undefined;
        const ids = toHex(body.subarray(0, (PROPOSALS_PER_LOOK * ID_DIGITS) / 2));
        for (let at = 0; at < ids.length; at += ID_DIGITS) take(notice, ids.slice(at, at + ID_DIGITS), member);
        return undefined;
      });
    }
  }

  /** The names of the members that a notice would reach now. */
  get listeners(): ReadonlySet<string> {
    const { consensus } = this.#parts;
    const authors = consensus.authorsOf(this.#peersFor('ready'));
    return new Set(Array.from(authors, (author) => consensus.committee.validators[author]!.name));
  }

  tell(notice: Notice, id: string): void {
    if (this.#unsent[notice].push(id) === 1) this.#parts.clock.after(0, () => this.#send(notice));
  }

  #send(notice: Notice): void {
    const ids = this.#unsent[notice];
    while (ids.length > 0) {
      const body = fromHex(ids.splice(0, PROPOSALS_PER_LOOK).join(''));
      for (const peer of this.#peersFor(notice)) void this.#parts.channel.request(peer, NOTICE_FEATURES[notice], body);
    }
  }

  /** A peer that is no member must not learn how people here have answered. */
  #peersFor(notice: Notice): PeerNumber[] {
    const { channel, consensus } = this.#parts;
    return channel.peersWith(NOTICE_FEATURES[notice]).filter((peer) => consensus.authorsOf([peer]).length > 0);
  }
}
