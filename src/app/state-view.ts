import { concatBytes, free } from '../common/bytes.ts';

/** A piece is complete once it has this many bytes. */
const PIECE_BYTES = 256 * 1024;

/** A snapshot that is being encoded. The elements from `next` to `count` are still to come. */
interface View<Element> {
  readonly count: number;
  readonly encode: (element: Element) => Uint8Array;
  /** Encodings of elements that changed since, by position. */
  readonly kept: Map<number, Uint8Array>;
  next: number;
}

/**
 * Encodes the elements of a state as they are now, piece by piece, while the state goes on changing. New elements are added after
 * these. Before an element changes, {@link keep} must be called, so that its old value can be encoded.
 */
export class StateViews<Element> {
  readonly #views = new Set<View<Element>>();

  /** Must be called before the element at `position` changes. */
  keep(position: number, element: Element): void {
    for (const { next, count, kept, encode } of this.#views) {
      if (position >= next && position < count && !kept.has(position)) kept.set(position, encode(element));
    }
  }

  /**
   * A snapshot of `head`, then the first `count` of `elements`, which are read when they are needed. `encode` returns a new array.
   * The view ends when it is encoded or closed.
   */
  open(head: Uint8Array, elements: Iterator<Element>, count: number, encode: View<Element>['encode']): StateSnapshot {
    const view: View<Element> = { count, encode, kept: new Map(), next: 0 };
    this.#views.add(view);
    return { pieces: this.#pieces(head, elements, view), close: () => void this.#views.delete(view) };
  }

  *#pieces(head: Uint8Array, elements: Iterator<Element>, view: View<Element>): Generator<Uint8Array> {
    yield head;
    while (this.#views.has(view) && view.next < view.count) yield nextPiece(elements, view);
    this.#views.delete(view);
  }
}

/** The next elements, about 256 KB of them. */
function nextPiece<Element>(elements: Iterator<Element>, view: View<Element>): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let bytes = 0; bytes < PIECE_BYTES && view.next < view.count; view.next++) {
    const { value } = elements.next() as IteratorYieldResult<Element>;
    const part = view.kept.get(view.next) ?? view.encode(value);
    view.kept.delete(view.next);
    parts.push(part);
    bytes += part.length;
  }
  return parts.length === 1 ? parts[0]! : concatBytes(...parts);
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
