/** The parts of a shared model's state, with their encodings and digests. */
import { equalBytes, utf8 } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { MAX_VALIDATORS } from '../../protocol/constants.ts';
import {
  bytesOf,
  decodeState,
  encodeState,
  floatsOf,
  type ModelState,
  stateHash,
} from '../../protocol/proofs/model-state.ts';
import { refuseSnapshot } from '../snapshot-error.ts';
import { readSource } from './agreed-features.ts';
import type { Example } from './evidence.ts';
import { frames, unframe } from './frames.ts';
import { type SharedModelSpec, weightsOf } from './model-spec.ts';

/** A state of the model together with its hash. */
export interface NamedState {
  readonly state: ModelState;
  readonly hash: Uint8Array;
}

/** An encoded gradient that was approved for the head. */
export interface Gathered {
  /** Place in the committee. */
  readonly author: number;
  readonly code: Uint8Array;
}

/**
 * All parts of a shared model. They are immutable: a new value replaces the old one. So digests can be kept, and a snapshot can
 * be written while the model goes on learning.
 */
export interface ModelParts {
  readonly inForce: NamedState;
  readonly head: NamedState;
  /** The last head whose round was a multiple of `ADOPTION_ROUNDS`, until it comes into force. */
  readonly candidate: NamedState | null;
  /** States that were in force before, newest first. */
  readonly earlier: readonly NamedState[];
  readonly gathered: readonly Gathered[];
  readonly examples: readonly Example[];
  /** Velocity of the gradient of the agreed examples. */
  readonly reference: Float32Array;
}
export type Part = keyof ModelParts;

/** In the order of the root. Proofs rely on the places of the first two. */
export const PARTS = ['inForce', 'head', 'candidate', 'earlier', 'gathered', 'examples', 'reference'] as const;

export function encodePart(parts: ModelParts, part: Part): Uint8Array {
  switch (part) {
    case 'inForce':
    case 'head':
    case 'candidate': {
      const named = parts[part];
      return named === null ? new Uint8Array(0) : encodeState(named.state);
    }
    case 'earlier':
      return frames(parts.earlier.map(({ state }) => encodeState(state)));
    case 'gathered':
      return frames(parts.gathered.map(encodeGathered));
    case 'examples':
      return frames(parts.examples.map(encodeExample));
    case 'reference':
      return bytesOf(parts.reference);
  }
}

/** Decodes the parts, which must be in the order of {@link PARTS}. Throws `APP_SNAPSHOT_INVALID` and `SSZ_…`. */
export function decodeParts(kernels: Kernels, spec: SharedModelSpec, pieces: readonly Uint8Array[]): ModelParts {
  if (pieces.length !== PARTS.length) refuseSnapshot('length');
  const [inForce, head, candidate, earlier, gathered, examples, reference] = pieces as Uint8Array[];
  const weights = weightsOf(spec);
  const read = (bytes: Uint8Array): NamedState => named(kernels, spec, decodeState(bytes, weights));
  return {
    inForce: read(inForce!),
    head: read(head!),
    candidate: candidate!.length === 0 ? null : read(candidate!),
    earlier: unframe(earlier!).map(read),
    gathered: unframe(gathered!).map(decodeGathered),
    examples: unframe(examples!).map((bytes) => decodeExample(spec, bytes)),
    reference: floatsOf(reference!, weights),
  };
}

export function named(kernels: Kernels, { name }: SharedModelSpec, state: ModelState): NamedState {
  return { state, hash: stateHash(kernels, name, state) };
}

/**
 * Digests of the parts. The digest of a list is the hash of the digests of its items, and each item is hashed once. Otherwise a
 * liar could make every node hash megabytes with every commit, by adding one item to each list.
 */
export class PartDigests {
  readonly #kernels: Kernels;
  readonly #known = new WeakMap<object, Uint8Array>();

  constructor(kernels: Kernels) {
    this.#kernels = kernels;
  }

  /** In the order of {@link PARTS}. */
  of(parts: ModelParts): Uint8Array[] {
    return PARTS.map((part) => {
      const value = parts[part];
      if (value === null) return this.#kernels.sha3_256(new Uint8Array(0));
      return this.#of(value, () => {
        if (part === 'gathered') return this.#list(parts.gathered, encodeGathered);
        if (part === 'examples') return this.#list(parts.examples, encodeExample);
        return this.#kernels.sha3_256(encodePart(parts, part));
      });
    });
  }

  #list<Item extends object>(items: readonly Item[], encode: (item: Item) => Uint8Array): Uint8Array {
    return this.#kernels.sha3_256(...items.map((item) => this.#of(item, () => this.#kernels.sha3_256(encode(item)))));
  }

  #of(value: object, make: () => Uint8Array): Uint8Array {
    const digest = this.#known.get(value) ?? make();
    this.#known.set(value, digest);
    return digest;
  }
}

function encodeGathered({ author, code }: Gathered): Uint8Array {
  return frames([Uint8Array.of(author), code]);
}

function decodeGathered(bytes: Uint8Array): Gathered {
  const [author, code] = unframe(bytes);
  if (author?.length !== 1 || author[0]! >= MAX_VALIDATORS || code === undefined) return refuseSnapshot('gradients');
  return { author: author[0]!, code: Uint8Array.from(code) };
}

function encodeExample({ author, proposal, reject, source }: Example): Uint8Array {
  return frames([Uint8Array.of(author, Number(reject)), proposal, utf8(JSON.stringify(source))]);
}

function decodeExample({ features }: SharedModelSpec, bytes: Uint8Array): Example {
  const [head, proposal, json] = unframe(bytes);
  const source = json === undefined ? null : readSource(features, new TextDecoder().decode(json));
  if (head?.length !== 2 || proposal === undefined || source === null) return refuseSnapshot('examples');
  const example = { author: head[0]!, proposal: Uint8Array.from(proposal), reject: head[1] === 1, source };
  return equalBytes(encodeExample(example), bytes) ? example : refuseSnapshot('examples');
}
