/** Knows why the records of this member's clients have no `YES`, and warns of a cause that stops many records. */
import { VERDICT } from '../../agent/opinion.ts';
import { RECEIPT } from '../../app/application.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import { type Cause, causeText } from '../../common/cause.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { Clock } from '../../node/clock.ts';
import type { Log } from '../../node/log.ts';
import type { Problem } from '../../node/problem.ts';
import type { VoteLog } from './vote-log.ts';

/** The causes of at least so many records stay in memory. Older ones are read from the log of votes. */
const REMEMBERED = 50_000;
/** Kinds that are watched. */
const MAX_NAMES = 256;
/** The counts of a kind are halved after so many records, so that they describe the recent ones. */
const RECENT_RECORDS = 400;
const MIN_STOPPED = 20;
/** A warning ends after this time without such a record, and is not logged again before. Milliseconds. */
const WARNING_MS = 3_600_000;

/** The share of a kind's records from which a cause is reported, and the advice. A rule is meant to stop some records. */
const WATCHED: Partial<Record<Cause['code'], readonly [share: number, advice: string]>> = {
  VETO: [0.5, 'Check this rule and its lists.'],
  RULE_REJECTS: [0.5, 'Check this rule and its lists.'],
  COMPETING: [
    0.1,
    'Look for open cases of these customers, for a member without this limit, and for large payments that only another limit stops.',
  ],
  RULE_ASKS: [0.5, 'Check this rule and its lists.'],
  RULE_FAILED: [0.1, 'pq explain shows why it cannot be computed.'],
  SCHEMA: [0.1, "Compare your schema with the senders' schemas."],
  FIELD_UNUSABLE: [
    0.1,
    "Let the senders write this field as in training, or train the model on such records. If the field is a window or the record's time, pq explain shows the problem.",
  ],
  GAP: [
    0.1,
    'Let the senders give this field. If records without it may pass, see docs/reference/features.md#allow-a-gap.',
  ],
  MODEL_FAILED: [0.1, 'pq explain shows more.'],
  UNJUDGED: [0.5, 'Give the kind a model, or a rule that approves.'],
};

interface Stops {
  count: number;
  lastMs: number;
  readonly watched: readonly [share: number, advice: string];
}

export interface CauseParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly commit: () => number;
  /** True if a reviewer of this member had rejected the same record before. This member then leaves it to a person again. */
  readonly wasRejectedHere?: ((decision: ArchivedDecision) => boolean) | undefined;
  /** The limit for which other records have competed with this one. */
  readonly contestOn?: ((decision: ArchivedDecision) => string | undefined) | undefined;
  /** This member's name. */
  readonly name?: (() => string | undefined) | undefined;
}

/** If the objections alone have stopped a record, it names no member whose vote only came later. */
function outvotersOf({ votes, committee }: ArchivedDecision, self: string | undefined): string[] {
  const objectors = votes.flatMap(({ validator, verdict }) => (verdict === 'APPROVE' ? [] : validator));
  if (committee === undefined) return objectors;
  const { validators, requiredVotes } = committee;
  const left = validators.reduce((sum, { name, stake }) => sum + (objectors.includes(name) ? 0 : stake), 0);
  if (left < requiredVotes) return objectors;
  const approvers = votes.flatMap(({ validator, verdict }) => (verdict === 'APPROVE' ? validator : []));
  return validators.flatMap(({ name }) => (name === self || approvers.includes(name) ? [] : name));
}

export class Causes {
  readonly #parts: CauseParts;
  readonly #votes: Pick<VoteLog, 'near'>;
  #newer = new Map<string, Cause>();
  #older = new Map<string, Cause>();
  /** The commits at which the two maps began. */
  #newerFrom: number;
  #olderFrom: number;
  readonly #recent = new Map<string, { all: number; readonly stops: Map<string, Stops> }>();
  readonly #loggedMs = new BoundedMap<string, number>(MAX_NAMES);

  constructor(parts: CauseParts, votes: Pick<VoteLog, 'near'>) {
    this.#parts = parts;
    this.#votes = votes;
    this.#newerFrom = parts.commit();
    this.#olderFrom = this.#newerFrom;
  }

