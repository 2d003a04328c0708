/** The seat of one other member: the link to it, its address, and this node's dial to it. */
import { SEND_QUEUE_BYTES_MAX } from './constants.ts';
import { Dial, type DialEnvironment } from './dial.ts';
import { sameCommitteeId } from './handshake/frames.ts';
import type { Member } from './handshake/handshake.ts';
import type { Candidate } from './handshake/initiator.ts';
import { Link, type LinkHandlers } from './session/link.ts';

export interface SeatOptions extends Pick<LinkHandlers, 'onUp' | 'onDown' | 'onItems'> {
  readonly candidate: Candidate;
  readonly dialEnvironment: DialEnvironment;
  /** True if this node has the smaller nodeId. Then its dial is kept, and the other member waits before it dials. */
  readonly dialsFirst: boolean;
}

export class Seat {
  readonly candidate: Candidate;
  readonly dialsFirst: boolean;
  readonly link: Link;
  readonly #dialEnvironment: DialEnvironment;
  #endpoint: string | undefined;
  #dialAtMs = Number.NEGATIVE_INFINITY;
  #dial: Dial | undefined;
  /** The last time at which a session with the member was up. */
  #upMs: number | undefined;
  /** An earlier dial, whose session may still carry records. */
  #replaced: Dial | undefined;

  constructor({ candidate, dialsFirst, dialEnvironment, ...handlers }: SeatOptions) {
    this.candidate = candidate;
    this.dialsFirst = dialsFirst;
    this.#dialEnvironment = dialEnvironment;
    const { clock, switchboard } = dialEnvironment;
    this.link = new Link(
      {
        ...handlers,
        // The committee may have changed during the handshake.
        onConfirmed: (session) => {
          const { committee } = this.#dialEnvironment.local;
          if (!sameCommitteeId(session.established.committee, committee)) session.announce(committee);
        },
        onDiscarded: (session) => switchboard.discard(session),
        onRenewDue: () => this.#dial?.renew(),
      },
      { clock, survivingRole: dialsFirst ? 'initiator' : 'responder', queueBytesMax: SEND_QUEUE_BYTES_MAX },
    );
  }

  get endpoint(): string | undefined {
    return this.#endpoint;
  }

  /** Milliseconds since the last session with the member; undefined if there never was one. */
  silenceMs(nowMs: number): number | undefined {
    return this.#upMs === undefined ? undefined : nowMs - this.#upMs;
  }

  get member(): Member {
    return this.candidate.member;
  }

  /** True if the peer of the current session has the same committee as this node. */
  get sameCommitteeId(): boolean {
    const { current } = this.link;
    const { committee } = this.#dialEnvironment.local;
    return current !== undefined && sameCommitteeId(current.peerCommittee, committee);
  }

  /** Sets the address of the member. It is not dialed before `dialAtMs`. */
  locate(endpoint: string, dialAtMs: number): void {
    if (this.#endpoint === endpoint) return;
    this.#endpoint = endpoint;
    this.#dialAtMs = dialAtMs;
    if (this.#dial !== undefined && !this.#inUse(this.#dial)) this.#closeDial();
  }

  /** Takes over a dial to an address whose validator was not known. It has turned out to be this member. */
  adopt(dial: Dial): void {
    this.#replaced?.close();
    this.#replaced = this.#dial;
    this.#dial = dial;
    this.#endpoint ??= dial.endpoint;
  }

  /** Renews the session: both sides authenticate again. The side that dialed begins. */
  renew(): void {
    if (this.link.current?.established.role === 'initiator') this.#dial?.renew();
  }

  tick(nowMs: number): void {
    this.link.tick(nowMs);
    if (this.link.up) this.#upMs = nowMs;
    if (this.#replaced !== undefined && !this.#inUse(this.#replaced)) this.#closeReplaced();
    const dial = this.#dial;
    if (dial !== undefined && this.link.up && !this.#inUse(dial)) this.#closeDial();
    else if (dial !== undefined) dial.tick(nowMs, !this.link.up);
    else if (!this.link.up && this.#endpoint !== undefined && nowMs >= this.#dialAtMs) {
      const target = { mode: 'validator', candidates: [this.candidate] } as const;
      this.#dial = new Dial(this.#dialEnvironment, this.#endpoint, target);
    }
  }

  close(): void {
    this.link.close();
    this.#closeReplaced();
    this.#closeDial();
  }

  /** True while a handshake or a session uses the connection of this dial. */
  #inUse(dial: Dial): boolean {
    return dial.busy || (dial.connection !== undefined && this.link.uses(dial.connection));
  }

  #closeReplaced(): void {
    this.#replaced?.close();
    this.#replaced = undefined;
  }

  #closeDial(): void {
    this.#dial?.close();
    this.#dial = undefined;
  }
}
