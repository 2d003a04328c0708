/** The exchange of forests without a network: training, references and votes are those of real validators. */

import { type Built, ForestBuilder } from '../../agent/forest/builder.ts';
import { readerOf, valuesOf } from '../../agent/forest/columns.ts';
import { readForest } from '../../agent/forest/format.ts';
import { Guard } from '../../agent/forest/guard.ts';
import { ForestScorer } from '../../agent/forest/scorer.ts';
import { Weigher } from '../../agent/forest/weigher.ts';
import type { ForestRule } from '../../agent/forest-panel.ts';
import { logitByte, type Opinion, VERDICT } from '../../agent/opinion.ts';
import { leastGoodFor, rarityOf, referenceOf } from '../../agent/pooling/rarity.ts';
import { SCALED_THRESHOLD } from '../../agent/thresholds.ts';
import type { AlarmBudget } from '../../agent/training/alarm-budget.ts';
import { noAnswers } from '../../agent/vote/answers.ts';
import { voteOn } from '../../agent/vote/ballot.ts';
import { UsageError } from '../../common/errors.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import type { Row } from '../../records/fields.ts';
import { Columns } from '../../records/vector.ts';

type Items = readonly TrainingItem[];

/** The scores of a liar's forest at one validator. A function can do all that trees can, and more. */
export type Lie = (items: Items, validator: number) => Float64Array;

/** One honest member with its records. */
export class OfflineMember {
  readonly good: Items;
  readonly #builder: ForestBuilder;
  readonly #order: { readonly windows: []; readonly ignore: readonly string[]; readonly leastGood: number };
  readonly #rarities = new Map<Items, Float64Array[]>();
  #built: Built;

  /** Trains its forest. Throws `RECORD_FEW`. */
  constructor(items: Items, budget: AlarmBudget, ignore: readonly string[] = []) {
    this.good = items.filter(({ reject }) => !reject);
    this.#builder = new ForestBuilder(items[0]?.kind ?? '');
    this.#builder.add(items.map(({ data, reject }) => ({ values: valuesOf(data, ignore), reject })));
    this.#order = { windows: [], ignore, leastGood: leastGoodFor(budget) };
    this.#built = this.#builder.build({ ...this.#order, own: undefined, mayTrain: true, peers: [] });
    if (this.#built.seats !== undefined) return;
    const message = `For forests, each member needs ${this.#order.leastGood} good records with numbers or categories, and one has ${this.#built.good}. Give more records, or fewer --members. Only a shared model learns from free text.`;
    throw new UsageError('RECORD_FEW', message, { approved: this.#built.good });
  }

  /** Undefined if it has too few bad records. */
  get published(): string | undefined {
    return this.#built.seats?.own?.published;
  }

  /** The forests that it judges by, its own first. */
  get seats() {
    const { own, peers } = this.#built.seats!;
    return [own, ...peers.map(({ seat }) => seat)].flatMap((seat) => (seat ? { ...seat, isOwn: seat === own } : []));
  }

  receive(forests: readonly string[]): void {
    const peers = forests.map((offered) => ({ seat: undefined, offered }));
    this.#built = this.#builder.build({ ...this.#order, own: this.#built.seats!.own, mayTrain: false, peers });
    this.#rarities.clear();
  }

  /** The scores of a forest that fits this member's columns. */
  scores(forest: string, items: Items): Float64Array {
    return new ForestScorer(readForest(forest).trained, this.#built.columns).scores(
      Columns.of(this.#rowsOf(items), this.#built.columns.length),
    );
  }

  /** For each of its seats, the rarity of each item. */
  rarities(items: Items): Float64Array[] {
    const known =
      this.#rarities.get(items) ??
      this.seats.map(({ copy, reference, isOwn }) =>
        this.scores(copy, items).map((score) => rarityOf(reference, score, isOwn)),
      );
    this.#rarities.set(items, known);
    return known;
  }

  /** Its votes. `lies`: the scores of further forests. No guard closes, so the figures are those of the rule alone. */
  votes(items: Items, rule: ForestRule, lies: readonly ((items: Items) => Float64Array)[]): Opinion {
    const lying = lies.map((lie) => {
      const reference = referenceOf(lie(this.good));
      return lie(items).map((score) => rarityOf(reference, score, false));
    });
    const all = [...this.rarities(items), ...lying];
    const { seats } = this;
    const weigher = new Weigher(
      rule,
      all.map((_, i) => ({ isOwn: seats[i]?.isOwn === true, guard: new Guard() })),
    );
    const forests =
      all.length === 0
        ? []
        : items.map((_, row) =>
            weigher.weigh(
              all.map((each) => each[row]!),
              false,
            ),
          );
    const answers = { ...noAnswers(items.length), forests };
    return voteOn(answers, { confidenceThreshold: SCALED_THRESHOLD });
  }

  #rowsOf(items: Items): Row[] {
    const reader = readerOf(this.#built.columns);
    return items.map(({ kind, data }) => reader.read({ kind, data, text: '' }) ?? []);
  }
}

/** Trains each member's forest, and gives it to the others. Throws `RECORD_FEW`. */
export function exchangeOffline(
  parts: readonly Items[],
  budget: AlarmBudget,
  ignore: readonly string[] = [],
): OfflineMember[] {
  const members = parts.map((items) => new OfflineMember(items, budget, ignore));
  for (const member of members)
    member.receive(members.flatMap((peer) => (peer === member ? [] : (peer.published ?? []))));
  return members;
}

/** The votes of a whole network on each item. */
export interface NetworkVotes {
  /** The pooled score, in the steps of a vote. */
  readonly scores: readonly number[];
  /** The decision of a quorum. An undecided item has `ABSTAIN`. */
  readonly decisions: readonly number[];
  readonly honest: readonly Opinion[];
}

/** Each liar sends a forest, votes for every bad item, and votes against every good one. */
export function voteOffline(
  members: readonly OfflineMember[],
  items: Items,
  rule: Omit<ForestRule, 'faulty'>,
  lies: readonly Lie[] = [],
): NetworkVotes {
  const size = members.length + lies.length;
  const faulty = Math.floor((size - 1) / 3);
  const honest = members.map((member, validator) =>
    member.votes(
      items,
      { ...rule, faulty: Math.max(1, faulty) },
      lies.map((lie) => (some) => lie(some, validator)),
    ),
  );
  const decisions = items.map(({ reject }, row) => {
    const count = (verdict: number): number => honest.filter(({ verdicts }) => verdicts[row] === verdict).length;
    if (count(VERDICT.REJECT) + (reject ? 0 : lies.length) > faulty) return VERDICT.REJECT;
    return count(VERDICT.APPROVE) + (reject ? lies.length : 0) >= size - faulty ? VERDICT.APPROVE : VERDICT.ABSTAIN;
  });
  const bytes = honest.map(({ scaled, p }) => (scaled ?? p).map(logitByte));
  return { scores: pooledScores(bytes, items, lies.length), decisions, honest };
}

/** The mean of the members' scores without the f highest and the f lowest. `liars` vote against the truth. */
export function pooledScores(honest: readonly ArrayLike<number>[], items: Items, liars: number): number[] {
  const faulty = Math.floor((honest.length + liars - 1) / 3);
  return items.map(({ reject }, row) => {
    const lies = new Array<number>(liars).fill(reject ? -Number.MAX_VALUE : Number.MAX_VALUE);
    const sorted = Float64Array.from([...honest.map((scores) => scores[row]!), ...lies]).sort();
    const kept = sorted.subarray(faulty, sorted.length - faulty);
    return kept.reduce((sum, score) => sum + score) / kept.length;
  });
}
