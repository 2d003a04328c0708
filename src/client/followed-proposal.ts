/** The steps of a submitted proposal, as programs see them: acknowledged, decided, certified. */
import { PqError } from '../common/errors.ts';
import type { DecidedProposal } from './messages.ts';

/** The node has written the proposal to its disk. Times are milliseconds of the client's monotonic clock (`performance.now()`). */
export interface Acknowledged {
  readonly id: Uint8Array;
  readonly submittedMs: number;
  readonly acknowledgedMs: number;
}

/** A decision that the node reports, without a proof. It is final once it is {@link Certified}. */
export interface Decided extends Acknowledged {
  readonly decidedMs: number;
  /** The commit that holds the decision; 0: the proposal expired before voting on it began, and no commit holds it. */
  readonly index: number;
  readonly decision: DecidedProposal;
}

/** A final decision: a quorum has signed the commit that holds it. */
export interface Certified extends Decided {
  readonly certifiedMs: number;
}

/**
 * A proposal that the node did not take: there will be no decision on it. After any other error the proposal may have been taken, and may still be
 * approved: ask for the decision on its id before you submit something in its place.
 */
export class RefusedError<Code extends string = string> extends PqError<Code> {}

/**
 * A submitted proposal. All three promises reject with a {@link RefusedError} when the node refuses it, and with `CLIENT_DISCONNECTED` or
 * `CLIENT_CLOSED` when the session ends first. A proposal that expired in no commit (index 0) needs no certificate: `certified`
 * resolves with `decided`.
 */
export interface FollowedProposal {
  /** Resolves when the node has written the proposal to its disk. */
  readonly acknowledged: Promise<Acknowledged>;
  /** Resolves when the node reports a decision. It is not proved yet. */
  readonly decided: Promise<Decided>;
  /** Resolves when a quorum has signed this commit: the decision is final. Rejects with `PROOF_…` or `CERTIFICATE_…` if the node cannot prove it. */
  readonly certified: Promise<Certified>;
}

interface Steps {
  readonly acknowledged: Acknowledged;
  readonly decided: Decided;
  readonly certified: Certified;
}

/** Makes a promise only when somebody asks for it, because a program may submit thousands of proposals without waiting for each of them. */
export class PromisedSteps implements FollowedProposal {
  readonly #reached: { -readonly [Step in keyof Steps]?: Steps[Step] } = {};
  #error: PqError | undefined;
  #waiting: { [Step in keyof Steps]?: PromiseWithResolvers<Steps[Step]> } | undefined;

  get acknowledged(): Promise<Acknowledged> {
    return this.#promiseOf('acknowledged');
  }
  get decided(): Promise<Decided> {
    return this.#promiseOf('decided');
  }
  get certified(): Promise<Certified> {
    return this.#promiseOf('certified');
  }

  reach<Step extends keyof Steps>(step: Step, result: Steps[Step]): void {
    this.#reached[step] = result;
    this.#waiting?.[step]?.resolve(result);
  }

  /** The decision is certified, or an error ends the proposal and rejects the steps that were not reached. */
  end(end: Certified | PqError): void {
    if (end instanceof PqError) {
      this.#error = end;
      for (const { reject } of Object.values(this.#waiting ?? {})) reject(end);
      return;
    }
    // It may have been decided before this submit was acknowledged, if another one had the same proposal.
    if (this.#reached.decided === undefined) this.reach('decided', end);
    this.reach('certified', end);
  }

  #promiseOf<Step extends keyof Steps>(step: Step): Promise<Steps[Step]> {
    this.#waiting ??= {};
    const held = this.#waiting[step];
    if (held !== undefined) return held.promise;
    const made: PromiseWithResolvers<Steps[Step]> = Promise.withResolvers();
    // A caller may ask for several steps and await one. The others must not end the process as unhandled rejections.
    made.promise.catch(() => {});
    Object.assign(this.#waiting, { [step]: made });
    const result = this.#reached[step];
    if (result !== undefined) made.resolve(result);
    else if (this.#error !== undefined) made.reject(this.#error);
    return made.promise;
  }
}
