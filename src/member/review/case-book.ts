/**
 * The open cases of a node, in memory and in its store, and the notes that it keeps of ended ones.
 *
 * A member that fetches its history after the records were deleted cannot tell which ids had the same record. It shows a case for each id.
 */
import type { Answer } from '../../app/ruling-format.ts';
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { type Cursor, compareCursors } from '../../node/archive/segment.ts';
import type { Store } from '../../store/store.ts';
import type { Named } from './causes.ts';
import { readValue, type StoredValues, writeValue } from './stored.ts';

/** The format of the stored cases, notes and findings. Release 0.1.0-c wrote format 1, and did not name it. */
export const REVIEW_FORMAT = 2;
const NO_CASES: ReadonlySet<Case> = new Set();

export interface Finding {
  readonly answer: Answer;
  readonly source: 'VOTE' | 'MODEL' | 'PERSON';
  /** A person's finding has the name of the client, the system time and a note. Format 1 has no time. */
  readonly by?: string;
  readonly atMs?: number;
  readonly note?: string;
  /** The ids of the objections that a person's approval covers. Releases up to 0.8.0 did not note them. */
  readonly seen?: readonly string[];
}

/** The case of one record, as it is stored. Ids and hashes are hex. Call {@link CaseBook.save} after a change. */
export interface Case {
  /** The id of the record's first undecided proposal. */
  readonly id: string;
  readonly kind: string;
  readonly keyHash: string | undefined;
  /** The hash of the record's text, if it has a key and this node has its body. */
  readonly textHash: string | undefined;
  /** The place of that proposal's decision. */
  readonly cursor: Cursor;
  /** The commit time from which its deadline is counted. */
  readonly openedMs: number;
  /** The member in whose share of the queue it is. */
  readonly proposer: string;
  /** The member that proposed the record, if that is another one. */
  readonly sender?: string;
  /** The ruling that ended the previous case of the record. */
  readonly earlier?: string | undefined;
  /** The commit time of the record's first undecided proposal, if people may have answered before this case opened. */
  readonly priorMs?: number | undefined;
  /** Further undecided ids of the record. Each gets a rejecting ruling of its own, so that a verifier needs no record to check it. */
  copies?: string[];
  /** The next source of a finding. `first`: earlier findings and the first vote. `voting`: the voting models. `slow`: the slow ones. */
  ask: 'first' | 'voting' | 'slow' | undefined;
  finding: Finding | undefined;
  /** The beginning of the id of the policy whose vote has last approved the record. Releases up to 0.8.0 did not note it. */
  approvedBy?: string | undefined;
  /** The last answers of this member's checks, while one of them objects. Releases up to 0.8.0 ignore them. */
  objections?: readonly Named[] | undefined;
  isVetoed?: boolean;
  /** A ruling has approved the record, which has yet to claim its key. */
  isClaiming?: boolean;
  /** A ruling has rejected the record. These ids still lack theirs. */
  unruled?: string[];
}

/** The facts about one id that only the bodies of records show. They are noted so that they outlive the bodies. */
export interface Note {
  /** The id of the case that it belongs to, unless it is that id itself. */
  readonly case?: string;
  /** Validators proposed or approved it because of a ruling. */
  readonly isClaim?: boolean;
  /** In the note on a ruling, this is the id of the ruled record. */
  readonly of?: string;
  /** The following fields are those of a case's own id. `ruled`: the id that its first ruling names, if that is another one. */
  readonly ruled?: string;
  readonly earlier?: string;
  readonly openedMs?: number;
  /** Another record has taken the key. */
  readonly isLost?: boolean;
}

/** The terms on which this node reviews a kind. */
export interface Terms {
  readonly withinMs: number;
  readonly limit: number;
  /** The setting `sender`. See `senders.ts`. */
  readonly needsSender?: boolean | undefined;
}

export interface Head {
  format?: number;
  /** The last decision of the archive that was read. */
  cursor?: Cursor;
  /** Decisions up to here were read in format 1, and have no notes. */
  unnoted?: Cursor;
  /** How far the migration from format 1 has added the missing notes on rulings. */
  renoted?: Cursor;
  /** The kinds whose reviews have begun. They stay, also if the setting is removed. */
  kinds: Record<string, Terms>;
  /** The last decision that was read for a kind, where that lies after {@link cursor}. */
  readTo?: Record<string, Cursor>;
  slots: number;
}

/** The head and the cases in a store, by their slots. Throws `STORE_FORMAT`. */
export function readCases(store: Pick<Store, 'getMeta'>): { head: Head; slots: (Case | undefined)[] } {
  const head = readValue<Head>(store, 'head') ?? { format: REVIEW_FORMAT, kinds: {}, slots: 0 };
  if ((head.format ?? 1) > REVIEW_FORMAT) {
    const message = `The reviews in the store have format ${head.format}, and this release reads up to ${REVIEW_FORMAT}: use the release that wrote them.`;
    throw new PqError('STORE_FORMAT', message, { found: head.format, expected: REVIEW_FORMAT });
  }
  return { head, slots: Array.from({ length: head.slots }, (_, slot) => readValue<Case>(store, `case/${slot}`)) };
}

/** The name under which the case of a record and the findings on it are found. */
export function recordName({ textHash, id }: Pick<Case, 'textHash' | 'id'>): string {
  return textHash ?? id;
}

