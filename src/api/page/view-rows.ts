import { LABELS_KIND, SAMPLE_LABELS_KIND } from '../../app/labels-format.ts';
import { RULING_KIND } from '../../app/record-format.ts';
import { type DecisionReport, LEARNING_SUMMARY, type NodeEvent } from '../../client/events.ts';
import type { Topic } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';

/** A set of validators: bit i stands for validator i. In hex, because a committee may have 128. */
export type ValidatorSet = string;
export type DecisionLetter = 'A' | 'R' | 'C' | 'E';

/** Events since the last message. `ms` are milliseconds since the view began. Lists without an entry are left out. */
export interface Rows {
  /** `older`: parents of earlier rounds than the one before. */
  blocks?: [ms: number, round: number, author: number, parents: ValidatorSet, proposals: number, older: number][];
  /** `proposal` numbers the proposals of the view. One that is in several blocks comes once for each. */
  proposals?: [ms: number, proposal: number, id: string, round: number, author: number, at: number, summary: string][];
  /** The vote of `voter`, in its block of `carrier`, on the proposals of a block: one letter and one number for each. */
  votes?: [
    ms: number,
    voter: number,
    carrier: number,
    round: number,
    author: number,
    verdicts: string,
    sure: readonly number[],
  ][];
  /** `round` and `author` are those of the leader. */
  commits?: [ms: number, index: number, round: number, author: number, blocks: number][];
  decisions?: [ms: number, proposal: number, index: number, decision: DecisionLetter, reason: string][];
  /** All decisions on clients' proposals, also on those that the view does not follow. */
  decided?: Partial<Record<DecisionLetter, number>>;
  certificates?: [ms: number, index: number, signers: ValidatorSet][];
  /** This validator signed two blocks of that round. */
  evidence?: [ms: number, author: number, round: number][];
  alarms?: { ms: number; fatal: boolean; code: string; message: string }[];
}

/** True for a decided ruling, and for a failed claim of a key. */
type IsAttempt = (report: DecisionReport, commit: number) => boolean;
type List = Exclude<keyof Rows, 'decided'>;
type Row<Name extends List> = NonNullable<Rows[Name]>[number];

export const VIEW_TOPICS: readonly Topic[] = ['dag', 'wave', 'prism', 'horizon', 'evidence', 'alarm', 'epoch'];
/** Rows of one list in one message. A page cannot show more. */
const MAX_ROWS = 500;
/** Votes in one message. They bound how many blocks are followed: every validator votes on each. */
const MAX_VOTES = 256;
/** Blocks and proposals whose votes and decisions are passed on. */
const MAX_FOLLOWED = 4096;
/** Stands for the number of every proposal by which the members train a shared model, rule on a case or publish labels. */
const OWN = 0;
/** Summaries of such proposals begin with one of these. */
const OWN_SUMMARIES = [LEARNING_SUMMARY, `${RULING_KIND} `, `${LABELS_KIND} `, `${SAMPLE_LABELS_KIND} `];

/** Converts the events of a node to rows. On a busy node only some blocks are followed, so that messages stay small. */
export class ViewRows {
  readonly #nowMs: () => number;
  readonly #validators: number;
  readonly #isAttempt: IsAttempt;
  #rows: Rows = {};
  /** The commits since the last message. Their decisions are sorted late, when the archive has them. */
  #commits: { ms: number; index: number; decisions: readonly DecisionReport[] }[] = [];
  #followedNow = 0;
  #newest = 0;
  #leftOut = 0;
  /** Numbers of followed proposals, by id. */
  readonly #proposals = new BoundedMap<string, number>(MAX_FOLLOWED);
  readonly #blocks = new BoundedMap<string, true>(MAX_FOLLOWED);

  /** `nowMs`: since the view began. */
  constructor(nowMs: () => number, validators: number, isAttempt: IsAttempt = () => false) {
    this.#nowMs = nowMs;
    this.#isAttempt = isAttempt;
    this.#validators = validators;
  }

  /** The number of decisions on the validators' own proposals so far. */
  get leftOut(): number {
    return this.#leftOut;
  }

