/** Marks the waiting keys of a home as agreed, once the running validator has reached their epoch. */
import type { ConsensusEvent } from '../consensus/events.ts';
import { markAgreed, nextKeyOf } from '../home/next-keys.ts';
import { noteChain } from '../node/known-network.ts';
import type { Log } from '../node/log.ts';
import type { Problem } from '../node/problem.ts';
import type { Store } from '../store/store.ts';
import type { RunningNode } from './running-node.ts';

type WatchedNode = Pick<RunningNode, 'index' | 'members' | 'epochChain'>;

export class NextKeysWatch {
  readonly #home: string;
  readonly #store: Pick<Store, 'sync'>;
  readonly #log: Log;
  #node: WatchedNode | undefined;
  #problems: readonly Problem[] = [];

  constructor(home: string, store: Pick<Store, 'sync'>, log: Log) {
    this.#home = home;
    this.#store = store;
    this.#log = log;
  }

  get problems(): readonly Problem[] {
    return this.#problems;
  }

  /** Call it after the recovery, which passes through earlier committees. */
  start(node: WatchedNode): Promise<void> {
    this.#node = node;
    return this.#look();
  }

  onEvent({ type }: ConsensusEvent): void {
    // The node stores the end of the epoch only after this call.
    if (type === 'epoch') queueMicrotask(() => void this.#look());
  }

  async #look(): Promise<void> {
    const node = this.#node;
    const key = node?.index === null ? nextKeyOf(this.#home) : undefined;
    if (key === undefined || !node?.members().some(({ publicKey }) => publicKey.startsWith(key))) return;
    try {
      const chain = node.epochChain();
      await this.#store.sync();
      noteChain(this.#home, chain);
      markAgreed(this.#home);
      this.#report(
        'RESTART_NEEDED',
        'The members have agreed to the new keys of this validator. It signs nothing with the old ones: restart it.',
      );
    } catch (error) {
      const message = `The members have agreed to the new keys, but this validator cannot note that. Check the disk and the permissions of next-keys/, and restart. ${(error as Error).message}`;
      this.#report('NEXT_KEYS_UNMARKED', message);
    }
  }

  #report(code: string, message: string): void {
    this.#problems = [{ code, level: 'warn', about: 'keys', message }];
    this.#log({ level: 'warn', code, message });
  }
}