/** Each case has a numbered slot in the store, which a later case uses again. */
export class CaseBook {
  readonly head: Head;
  readonly #store: StoredValues;
  readonly #rulingKeyOf: (id: string) => Uint8Array;
  /** In the order in which they were opened. */
  readonly #cases = new Map<string, Case>();
  readonly #slots = new Map<Case, number>();
  readonly #free: number[] = [];
  /** The cases that no ruling has rejected: by the key's hash, by the text's hash, and by kind and proposer. */
  readonly #byKey = new Map<string, Set<Case>>();
  readonly #byText = new Map<string, Case>();
  readonly #shares = new Map<string, Set<Case>>();
  readonly #byRulingKey = new Map<string, string>();

  constructor(store: StoredValues, rulingKeyOf: (id: string) => Uint8Array) {
    this.#store = store;
    this.#rulingKeyOf = rulingKeyOf;
    const { head, slots } = readCases(store);
    this.head = head;
    for (const [slot, stored] of slots.entries()) {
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

  /** The case that has this id, or to which it belongs. */
  get(id: string): Case | undefined {
    return this.#cases.get(id) ?? (this.size === 0 ? undefined : this.#cases.get(this.noteOn(id).case ?? ''));
  }

  underKey(keyHash: Uint8Array): ReadonlySet<Case> {
    return (this.#byKey.size > 0 && this.#byKey.get(toHex(keyHash))) || NO_CASES;
  }

  get hasKeys(): boolean {
    return this.#byKey.size > 0;
  }

  withText(textHash: string | undefined): Case | undefined {
    return this.#byText.get(textHash ?? '');
  }

  /** The id of the open case whose rulings have this key. */
  withRulingKey(keyHash: Uint8Array): string | undefined {
    return this.#byRulingKey.get(toHex(keyHash));
  }

  /** The cases in a member's share of the queue of a kind, the oldest first. */
  shareOf(kind: string, proposer: string): ReadonlySet<Case> {
    return this.#shares.get(`${kind} ${proposer}`) ?? NO_CASES;
  }

  termsOf(kind: string): Terms | undefined {
    return Object.hasOwn(this.head.kinds, kind) ? this.head.kinds[kind] : undefined;
  }

  /** True if the decision at a cursor was read for the reviews of a kind. */
  hasRead(kind: string, cursor: Cursor): boolean {
    const { cursor: last, readTo = {} } = this.head;
    const marks = [last, Object.hasOwn(readTo, kind) ? readTo[kind] : undefined];
    return marks.some((mark) => mark !== undefined && compareCursors(cursor, mark) <= 0);
  }

  noteOn(id: string): Note {
    return readValue<Note>(this.#store, `id/${id}`) ?? {};
  }

  note(id: string, more: Note): void {
    writeValue(this.#store, `id/${id}`, { ...this.noteOn(id), ...more });
  }

  add(added: Case): void {
    const isNewSlot = this.#free.length === 0;
    this.#slots.set(added, this.#free.pop() ?? this.head.slots++);
    if (isNewSlot) this.saveHead();
    this.#index(added);
    this.save(added);
  }

  save(changed: Case): void {
    if (changed.unruled !== undefined) this.#release(changed);
    writeValue(this.#store, `case/${this.#slots.get(changed)!}`, changed);
  }

  remove(removed: Case): void {
    const slot = this.#slots.get(removed)!;
    writeValue(this.#store, `case/${slot}`, undefined);
    this.#free.push(slot);
    this.#slots.delete(removed);
    this.#cases.delete(removed.id);
    this.#byRulingKey.delete(toHex(this.#rulingKeyOf(removed.id)));
    this.#release(removed);
  }

  saveHead(): void {
    writeValue(this.#store, 'head', this.head);
  }

  #index(each: Case): void {
    const { id, kind, proposer, keyHash, textHash } = each;
    this.#cases.set(id, each);
    this.#byRulingKey.set(toHex(this.#rulingKeyOf(id)), id);
    if (each.unruled !== undefined) return;
    addTo(this.#shares, `${kind} ${proposer}`, each);
    if (keyHash !== undefined) addTo(this.#byKey, keyHash, each);
    if (textHash !== undefined) this.#byText.set(textHash, each);
  }

  /** Frees the case's place in the queue, and lets its record get another case. */
  #release(each: Case): void {
    const { kind, proposer, keyHash = '', textHash = '' } = each;
    deleteFrom(this.#shares, `${kind} ${proposer}`, each);
    deleteFrom(this.#byKey, keyHash, each);
    if (this.#byText.get(textHash) === each) this.#byText.delete(textHash);
  }
}

export function senderOf({ sender, proposer }: Case): string {
  return sender ?? proposer;
}

/** True until a ruling has answered a case. */
export function awaitsRuling({ isClaiming, unruled }: Case): boolean {
  return isClaiming !== true && unruled === undefined;
}

function addTo(sets: Map<string, Set<Case>>, name: string, added: Case): void {
  sets.set(name, (sets.get(name) ?? new Set<Case>()).add(added));
}

function deleteFrom(sets: Map<string, Set<Case>>, name: string, deleted: Case): void {
  const set = sets.get(name);
  if (set?.delete(deleted) && set.size === 0) sets.delete(name);
}
