/**
 * Tells the cases that need their sender's approval. Each member chooses this for its own records, and announces the choice with its kinds.
 * Until a member's choice has been heard, its cases need it.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Consensus } from '../../consensus/consensus.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import { type Case, senderOf, type Terms } from './case-book.ts';
import { readValue, type StoredValues, writeValue } from './stored.ts';

/** The name in the store. Its number is the format. */
const NAME = 'senders/1';

interface SendersParts {
  readonly store: StoredValues;
  readonly consensus: Pick<Consensus, 'committee' | 'self' | 'authorsOf'>;
  /** This member's terms of each kind, also before its reviews have begun. */
  readonly terms: () => Readonly<Record<string, Terms>>;
}

/** No kind has a colon, so these words are never taken for kinds. */
const wordOf = (kind: string, isNeeded: boolean): string => `${kind}:${isNeeded ? 'sender' : 'any'}`;

export class Senders {
  readonly #parts: SendersParts;
  /** The last words of each member, by its name. They are stored, because a member that is down keeps its veto. */
  readonly #words: Map<string, readonly string[]>;

  constructor(parts: SendersParts) {
    this.#parts = parts;
    this.#words = new Map(readValue<[string, string[]][]>(parts.store, NAME));
  }

  get ownWords(): string[] {
    return Object.entries(this.#parts.terms()).map(([kind, { needsSender = true }]) => wordOf(kind, needsSender));
  }

  /** Takes the words that a peer has announced. */
  note(peer: PeerNumber, announced: readonly string[]): void {
    const { store, consensus, terms } = this.#parts;
    const known = Object.keys(terms()).flatMap((kind) => [wordOf(kind, true), wordOf(kind, false)]);
    const words = known.filter((word) => announced.includes(word));
    for (const author of consensus.authorsOf([peer])) {
      const { name } = consensus.committee.validators[author]!;
      if (isDeepStrictEqual(words, this.#words.get(name) ?? [])) continue;
      this.#words.set(name, words);
      writeValue(store, NAME, [...this.#words]);
    }
  }

  /** `terms`: those of the case's kind. */
  isNeededFor(open: Case, { needsSender }: Terms): boolean {
    const { committee, self } = this.#parts.consensus;
    const sender = committee.validators.find(({ name }) => name === senderOf(open));
    if (sender === undefined) return false;
    if (sender.index === self) return needsSender !== false;
    return this.#words.get(sender.name)?.includes(wordOf(open.kind, false)) !== true;
  }
}
