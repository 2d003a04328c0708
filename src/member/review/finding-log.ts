/**
 * The findings that people have given at this member. They belong to records, so they outlive cases, and they move to a home with new keys.
 *
 * Cases need no backup, because every member derives the same cases from its archive. A finding exists only at the member that gave it.
 */
import type { Answer } from '../../app/ruling-format.ts';
import type { Store } from '../../store/store.ts';
import { type Case, REVIEW_FORMAT, readCases, recordName } from './case-book.ts';
import { MAX_KEPT_FINDINGS, MAX_SHOWN_FINDINGS } from './limits.ts';
import { readValue, type StoredValues, writeValue } from './stored.ts';

/** A person's finding as it is stored. */
export interface PersonFinding {
  /** See `recordName`. */
  readonly record: string;
  readonly keyHash: string | undefined;
  /** The id of the case, and the ruling that came before it. */
  readonly case: string;
  readonly earlier: string | undefined;
  readonly answer: Answer;
  readonly by: string;
  /** System time. Absent if release 0.1.0-c took the finding. */
  readonly atMs?: number | undefined;
  readonly note?: string | undefined;
  readonly seen?: readonly string[] | undefined;
  /** The name, or else the type, of each overruled cause. */
  readonly overruled?: readonly string[];
  /** The key of the earlier home that has handed it on. Empty if it came from a copy: a person may have replaced it since. */
  readonly via?: string;
  /** The number of findings on its record that were given later, but reached this home first. */
  readonly before?: number | undefined;
}

interface LogHead {
  /** The findings so far. Finding `n` is in slot `n % MAX_KEPT_FINDINGS`. */
  count: number;
  /** The member's keys whose findings are all here, because they signed in this home or were handed on: see {@link keyName}. */
  keys: string[];
  /** Findings from before this time are lost, unless their case was open here ever since. */
  lostUpToMs: number;
  /** True from a hand-over until the open cases have got their findings again. */
  hasNews?: boolean;
}

/** The findings of the home that had a member's previous keys. */
export interface PreviousFindings {
  readonly findings: readonly PersonFinding[];
  readonly keys: readonly string[];
  readonly lostUpToMs: number;
}

/** A short name of a public key, which is given in hex. */
export function keyName(publicKey: string): string {
  return publicKey.slice(0, 64);
}

/**
 * Reads the findings in the store of another home. `publicKey`: that home's key, hex. Undefined if its store may be an old copy: a person
 * may have replaced its findings then, so its approvals are shown, but are no votes. `nowMs`: the system time.
 */
export function previousFindingsIn(
  store: Pick<Store, 'getMeta'>,
  publicKey: string | undefined,
  nowMs: number,
): PreviousFindings {
  const { head, slots } = readCases(store);
  const { count, keys, lostUpToMs } = readHead(store);
  const logged = Array.from(keptNumbers(count), (number) => readFinding(store, number));
  const names = new Set(logged.map(({ record }) => record));
  const open = slots.flatMap((each) => (each && !names.has(recordName(each)) && findingIn(each)) || []);
  const via = keyName(publicKey ?? '');
  const findings = [...logged, ...open].map((finding) => ({ ...finding, via: via && (finding.via ?? via) }));
  if (publicKey === undefined) return { findings, keys: [], lostUpToMs: 0 };
  return { findings, keys: [...keys, via], lostUpToMs: head.format === REVIEW_FORMAT ? lostUpToMs : nowMs };
}

/** The finding of a case in the form of the log, if a person gave it. */
export function findingIn(open: Case): PersonFinding | undefined {
  if (open.finding?.source !== 'PERSON') return undefined;
  const { answer, by = '', atMs, note, seen } = open.finding;
  const { id, keyHash, earlier } = open;
  return { record: recordName(open), keyHash, case: id, earlier, answer, by, atMs, note, seen };
}

export class FindingLog {
  readonly #store: StoredValues;
  readonly #head: LogHead;
  /** The numbers of the newest findings on each record, the oldest first. */
  readonly #numbers = new Map<string, number[]>();
  /** The record of each case that has a finding. It is needed once the record's body is deleted. */
  readonly #records = new Map<string, string>();
  /** The beginnings of the keys' hashes of rejected records. Every vote on a record with a key looks here first. */
  readonly #rejectedKeys = new Set<number>();

