/** One state of a model that the members of a network train together: a hallucination that the network agrees on. */
import { toHex, utf8 } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { byteList, container, list, uint, vector } from '../ssz-types.ts';

export interface ModelState {
  /** Learning rounds since genesis. */
  readonly round: number;
  /** Hash of the state that this one was learned from; zeros in round 0. */
  readonly parent: Uint8Array;
  /** Commit time of the round, in milliseconds. */
  readonly timeMs: number;
  /** Places in the committee of the members whose gradients took part, ascending. */
  readonly contributors: readonly number[];
  /** Agreed examples that the network held then. */
  readonly evidence: number;
  /** The last one is the bias. */
  readonly weights: Float32Array;
}

/** A state of a shared model that the network has agreed on. */
export interface Hallucination extends Omit<ModelState, 'parent'> {
  /** Name of the model in genesis. */
  readonly model: string;
  /** Hash of the state, hex: the same on every validator. */
  readonly hash: string;
  /** Hash of the state that it was learned from, hex; zeros in round 0. */
  readonly parent: string;
}

const DIGEST_BYTES = 32;
const MAX_CONTRIBUTORS = 128;
const MAX_WEIGHTS = 4097;
const PREFIX = utf8('pq/model-state/1');
const STATE = container<Omit<ModelState, 'weights'> & { readonly weights: Uint8Array }>({
  round: uint(32),
  parent: vector(DIGEST_BYTES),
  timeMs: uint(64),
  evidence: uint(32),
  contributors: list(uint(16), MAX_CONTRIBUTORS),
  weights: byteList(4 * MAX_WEIGHTS),
});

export function firstState(weights: Float32Array, timeMs: number): ModelState {
  const parent = new Uint8Array(DIGEST_BYTES);
  return { round: 0, parent, timeMs, contributors: [], evidence: 0, weights };
}

export function encodeState(state: ModelState): Uint8Array {
  return STATE.encode({ ...state, weights: bytesOf(state.weights) });
}

/**
 * Decodes a state. `weights`: the number of weights that it must have, if given. Throws `SSZ_…`, and `MODEL_STATE` for another number of
 * weights, or for weights that are not finite.
 */
export function decodeState(bytes: Uint8Array, weights?: number): ModelState {
  const { round, parent, timeMs, contributors, evidence, weights: encoded } = STATE.decode(bytes);
  const numbers = floatsOf(encoded, weights ?? Math.floor(encoded.length / 4));
  return { round, parent: Uint8Array.from(parent), timeMs, contributors, evidence, weights: numbers };
}

/** The hash that identifies a state of the model `name`. */
export function stateHash(kernels: Kernels, name: string, state: ModelState): Uint8Array {
  return kernels.sha3_256(PREFIX, utf8(`${name}\0`), encodeState(state));
}

/** `hash`: the result of {@link stateHash}. */
export function hallucinationOf(model: string, state: ModelState, hash: Uint8Array): Hallucination {
  return { model, ...state, hash: toHex(hash), parent: toHex(state.parent) };
}

/** Little-endian, as on every machine that this runs on. */
export function bytesOf(numbers: Float32Array): Uint8Array {
  return new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength).slice();
}

/** Throws `MODEL_STATE` unless there are `length` finite numbers. */
export function floatsOf(bytes: Uint8Array, length: number): Float32Array {
  const numbers = bytes.length === 4 * length ? new Float32Array(Uint8Array.from(bytes).buffer) : null;
  if (numbers?.every(Number.isFinite)) return numbers;
  throw new PqError('MODEL_STATE', `The state of a shared model has ${length} finite weights: this is none.`, {
    length,
  });
}
