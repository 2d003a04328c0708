import { concatBytes, free } from '../bytes.ts';

/** A piece is complete once it has this many bytes. */
const PIECE_BYTES = 256 * 1024;

/**
 * Encodes the elements of a state as they are now, piece by piece, while the state goes on changing. New elements are added after
 * these. Before an element changes, {@link keep} must be called, so that its old value can be encoded.
 */
export class StateView<Element> {
  readonly #elements: Iterator<Element>;
  readonly #count: number;
  readonly #encode: (element: Element) => Uint8Array;
  /** Encodings of elements that changed since, by position. */
  readonly #kept = new Map<number, Uint8Array>();
  #next = 0;

  /** `elements`: the elements in order, read when they are needed. The first `count` belong to the view. `encode` returns a new array. */
  constructor(elements: Iterator<Element>, count: number, encode: (element: Element) => Uint8Array) {
    this.#elements = elements;
    this.#count = count;
    this.#encode = encode;
  }

  /** True when everything is encoded, so that changes no longer matter. */
  get isDone(): boolean {
    return this.#next >= this.#count;
  }

  /** Must be called before the element at `position` changes. */
  keep(position: number, element: Element): void {
    if (position < this.#next || position >= this.#count || this.#kept.has(position)) return;
    this.#kept.set(position, this.#encode(element));
  }

  /** The next elements, about 256 KB of them. */
  piece(): Uint8Array {
    const parts: Uint8Array[] = [];
    for (let bytes = 0; bytes < PIECE_BYTES && !this.isDone; this.#next++) {
      const { value } = this.#elements.next() as IteratorYieldResult<Element>;
      const part = this.#kept.get(this.#next) ?? this.#encode(value);
      this.#kept.delete(this.#next);
      parts.push(part);
      bytes += part.length;
    }
    return parts.length === 1 ? parts[0]! : concatBytes(...parts);
  }
}

/** The views of one state that are being encoded. */
export class StateViews<Element> {
  readonly #views = new Set<StateView<Element>>();

  /** Must be called before the element at `position` changes. */
  keep(position: number, element: Element): void {
    for (const view of this.#views) view.keep(position, element);
  }

  /** A snapshot of `head`, then the elements of `view`. The view ends when it is encoded or closed. */
  open(head: Uint8Array, view: StateView<Element>): StateSnapshot {
    this.#views.add(view);
    return { pieces: this.#pieces(head, view), close: () => void this.#views.delete(view) };
  }

  *#pieces(head: Uint8Array, view: StateView<Element>): Generator<Uint8Array> {
    yield head;
    while (this.#views.has(view) && !view.isDone) yield view.piece();
    this.#views.delete(view);
  }
}

/** A state as it was at one moment, in pieces of about 256 KB that are made on demand. */
export interface StateSnapshot {
  /** Can be read once. The application may go on between two pieces. Each piece is a new array, which the reader may free. */
  readonly pieces: Iterable<Uint8Array>;
  /** Must be called if the pieces are not read to the end. Until then, old values are kept for them. */
  close(): void;
}

/** A piece with one byte in front of it. Frees the piece, because the copies of a large state would else take tens of megabytes. */
export function taggedPiece(tag: number, piece: Uint8Array): Uint8Array {
  const tagged = concatBytes(Uint8Array.of(tag), piece);
  free(piece);
  return tagged;
}