  /** The rows since the last call. */
  take(): Rows {
    for (const { ms, index, decisions } of this.#commits.splice(0)) this.#decide(ms, index, decisions);
    const rows = this.#rows;
    this.#rows = {};
    this.#followedNow = 0;
    return rows;
  }

  /** Follows a proposal no longer: there is nothing more to tell of it. Returns its number, if it was followed. */
  release(id: string): number | undefined {
    const number = this.#proposals.get(id);
    this.#proposals.delete(id);
    return number;
  }

  follows({ round, author }: { readonly round: number; readonly author: number }): boolean {
    return this.#blocks.has(`${round}/${author}`);
  }

  add(event: NodeEvent): void {
    const ms = this.#nowMs();
    switch (event.type) {
      case 'dag':
        return this.#block(ms, event);
      case 'wave': {
        const { voter, round, target, verdicts, sure } = event;
        if (!this.follows(target)) return;
        return this.#push('votes', [ms, voter, round, target.round, target.author, verdicts, sure]);
      }
      case 'prism':
        return this.#commit(ms, event);
      case 'horizon':
        return this.#push('certificates', [ms, event.index, setOf(event.signers)]);
      case 'evidence':
        return this.#push('evidence', [ms, event.author, event.round]);
      case 'alarm': {
        const { fatal, code, message } = event;
        return this.#push('alarms', { ms, fatal, code, message });
      }
    }
  }

  #block(ms: number, { block, links, proposals, described }: Extract<NodeEvent, { type: 'dag' }>): void {
    const { round, author } = block;
    const recent = links.filter(([parentRound]) => parentRound === round - 1);
    const parents = setOf(recent.map(([, parent]) => parent));
    this.#push('blocks', [ms, round, author, parents, proposals, links.length - recent.length]);
    if (described.length === 0) return;
    // Learning proposals and rulings are left out: they are no records of clients, and the page shows them elsewhere.
    const isOwn = (summary: string): boolean => OWN_SUMMARIES.some((start) => summary.startsWith(start));
    const shown = [...described.entries()].filter(([, { summary }]) => !isOwn(summary));
    for (const { id, summary } of described) if (isOwn(summary)) this.#proposals.set(id, OWN);
    const most = Math.max(1, Math.floor(MAX_VOTES / this.#validators));
    if (shown.length === 0 || this.#followedNow >= most) return;
    this.#followedNow += 1;
    this.#blocks.set(`${round}/${author}`, true);
    for (const [at, { id, summary }] of shown) {
      const number = this.#proposals.get(id) ?? ++this.#newest;
      this.#proposals.set(id, number);
      this.#push('proposals', [ms, number, id, round, author, at, summary]);
    }
  }

  #commit(ms: number, { index, leader, blocks, decisions }: Extract<NodeEvent, { type: 'prism' }>): void {
    this.#push('commits', [ms, index, leader.round, leader.author, blocks]);
    if (decisions.length > 0) this.#commits.push({ ms, index, decisions });
  }

  #decide(ms: number, index: number, decisions: readonly DecisionReport[]): void {
    for (const report of decisions) {
      const { id, decision, reason } = report;
      const number = this.#proposals.get(id);
      if (number === OWN || this.#isAttempt(report, index)) {
        this.#leftOut += 1;
        continue;
      }
      const letter = decision[0] as DecisionLetter;
      this.#rows.decided ??= {};
      this.#rows.decided[letter] = (this.#rows.decided[letter] ?? 0) + 1;
      if (number !== undefined) this.#push('decisions', [ms, number, index, letter, reason]);
    }
  }

  #push<Name extends List>(name: Name, row: Row<Name>): void {
    this.#rows[name] ??= [];
    const rows = this.#rows[name] as Row<Name>[];
    if (rows.length < MAX_ROWS) rows.push(row);
  }
}

export function setOf(validators: readonly number[]): ValidatorSet {
  let bits = 0n;
  for (const validator of validators) bits |= 1n << BigInt(validator);
  return bits.toString(16);
}
