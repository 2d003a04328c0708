import type { PeerNumber } from '../../../protocol/types.ts';
import type { Clock } from '../../clock.ts';

/** A pin ends this long after the peer's last request, and at the latest this long after the offer. Milliseconds. */
const PIN_IDLE_MS = 30_000;
const PIN_MAX_MS = 3_600_000;

interface Pin {
  readonly indexes: readonly number[];
  readonly offeredMs: number;
  usedMs: number;
  cancel?: () => void;
}

/**
 * The snapshots that were offered to peers. They are not deleted while the peer fetches them or catches up from them, and so the history
 * after them stays too. Each peer pins only its newest offers.
 */
export class Pins {
  readonly #clock: Clock;
  readonly #onReleased: () => void;
  readonly #pins = new Map<PeerNumber, Pin>();

  constructor(clock: Clock, onReleased: () => void) {
    this.#clock = clock;
    this.#onReleased = onReleased;
  }

  has(index: number): boolean {
    return this.#pins.values().some(({ indexes }) => indexes.includes(index));
  }

  /** Replaces the pins of a peer. */
  set(peer: PeerNumber, indexes: readonly number[]): void {
    const nowMs = this.#clock.now();
    const pin = { indexes, offeredMs: nowMs, usedMs: nowMs };
    this.#pins.get(peer)?.cancel?.();
    this.#pins.set(peer, pin);
    this.#look(peer, pin);
  }

  /** Call it for each request of a peer for a snapshot or for history. */
  renew(peer: PeerNumber): void {
    const pin = this.#pins.get(peer);
    if (pin) pin.usedMs = this.#clock.now();
  }

  stop(): void {
    for (const { cancel } of this.#pins.values()) cancel?.();
  }

  #look(peer: PeerNumber, pin: Pin): void {
    const leftMs = Math.min(pin.usedMs + PIN_IDLE_MS, pin.offeredMs + PIN_MAX_MS) - this.#clock.now();
    if (leftMs > 0) {
      pin.cancel = this.#clock.after(leftMs, () => this.#look(peer, pin));
      return;
    }
    this.#pins.delete(peer);
    this.#onReleased();
  }
}
