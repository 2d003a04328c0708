/** The models that the members of a network train together, as a program gets them. */
import type { SharedModel } from '../../app/learning/shared-model.ts';
import { PqError } from '../../common/errors.ts';
import { decodeModelProof } from '../../protocol/proofs/model-proof.ts';
import { type Hallucination, hallucinationOf } from '../../protocol/proofs/model-state.ts';
import type { VerifiedModel } from '../../protocol/proofs/verifier.ts';
import { requireTimeout } from './decisions.ts';

/** Pause between two requests for a state that does not exist yet. It doubles up to the second value. Milliseconds. */
const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 1000;
const DEFAULT_TIMEOUT_MS = 30_000;

/** The states of one shared model, as a node holds them now. */
export interface SharedMemory {
  /** The state that votes. */
  readonly inForce: Hallucination;
  /** The state that learns; it comes into force when the members have judged it. */
  readonly head: Hallucination;
  /** States that were in force before, newest first. */
  readonly earlier: readonly Hallucination[];
}

/** Options of `syncSharedMemory`: which shared model, and which of its states. */
export interface SyncOptions {
  /** Its name in genesis. Default: the first one. */
  readonly model?: string;
  /** Waits until the network has learned so many rounds. Default: 0. */
  readonly round?: number;
  /** The states after this commit, one of the last 200: the same at every node. Default: the newest one that is certified. */
  readonly commit?: number;
  /** How long to wait, in milliseconds. Default: 30 000. */
  readonly timeout?: number;
}

/** The states of a shared model after a certified commit. The proof was checked. */
export interface ProvenMemory extends Pick<SharedMemory, 'inForce' | 'head'> {
  readonly model: string;
  readonly commit: number;
  /** For `Verifier.verifyModel` and `pq verify`. */
  readonly proof: Uint8Array;
  /** If an agent has waited in vain for the first adopted state: the reason, and what to try. The proof does not cover it. */
  readonly problem?: string;
}

export function memoryOf({ spec, inForce, head, earlier }: SharedModel): SharedMemory {
  const told = ({ state, hash }: SharedModel['head']): Hallucination => hallucinationOf(spec.name, state, hash);
  return { inForce: told(inForce), head: told(head), earlier: earlier.map(told) };
}

/**
 * Asks until the states are there. `ask` gets a proof, empty if there is none yet, and has it checked. Throws what `ask` throws, and
 * `MODEL_UNPROVEN` when the time is over.
 */
export async function syncMemory(
  { model = '', round = 0, commit = 0, timeout = DEFAULT_TIMEOUT_MS }: SyncOptions,
  ask: (model: string, commit: number, check: CheckMemory) => Promise<ProvenMemory | null>,
): Promise<ProvenMemory> {
  const untilMs = performance.now() + requireTimeout(timeout);
  let learned = 0;
  const check: CheckMemory = async (proof, verify) => {
    if (proof.length === 0) return null;
    learned = decodeModelProof(proof).head.round;
    if (learned < round) return null;
    const shown = await verify(proof);
    const isAsked = (model === '' || shown.model === model) && (commit === 0 || shown.commit.index === commit);
    if (!isAsked) throw new PqError('PROOF_MODEL', 'The node answered with another model than the one asked for.');
    return { model: shown.model, commit: shown.commit.index, inForce: shown.inForce, head: shown.head, proof };
  };
  for (let pauseMs = PAUSE_MIN_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
    const memory = await ask(model, commit, check);
    if (memory !== null) return memory;
    if (performance.now() >= untilMs) {
      const message =
        round > learned
          ? `The network has learned ${learned} rounds, not ${round}. More than two thirds of the members need records of both labels, with the fields that the model reads.`
          : 'The node has no certified commit with this model yet, or none so old any more: propose something, or ask for a newer one.';
      throw new PqError('MODEL_UNPROVEN', message, { model, round, commit });
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Null: the states are not there yet. */
export type CheckMemory = (
  proof: Uint8Array,
  verify: (proof: Uint8Array) => Promise<VerifiedModel>,
) => Promise<ProvenMemory | null>;
