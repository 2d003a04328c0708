/** Marks the waiting keys of a home as agreed, once the running validator and its peers have reached their epoch. */
import { setTimeout as delay } from 'node:timers/promises';
import type { ConsensusEvent } from '../consensus/events.ts';
import { homePaths } from '../disk/home-layout.ts';
import { hasAgreedKeys, markAgreed, type NextKeys, nextKeyOf, wholeNextKeys, writeKeys } from '../home/next-keys.ts';
import { noteChain } from '../node/known-network.ts';
import type { Log } from '../node/log.ts';
import type { Problem } from '../node/problem.ts';
import type { Store } from '../store/store.ts';
import type { RunningNode } from './running-node.ts';
import type { WaitingKeys } from './waiting-keys.ts';

/** The time between two questions to the members, and between two tries to take the keys. Milliseconds. */
const ASK_MS = 250;
/** The operator is warned when the members have not confirmed the epoch after so many questions. */
const QUIET_ASKS = 60;

const AGREED = 'The members have agreed to the new keys of this validator.';
const UNCONFIRMED = `${AGREED} It keeps the old ones until other members have reached the new epoch: check that they run. If they no longer answer it, repeat pq keys rotate with a member's --endpoint.`;

type WatchedNode = Pick<RunningNode, 'index' | 'members' | 'epochChain' | 'isEpochShared' | 'stopping'>;

export interface NextKeysWatchParts {
  readonly home: string;
  readonly store: Pick<Store, 'sync'>;
  readonly log: Log;
  /** Undefined if the validator has no password. */
  readonly waitingKeys?: WaitingKeys | undefined;
  /** Lets the validator go on with the agreed keys. Without it, the operator is asked to restart. */
  readonly onAgreed?: ((keys: NextKeys) => void) | undefined;
}

export class NextKeysWatch {
  readonly #parts: NextKeysWatchParts;
  #node: WatchedNode | undefined;
  #problems: readonly Problem[] = [];
  #hasBegun = false;
  #isStopped = false;

  constructor(parts: NextKeysWatchParts) {
    this.#parts = parts;
  }

  get problems(): readonly Problem[] {
    return this.#problems;
  }

  /** Call it after the recovery, which passes through earlier committees. */
  start(node: WatchedNode): void {
    this.#node = node;
    void node.stopping.then(() => {
      this.#isStopped = true;
    });
    void this.#look();
  }

  onEvent({ type }: ConsensusEvent): void {
    // The node stores the end of the epoch only after this call.
    if (type === 'epoch') queueMicrotask(() => void this.#look());
  }

  async #look(): Promise<void> {
    const { home, store, waitingKeys } = this.#parts;
    const node = this.#node;
    if (node?.index !== null || this.#hasBegun) return;
    const voted = waitingKeys?.voted;
    const key = [voted?.entry.publicKey, nextKeyOf(home)].find(
      (each) => each !== undefined && node.members().some(({ publicKey }) => publicKey.startsWith(each)),
    );
    if (key === undefined) return;
    const held = key === voted?.entry.publicKey ? voted : undefined;
    this.#hasBegun = true;
    try {
      const chain = node.epochChain();
      await store.sync();
      noteChain(home, chain);
      for (let asks = 1; !hasAgreedKeys(home) && !(await node.isEpochShared(key)); asks++) {
        if (asks === QUIET_ASKS) this.#report('NEXT_KEYS_UNCONFIRMED', UNCONFIRMED);
        await delay(ASK_MS, undefined, { ref: false });
        if (this.#isStopped) return;
      }
      // The files may have been damaged since the vote, and a start after a crash needs them.
      const stored = wholeNextKeys(home) && (await waitingKeys?.look());
      if (held !== undefined && held !== stored) writeKeys(homePaths(home).nextKeys, held);
      markAgreed(home);
    } catch (error) {
      const message = `The members have agreed to the new keys, but this validator cannot note that. Check the disk and the permissions of next-keys/, and restart. ${(error as Error).message}`;
      return this.#report('NEXT_KEYS_UNMARKED', message);
    }
    await this.#take(key, held);
  }

  /** The others can agree without this member's vote. It then holds no keys yet, and waits until their files open. */
  async #take(key: string, held: NextKeys | undefined): Promise<void> {
    const { waitingKeys, onAgreed } = this.#parts;
    if (waitingKeys === undefined || onAgreed === undefined)
      return this.#report('RESTART_NEEDED', `${AGREED} It signs nothing with the old ones: restart it.`);
    while (!this.#isStopped) {
      // The first pause lets clients get the last decisions of the epoch.
      await delay(ASK_MS, undefined, { ref: false });
      try {
        const keys = held ?? (await waitingKeys.open());
        if (keys.entry.publicKey.startsWith(key)) return onAgreed(keys);
      } catch (error) {
        this.#report('NEXT_KEYS_MISSING', `${AGREED} ${(error as Error).message}`);
      }
    }
  }

  #report(code: string, message: string): void {
    if (this.#problems[0]?.message === message) return;
    this.#problems = [{ code, level: 'warn', about: 'keys', message }];
    this.#parts.log({ level: 'warn', code, message });
  }
}