  constructor(store: StoredValues) {
    this.#store = store;
    this.#head = readHead(store);
    for (const number of keptNumbers(this.#head.count)) this.#index(number, readFinding(store, number));
  }

  get lostUpToMs(): number {
    return this.#head.lostUpToMs;
  }

  /** True if the home with this key has handed on all its findings. */
  hasAllOf(publicKey: string): boolean {
    return this.#head.keys.includes(keyName(publicKey));
  }

  /** Notes that a key signs in this home, so that its findings still count after a change of keys. */
  noteOwnKey(publicKey: string): void {
    if (this.hasAllOf(publicKey)) return;
    this.#head.keys.push(keyName(publicKey));
    this.loseUpTo(0);
  }

  /** The newest findings on a record, the oldest first. */
  on(record: string): PersonFinding[] {
    return (this.#numbers.get(record) ?? []).map((number) => readFinding(this.#store, number));
  }

  recordOf(caseId: string): string | undefined {
    return this.#records.get(caseId);
  }

  lastOn(record: string): PersonFinding | undefined {
    const number = this.#numbers.get(record)?.at(-1);
    return number === undefined ? undefined : readFinding(this.#store, number);
  }

  /** False if no person has rejected a record under this key. */
  mayHaveRejected(keyHash: Uint8Array): boolean {
    return this.#rejectedKeys.has((keyHash[0]! << 16) | (keyHash[1]! << 8) | keyHash[2]!);
  }

  get hasRejectedKeys(): boolean {
    return this.#rejectedKeys.size > 0;
  }

  add(finding: PersonFinding): void {
    const number = this.#head.count++;
    if (number >= MAX_KEPT_FINDINGS) this.#forget(number - MAX_KEPT_FINDINGS);
    writeValue(this.#store, `finding/${number % MAX_KEPT_FINDINGS}`, finding);
    this.#index(number, finding);
    this.loseUpTo(0);
  }

  /** Adds the findings of another home that this one lacks. On a record that was answered in both, the later finding holds. */
  inherit({ findings, keys, lostUpToMs }: PreviousFindings): void {
    const nameOf = ({ record, case: id, answer, by, atMs, note }: PersonFinding): string =>
      JSON.stringify([record, id, answer, by, atMs, note]);
    const numbers = [...keptNumbers(this.#head.count)];
    const own = new Map(numbers.map((number) => [nameOf(readFinding(this.#store, number)), number]));
    const theirs = new Set(findings.map(nameOf));
    // A full log has dropped the findings before the first one that both have.
    const first = numbers[0]
      ? Math.max(
          0,
          findings.findIndex((each) => own.has(nameOf(each))),
        )
      : 0;
    this.#head.hasNews = true;
    this.loseUpTo(0);
    for (const finding of findings) {
      const number = own.get(nameOf(finding));
      if (number === undefined || !finding.via) continue;
      const kept = readFinding(this.#store, number);
      if (kept.via === '')
        writeValue(this.#store, `finding/${number % MAX_KEPT_FINDINGS}`, { ...kept, via: finding.via });
    }
    for (const finding of findings.slice(first).filter((each) => !own.has(nameOf(each)))) {
      const later = this.on(finding.record).filter(
        (each) => !theirs.has(nameOf(each)) && (each.atMs ?? 0) >= (finding.atMs ?? 0),
      );
      this.add({ ...finding, before: later.length + (finding.before ?? 0) || undefined });
    }
    this.#head.keys = [...new Set([...this.#head.keys, ...keys])];
    this.loseUpTo(lostUpToMs);
  }

  /** Call it if an earlier home is lost. A person may have replaced any finding there. */
  distrustEarlierHomes(): void {
    Object.assign(this.#head, { keys: [], hasNews: true });
    this.loseUpTo(0);
  }

  /** Calls `review` if other homes' findings have come or lost their trust since the last call. */
  onNews(review: () => void): void {
    if (!this.#head.hasNews) return;
    review();
    delete this.#head.hasNews;
    this.loseUpTo(0);
  }

  /** Notes that findings from before a time may be missing. */
  loseUpTo(timeMs: number): void {
    this.#head.lostUpToMs = Math.max(this.#head.lostUpToMs, timeMs);
    writeValue(this.#store, 'findings', this.#head);
  }

  #index(number: number, { record, keyHash, answer, case: id, before = 0 }: PersonFinding): void {
    if (record !== id) this.#records.set(id, record);
    const numbers = this.#numbers.get(record) ?? [];
    this.#numbers.set(
      record,
      numbers.toSpliced(Math.max(0, numbers.length - before), 0, number).slice(-MAX_SHOWN_FINDINGS),
    );
    if (keyHash !== undefined && answer === 'reject') this.#rejectedKeys.add(Number.parseInt(keyHash.slice(0, 6), 16));
  }

  #forget(number: number): void {
    const { record, atMs = 0, case: id } = readFinding(this.#store, number);
    const later = (this.#numbers.get(record) ?? []).filter((each) => each > number);
    if (!later.some((each) => readFinding(this.#store, each).case === id)) this.#records.delete(id);
    if (later.length > 0) this.#numbers.set(record, later);
    else {
      this.#numbers.delete(record);
      this.#head.lostUpToMs = Math.max(this.#head.lostUpToMs, atMs);
    }
  }
}

function readHead(store: Pick<Store, 'getMeta'>): LogHead {
  return readValue<LogHead>(store, 'findings') ?? { count: 0, keys: [], lostUpToMs: 0 };
}

function readFinding(store: Pick<Store, 'getMeta'>, number: number): PersonFinding {
  return readValue<PersonFinding>(store, `finding/${number % MAX_KEPT_FINDINGS}`)!;
}

function* keptNumbers(count: number): Generator<number> {
  for (let number = Math.max(0, count - MAX_KEPT_FINDINGS); number < count; number++) yield number;
}
