/** Turns the rarities of a record into the forests' opinion: their mean, and the two rules that keep a liar from having it rejected. */
import { GAP } from '../assessment.ts';
import type { ForestFacts, ForestOpinion, ForestRule } from '../forest-panel.ts';
import { highestOf, meanRarity, rarityLimits, scaledRarity } from '../pooling/rarity.ts';
import type { Thresholds } from '../thresholds.ts';
import type { Guard } from './guard.ts';

export interface Weighed {
  readonly isOwn: boolean;
  readonly guard: Guard;
}

export class Weigher {
  readonly #rule: ForestRule;
  readonly #forests: readonly Weighed[];
  /** The places of the peers' forests. */
  readonly #peers: readonly number[];
  readonly #limits: Thresholds;

  constructor(rule: ForestRule, forests: readonly Weighed[]) {
    this.#rule = rule;
    this.#forests = forests;
    this.#peers = forests.flatMap(({ isOwn }, place) => (isOwn ? [] : [place]));
    this.#limits = rarityLimits(rule);
  }

  /** `rarities`: one for each forest. `isVote`: the record counts for the guards. */
  weigh(rarities: readonly number[], isVote: boolean): ForestOpinion {
    const { rejectAbove } = this.#limits;
    const rarity = meanRarity(rarities);
    const scaled = scaledRarity(rarity, this.#limits);
    const facts: ForestFacts = { rarities: rarities.map((each) => Math.round(10 * each) / 10) };
    if (isVote) this.#count(rarities, rarity);
    const guarded = this.#rule.isPooled ? [] : this.#peers.filter((place) => this.#forests[place]!.guard.isClosed);
    // Fraudsters can close the guard of an honest forest, so the liars may still be among the others.
    const others = this.#peers.filter((place) => !guarded.includes(place));
    const doubted = this.#rule.alone === 'review' ? highestOf(rarities, others, this.#rule.faulty) : [];
    const firm = meanRarity(rarities, [...guarded, ...doubted]);
    const isHeld = rarity > rejectAbove && firm <= rejectAbove;
    const held = isHeld && (meanRarity(rarities, guarded) <= rejectAbove ? 'guard' : 'alone');
    return { gap: GAP.NONE, scaled, firm: scaledRarity(firm, this.#limits), facts: held ? { ...facts, held } : facts };
  }

  /** Liars may act together, so a rejection that rests on a few forests counts for each of them whose own rarity would reject. */
  #count(rarities: readonly number[], rarity: number): void {
    const { approveBelow, rejectAbove } = this.#limits;
    const highest = rarity > rejectAbove ? highestOf(rarities, this.#peers, this.#rule.faulty) : [];
    const isAlone = highest.length > 0 && meanRarity(rarities, highest) <= rejectAbove;
    for (let place = 0; place < rarities.length; place++) {
      const hasStopped = rarity >= approveBelow && meanRarity(rarities, [place]) < approveBelow;
      this.#forests[place]!.guard.note(
        hasStopped,
        isAlone && highest.includes(place) && rarities[place]! > rejectAbove,
      );
    }
  }
}
