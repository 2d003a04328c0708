import { isPqError, type PqError } from '../../../common/errors.ts';
import type { PeerNumber } from '../../../protocol/types.ts';
import type { PeerChannel } from '../../peer-channel.ts';
import { encodeRequest, SNAPSHOTS_FEATURE, type SnapshotRequest } from './messages.ts';

/** A peer's time for one answer doubles with each answer that does not come. Beyond the longest time, the peer is given up. Milliseconds. */
const FIRST_TIMEOUT_MS = 4_000;
const LONGEST_TIMEOUT_MS = 64_000;

/** Returns the next attempt to fetch one thing. */
export type Task = () => Attempt;

interface Attempt {
  /** The request for the part that is still missing. */
  readonly request: SnapshotRequest;
  /** Checks and keeps an answer. Returns true when nothing is missing any more. Throws a coded error for a wrong answer. */
  take(answer: Uint8Array): boolean | Promise<boolean>;
}

/**
 * The peers that offered a snapshot. Each works on one task at a time, and a free peer repeats a task that another one has not finished. So
 * a peer that stalls delays nothing.
 */
export class Sources {
  readonly #channel: Pick<PeerChannel, 'request'>;
  readonly #onWrong: (peer: PeerNumber, error: PqError) => void;
  /** The peers that are not given up, each with its time for one answer. */
  readonly #timeoutsMs: Map<PeerNumber, number>;

  constructor(
    channel: Pick<PeerChannel, 'request'>,
    peers: readonly PeerNumber[],
    onWrong: (peer: PeerNumber, error: PqError) => void,
  ) {
    this.#channel = channel;
    this.#onWrong = onWrong;
    this.#timeoutsMs = new Map(peers.map((peer) => [peer, FIRST_TIMEOUT_MS]));
  }

  /** Resolves with true as soon as all tasks are finished, and with false when all peers are given up. */
  fetch(tasks: readonly Task[]): Promise<boolean> {
    const left = new Set(tasks);
    return new Promise((resolve, reject) => {
      const workers = [...this.#timeoutsMs.keys()].map(async (peer) => {
        await this.#work(peer, left);
        if (left.size === 0) resolve(true);
      });
      Promise.all(workers).then(() => resolve(left.size === 0), reject);
    });
  }

  async #work(peer: PeerNumber, left: Set<Task>): Promise<void> {
    for (;;) {
      const [task] = left;
      const timeoutMs = this.#timeoutsMs.get(peer);
      if (task === undefined || timeoutMs === undefined) return;
      // The task goes to the end of the line, so that the other peers take other tasks first.
      left.delete(task);
      left.add(task);
      const attempt = task();
      const answer = await this.#channel.request(peer, SNAPSHOTS_FEATURE, encodeRequest(attempt.request), timeoutMs);
      if (answer === undefined) this.#missed(peer, timeoutMs);
      else if (left.has(task) && (await this.#takes(peer, attempt, answer))) left.delete(task);
    }
  }

  #missed(peer: PeerNumber, timeoutMs: number): void {
    if (timeoutMs >= LONGEST_TIMEOUT_MS) this.#timeoutsMs.delete(peer);
    else if (this.#timeoutsMs.has(peer)) this.#timeoutsMs.set(peer, 2 * timeoutMs);
  }

  async #takes(peer: PeerNumber, attempt: Attempt, answer: Uint8Array): Promise<boolean> {
    try {
      return await attempt.take(answer);
    } catch (error) {
      if (!isPqError(error)) throw error;
      if (this.#timeoutsMs.delete(peer)) this.#onWrong(peer, error);
      return false;
    }
  }
}
