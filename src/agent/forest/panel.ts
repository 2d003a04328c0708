/** The forests of all members for one kind, as one validator judges by them. A panel never changes: a new forest makes a new one. */

import { cannotJudgeText, type FieldReader } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { at } from '../../records/vector.ts';
import { GAP } from '../assessment.ts';
import type { ForestOpinion, ForestPanel, ForestRule, PolicyForests } from '../forest-panel.ts';
import { modelKeyOf } from '../model-source.ts';
import { type Reference, rarityOf } from '../pooling/rarity.ts';
import type { TreeModel } from '../tree-model.ts';
import type { ForestScorer } from './scorer.ts';
import { type Weighed, Weigher } from './weigher.ts';

const NOT_READY: ForestOpinion = {
  ...{ gap: GAP.NONE, scaled: Number.NaN, firm: Number.NaN },
  facts: { problem: 'This validator had no forest for this kind yet.' },
};

/** One member's forest in a panel. */
export interface PanelMember extends Weighed {
  readonly member: string;
  /** Of the published forest. */
  readonly sha256: string;
  readonly model: TreeModel;
  readonly scorer: ForestScorer;
  readonly reference: Reference;
}

export class Panel implements ForestPanel {
  readonly policy: PolicyForests;
  readonly reader: FieldReader | undefined;
  readonly models: readonly TreeModel[];
  readonly #forests: readonly PanelMember[];
  readonly #weigher: Weigher;

  /** `reader` reads the validator's own columns. Without forests, the panel gives no score. */
  constructor(kind: string, rule: ForestRule, reader: FieldReader | undefined, forests: readonly PanelMember[]) {
    const members = forests.map(({ member, isOwn, sha256, model }) => ({
      member,
      isOwn,
      sha256,
      key: modelKeyOf(model),
    }));
    this.policy = { kind, ...rule, members };
    this.reader = forests.length === 0 ? undefined : reader;
    this.models = forests.map(({ model }) => model);
    this.#forests = forests;
    this.#weigher = new Weigher(rule, forests);
  }

  async judge(items: readonly ProposalData[], isVote: boolean): Promise<ForestOpinion[]> {
    const { reader } = this;
    if (reader === undefined) return items.map(() => NOT_READY);
    let opinions: ForestOpinion[] = [];
    const places = await reader.score(items, async (rows) => {
      const isEmpty = (row: number): boolean => rows.vectors.every((vector) => at(vector, row) === undefined);
      const scores = this.#forests.map(({ scorer }) => scorer.scores(rows));
      const raritiesAt = (row: number): number[] =>
        this.#forests.map(({ reference, isOwn }, i) => rarityOf(reference, scores[i]![row]!, isOwn));
      opinions = Array.from({ length: rows.length }, (_, row) =>
        isEmpty(row) ? NOT_READY : this.#weigher.weigh(raritiesAt(row), isVote),
      );
      return Float64Array.from(opinions, (opinion, place) => (opinion === NOT_READY ? Number.NaN : place));
    });
    return items.map(
      (item, i) =>
        opinions[places![i]!] ?? {
          ...{ ...NOT_READY, gap: GAP.UNREADABLE },
          facts: { problem: `The panel of forests ${cannotJudgeText(reader.missing(item))}.` },
        },
    );
  }
}
