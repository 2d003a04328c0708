import type { Committee } from '../../protocol/committee/committee.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import { orUndefined } from '../or-undefined.ts';
import type { PeerChannel } from '../peer-channel.ts';
import type { Jobs } from './jobs.ts';
import { ARCHIVE_FEATURE, encodeRequest, type Request } from './messages.ts';

/** Milliseconds that a peer has for a short answer, and for one with rows. */
const ANSWER_MS = 3000;
const ROWS_MS = 10_000;

export interface PeersParts {
  readonly channel: Pick<PeerChannel, 'peersWith' | 'request'>;
  /** The committee of the present epoch. */
  readonly committee: () => Committee;
  /** This node's place in that committee. */
  readonly self: () => number | null;
  /** A peer's place in that committee. */
  readonly authorOf: (peer: PeerNumber) => number | undefined;
}

export interface Peer {
  readonly peer: PeerNumber;
  readonly stake: number;
}

export interface Answer<Value> extends Peer {
  readonly value: Value;
}

export function stakeOf(answers: readonly Answer<unknown>[]): number {
  return answers.reduce((sum, { stake }) => sum + stake, 0);
}

/** The answers with one and the same name that come from at least this stake. Undefined if there are none. */
export function matching<Value>(
  answers: readonly Answer<Value>[],
  stake: number,
  nameOf: (value: Value) => string,
): Answer<Value>[] | undefined {
  return [...Map.groupBy(answers, ({ value }) => nameOf(value)).values()].find((group) => stakeOf(group) >= stake);
}

/** Asks the members of the present committee about their archives. */
export class ArchivePeers {
  readonly #parts: PeersParts;
  readonly #jobs: Jobs;
  /** How often each peer has not delivered rows. */
  readonly #failures = new Map<PeerNumber, number>();

  constructor(parts: PeersParts, jobs: Jobs) {
    this.#parts = parts;
    this.#jobs = jobs;
  }

  get committee(): Committee {
    return this.#parts.committee();
  }

  /** The stake of all members except this node. */
  get otherStake(): number {
    const { total, stakes } = this.committee;
    return total - (stakes[this.#parts.self() ?? -1] ?? 0);
  }

  /** The connected members that have an archive, those with the fewest failures first. */
  connected(): Peer[] {
    const { channel, authorOf } = this.#parts;
    const { stakes } = this.committee;
    const all = channel.peersWith(ARCHIVE_FEATURE).flatMap((peer) => {
      const stake = stakes[authorOf(peer) ?? -1];
      return stake === undefined ? [] : { peer, stake };
    });
    return all.sort((a, b) => this.failuresOf(a.peer) - this.failuresOf(b.peer));
  }

  failuresOf(peer: PeerNumber): number {
    return this.#failures.get(peer) ?? 0;
  }

  failed(peer: PeerNumber): void {
    this.#failures.set(peer, this.failuresOf(peer) + 1);
  }

  /** A peer's answer; undefined if there is none in time, or if `decode` throws a coded error. */
  async ask<Value>(
    peer: PeerNumber,
    request: Request,
    decode: (bytes: Uint8Array) => Value,
  ): Promise<Value | undefined> {
    const limitMs = request.type === 'rows' ? ROWS_MS : ANSWER_MS;
    const bytes = await this.#jobs.until(
      this.#parts.channel.request(peer, ARCHIVE_FEATURE, encodeRequest(request), limitMs),
    );
    return bytes && orUndefined(() => decode(bytes));
  }

  /**
   * Asks all connected members. After each answer, `conclude` gets the answers so far, and its first result ends the wait. So a silent peer
   * delays nothing that the others can settle. Returns that result, and the answers.
   */
  async askAll<Value, Result>(
    request: Request,
    decode: (bytes: Uint8Array) => Value | undefined,
    conclude: (answers: readonly Answer<Value>[]) => Result | undefined | Promise<Result | undefined>,
  ): Promise<{ readonly result: Result | undefined; readonly answers: readonly Answer<Value>[] }> {
    const waiting = new Map<PeerNumber, Promise<Answer<Value | undefined>>>();
    for (const { peer, stake } of this.connected()) {
      const asked = this.ask(peer, request, decode).then((value) => ({ peer, stake, value }));
      // Nobody may wait for it any more when the node stops.
      asked.catch(() => undefined);
      waiting.set(peer, asked);
    }
    const answers: Answer<Value>[] = [];
    while (waiting.size > 0) {
      const { value, ...from } = await Promise.race(waiting.values());
      waiting.delete(from.peer);
      if (value === undefined) continue;
      answers.push({ ...from, value });
      const result = await conclude(answers);
      if (result !== undefined) return { result, answers };
    }
    return { result: undefined, answers };
  }
}
