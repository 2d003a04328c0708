import { randomBytes } from 'node:crypto';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { IdPlaces } from '../../protocol/id-places.ts';
import type { ClientName } from '../../qzmq/shares.ts';
import type { Backlog } from './backlog.ts';

/** The new proposals of one submit. They leave the log together, when the last of them is settled. */
export interface Submit {
  readonly client: ClientName;
  /** Their batch in the store; −1 until they are there. */
  batch: number;
  unsettled: number;
  /** The monotonic time at which they were taken, or at which the node took them over after a restart. */
  readonly takenMs: number;
}

/** The acknowledged proposals without a decision. */
export class PendingProposals {
  readonly #places = new IdPlaces(randomBytes(16));
  /** The submit, the backlog and the number of bytes of each proposal, by its place. */
  readonly #backlogs: Backlog[] = [];
  readonly #submits: Submit[] = [];
  readonly #sizes: number[] = [];
  /** Submits with pending proposals, oldest first. */
  readonly #open = new Set<Submit>();

  get oldest(): Submit | undefined {
    return this.#open.values().next().value;
  }

  get size(): number {
    return this.#places.size;
  }

  /** `ids`: the id begins at position `at`. */
  has(ids: Uint8Array, at = 0): boolean {
    return this.#places.find(ids, at) >= 0;
  }

  /** Adds proposal i of a payload, which must be new. */
  add(payload: Payload, i: number, submit: Submit, backlog: Backlog): void {
    const place = this.#places.add(payload.ids, i * DIGEST_BYTES);
    this.#submits[place] = submit;
    this.#backlogs[place] = backlog;
    backlog.add(submit.client.session);
    this.#sizes[place] = payload.sizeOf(i);
    if (submit.unsettled++ === 0) this.#open.add(submit);
  }

  /** Removes a proposal. The caller removes it from its backlog. Undefined if it is not pending. */
  remove(
    ids: Uint8Array,
    at = 0,
  ): { readonly submit: Submit; readonly backlog: Backlog; readonly bytes: number } | undefined {
    const place = this.#places.remove(ids, at);
    if (place < 0) return undefined;
    const submit = this.#submits[place]!;
    if (--submit.unsettled === 0) this.#open.delete(submit);
    return { submit, backlog: this.#backlogs[place]!, bytes: this.#sizes[place]! };
  }
}
