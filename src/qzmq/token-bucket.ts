/** The default burst, in seconds of the rate. A longer one would block the thread, if all of it is used in one turn. */
const BURST_SECONDS = 0.25;

/** Allows `burst` at once and `perSecond` a second on average. The caller supplies the time. */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #updatedMs: number | undefined;

  constructor(perSecond: number, burst = BURST_SECONDS * perSecond) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
  }

  hasToken(nowMs: number): boolean {
    const elapsedMs = Math.max(0, nowMs - (this.#updatedMs ?? nowMs));
    this.#updatedMs = nowMs;
    this.#tokens = Math.min(this.#burst, this.#tokens + (elapsedMs * this.#perSecond) / 1000);
    return this.#tokens >= 1;
  }

  /** Takes one token if there is one. */
  tryTake(nowMs: number): boolean {
    if (!this.hasToken(nowMs)) return false;
    this.take(1);
    return true;
  }

  /** Takes `count` tokens. If there are fewer, the bucket goes into debt. */
  take(count: number): void {
    this.#tokens -= count;
  }
}