  /** Takes the cause of this validator's vote on a record of this member's clients. */
  remember(id: Uint8Array, cause: Cause): void {
    if (this.#newer.set(toHex(id), cause).size < REMEMBERED) return;
    this.#older = this.#newer;
    this.#olderFrom = this.#newerFrom;
    this.#newer = new Map();
    this.#newerFrom = this.#parts.commit();
  }

  /** True if {@link of} finds the cause in memory, whoever has proposed the record. */
  remembers(id: Uint8Array): boolean {
    const hex = toHex(id);
    return this.#newer.has(hex) || this.#older.has(hex);
  }

  /** The cause of a decision that was not carried out. Undefined for a record of another member. */
  of(decision: ArchivedDecision): Cause | undefined {
    const { decided, entry, kind, proposer } = decision;
    const name = this.#parts.name?.();
    const id = toHex(decided.id);
    const known = this.#newer.get(id) ?? this.#older.get(id);
    if (kind === '' || kind.startsWith('pq.') || (known === undefined && proposer !== name)) return undefined;
    if (decided.decision === 'CONFLICT' || (decided.decision === 'APPROVED' && decided.receipt === RECEIPT.KEY_EXISTS))
      return { code: 'KEY_TAKEN' };
    if (decided.decision === 'APPROVED' || decided.reason === 'MALFORMED') return { code: 'INVALID' };
    if (known !== undefined) return known;
    const counted = decision.votes.find(({ validator }) => validator === name);
    const isForgotten = counted ? counted.verdict !== 'APPROVE' : entry.commit <= this.#olderFrom;
    const logged = isForgotten ? this.#votes.near(decided.id, entry.commit) : undefined;
    if (logged?.details?.cause !== undefined) return logged.details.cause;
    if (decided.decision === 'EXPIRED' && decided.reason !== 'SPLIT') return { code: 'TIMEOUT' };
    if (logged === undefined && this.#parts.wasRejectedHere?.(decision)) return { code: 'RULE_ASKS' };
    // Release 0.12.0 has logged its objections without a cause.
    const hasObjected = counted ? isForgotten : logged !== undefined && logged.verdict !== VERDICT.APPROVE;
    if (hasObjected) return undefined;
    // The other members may have seen a rival first.
    const rule = this.#parts.contestOn?.(decision);
    return rule === undefined
      ? { code: 'OUTVOTED', members: outvotersOf(decision, name) }
      : { code: 'COMPETING', rule };
  }

  /** Call it for each vote or veto on a record of this member's clients. Another member could raise or hide a warning with its records. */
  watch(kind: string, cause: Cause | undefined, rival?: string): void {
    if (!this.#recent.has(kind) && this.#recent.size < MAX_NAMES) this.#recent.set(kind, { all: 0, stops: new Map() });
    const recent = this.#recent.get(kind);
    if (recent === undefined) return;
    if (++recent.all > RECENT_RECORDS) {
      recent.all >>= 1;
      for (const stops of recent.stops.values()) stops.count >>= 1;
    }
    const watched = cause && WATCHED[cause.code];
    if (watched === undefined) return;
    const text = `${causeText(cause!)}${rival ? `, while records of ${rival} take the room` : ''}`;
    const stops = recent.stops.getOrInsertComputed(text, () => ({ count: 0, lastMs: 0, watched }));
    stops.count++;
    stops.lastMs = this.#parts.clock.now();
    if (stops.lastMs < (this.#loggedMs.get(`${kind} ${text}`) ?? Number.NEGATIVE_INFINITY) + WARNING_MS) return;
    const [problem] = this.#problemOf(kind, text, stops, recent.all);
    if (problem === undefined) return;
    this.#loggedMs.set(`${kind} ${text}`, stops.lastMs);
    this.#parts.log({ level: 'warn', code: problem.code, message: problem.message, data: { kind, cause } });
  }

  /** The records of an earlier policy say nothing about the present one. */
  forgetRecent(): void {
    this.#recent.clear();
  }

  problems(): Problem[] {
    return [...this.#recent].flatMap(([kind, { all, stops }]) =>
      [...stops].flatMap(([text, each]) => this.#problemOf(kind, text, each, all)),
    );
  }

  #problemOf(kind: string, text: string, { count, lastMs, watched: [share, advice] }: Stops, all: number): Problem[] {
    if (count < Math.max(MIN_STOPPED, share * all) || this.#parts.clock.now() > lastMs + WARNING_MS) return [];
    const message = `This member does not approve ${Math.round((100 * count) / all)} % of its clients' recent records of kind ${kind}, with the cause ${text}. ${advice}`;
    return [{ code: 'RECORDS_STOPPED', level: 'warn', about: 'records', message }];
  }
}
