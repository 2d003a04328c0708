/** The sessions of the page. They are only in memory, so a restart ends them, and no restart can revive one that has ended. */
import { randomBytes } from 'node:crypto';
import { cookieOf, hashOf } from '../node/access/clients-file.ts';

/** Beyond a limit, the oldest session ends. The first limit keeps one client from ending the sessions of the others. */
export const MAX_SESSIONS_OF_TOKEN = 64;
export const MAX_SESSIONS = 4096;

export interface Session {
  /** Stands for the session's token at `Access`. It never leaves the node. */
  readonly cookie: string;
  /** The answers that are still being sent. They are cut off when the session ends. */
  readonly responses: Set<{ destroy(): void }>;
}

export class Sessions {
  /** The oldest first. The keys are hashes of the ids, so the time of a search reveals nothing. */
  readonly #byHash = new Map<string, Session>();

  /** Returns the secret id of a new session. */
  open(token: string): string {
    const cookie = cookieOf(token);
    const own = [...this.#byHash].filter(([, each]) => each.cookie === cookie);
    if (own.length >= MAX_SESSIONS_OF_TOKEN) this.#end(own[0]![0]);
    if (this.#byHash.size >= MAX_SESSIONS) this.#end(this.#byHash.keys().next().value!);
    const id = randomBytes(32).toString('hex');
    this.#byHash.set(hashOf(id), { cookie, responses: new Set() });
    return id;
  }

  get(id: string | undefined): Session | undefined {
    return id === undefined ? undefined : this.#byHash.get(hashOf(id));
  }

  end(id: string | undefined): void {
    if (id !== undefined) this.#end(hashOf(id));
  }

  #end(hash: string): void {
    for (const response of this.#byHash.get(hash)?.responses ?? []) response.destroy();
    this.#byHash.delete(hash);
  }
}
