/** The open cases of a node, in memory and in its store. */
import type { Answer } from '../../app/ruling-format.ts';
import { utf8 } from '../../bytes.ts';
import type { Store } from '../../store/store.ts';
import type { Cursor } from '../archive/segment.ts';

const HEAD = 'review/head';
const FREE = new Uint8Array(1);

export interface Finding {
  readonly answer: Answer;
  readonly source: 'VOTE' | 'MODEL' | 'PERSON';
  /** The client that gave a person's finding. */
  readonly by?: string;
}

/** A case as it is stored. Ids and hashes are hex. Call {@link CaseBook.save} after a change. */
export interface Case {
  readonly id: string;
  readonly kind: string;
  readonly keyHash: string | undefined;
  /** The hash of the record's text, if it has a key. */
  readonly textHash: string | undefined;
  /** The place and the commit time of the record's decision. */
  readonly cursor: Cursor;
  readonly openedMs: number;
  readonly proposer: string;
  readonly client: string;
  /** The share that had no room for it. Only the proposer knows that of a client. */
  readonly overflow: 'proposer' | 'client' | undefined;
  /** The models that have not judged the record yet. `voting`: this node's first vote was not counted. */
  ask: 'voting' | 'slow' | undefined;
  finding: Finding | undefined;
  isVetoed?: boolean;
  /** A ruling has approved the record, which has yet to claim its key. */
  isClaiming?: boolean;
}

/** The terms on which this node reviews a kind. */
export interface Terms {
  readonly withinMs: number;
  readonly limit: number;
}

interface Head {
  /** The last decision of the archive that was read. */
  cursor?: Cursor;
  /** The kinds whose reviews have begun. They stay, also if the setting is removed. */
  kinds: Record<string, Terms>;
  slots: number;
}

/** Each case has a numbered slot in the store, which a later case uses again. */
export class CaseBook {
  readonly head: Head;
  readonly #store: Pick<Store, 'getMeta' | 'setMeta'>;
  /** In the order of their decisions. */
  readonly #cases = new Map<string, Case>();
  readonly #byKey = new Map<string, Case>();
  readonly #slots = new Map<Case, number>();
  readonly #free: number[] = [];
  readonly #counts = new Map<string, number>();

  constructor(store: Pick<Store, 'getMeta' | 'setMeta'>) {
    this.#store = store;
    this.head = this.#read<Head>(HEAD) ?? { kinds: {}, slots: 0 };
    for (let slot = 0; slot < this.head.slots; slot++) {
      const stored = this.#read<Case>(slotName(slot));
      if (stored === undefined) this.#free.push(slot);
      else this.#slots.set(stored, slot);
    }
    for (const each of [...this.#slots.keys()].sort((a, b) => compareCursors(a.cursor, b.cursor))) this.#index(each);
  }

  get size(): number {
    return this.#cases.size;
  }

  all(): IteratorObject<Case> {
    return this.#cases.values();
  }

  get(id: string): Case | undefined {
    return this.#cases.get(id);
  }

  underKey(keyHash: string): Case | undefined {
    return this.#byKey.get(keyHash);
  }

  termsOf(kind: string): Terms | undefined {
    return Object.hasOwn(this.head.kinds, kind) ? this.head.kinds[kind] : undefined;
  }

  /** The numbers of cases in a proposer's share, beyond it, and in the share of one of its clients. */
  countsOf(share: Pick<Case, 'kind' | 'proposer' | 'client'>): { held: number; beyond: number; ofClient: number } {
    const [held, beyond, ofClient] = countNames(share).map((name) => this.#counts.get(name) ?? 0);
    return { held: held!, beyond: beyond!, ofClient: ofClient! };
  }

  add(added: Case): void {
    const isNewSlot = this.#free.length === 0;
    this.#slots.set(added, this.#free.pop() ?? this.head.slots++);
    if (isNewSlot) this.saveHead();
    this.#index(added);
    this.save(added);
  }

  save(changed: Case): void {
    this.#store.setMeta(slotName(this.#slots.get(changed)!), utf8(JSON.stringify(changed)));
  }

  remove(removed: Case): void {
    const slot = this.#slots.get(removed)!;
    this.#store.setMeta(slotName(slot), FREE);
    this.#free.push(slot);
    this.#slots.delete(removed);
    this.#cases.delete(removed.id);
    if (removed.keyHash !== undefined) this.#byKey.delete(removed.keyHash);
    this.#count(removed, -1);
  }

  saveHead(): void {
    this.#store.setMeta(HEAD, utf8(JSON.stringify(this.head)));
  }

  #index(each: Case): void {
    this.#cases.set(each.id, each);
    if (each.keyHash !== undefined) this.#byKey.set(each.keyHash, each);
    this.#count(each, 1);
  }

  #count(each: Case, change: number): void {
    const [held, beyond, ofClient] = countNames(each);
    for (const name of each.overflow === 'proposer' ? [beyond] : [held, ofClient]) {
      const count = (this.#counts.get(name) ?? 0) + change;
      if (count === 0) this.#counts.delete(name);
      else this.#counts.set(name, count);
    }
  }

  #read<Value>(name: string): Value | undefined {
    const bytes = this.#store.getMeta(name);
    return bytes && bytes.length > FREE.length ? (JSON.parse(new TextDecoder().decode(bytes)) as Value) : undefined;
  }
}

export function compareCursors(a: Cursor, b: Cursor): number {
  return a.commit - b.commit || a.position - b.position;
}

function countNames({ kind, proposer, client }: Pick<Case, 'kind' | 'proposer' | 'client'>): [string, string, string] {
  return [`held ${kind} ${proposer}`, `beyond ${kind} ${proposer}`, JSON.stringify([kind, proposer, client])];
}

function slotName(slot: number): string {
  return `review/case/${slot}`;
}
