/** Explains this validator's vote on a decided record, with its present models. */

import { type Explanation, REFERENCE_RECORDS } from '../../agent/explanation.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import { equalBytes } from '../../bytes.ts';
import { modelNameOf } from '../../consensus/focus/vote-notes.ts';
import { PqError } from '../../errors.ts';
import { type ArchiveReader, cursorBehind } from '../archive/reader.ts';
import { explainedOf } from '../drive/described.ts';
import type { NodeParts } from '../node-parts.ts';
import { type Visibility, visibleById } from '../owners/visibility.ts';
import type { Standings } from '../review/standing.ts';
import type { Freshness } from './freshness.ts';
import { parseId, unknownProposal } from './lookup.ts';

/** Number of the newest decisions among which approved records of a kind are looked for. */
const MAX_SEARCHED_DECISIONS = 5_000;
/** Explanations that may be under way at once. They share the models with the votes. */
const MAX_EXPLANATIONS = 4;

export interface Reasons extends Explanation {
  /** This validator's vote that was counted; null if none was. */
  readonly vote: Explanation['verdict'] | null;
  /** True if the vote came from other models, or differs from `verdict`. The reasons are then not those of the vote. */
  readonly changed: boolean;
}

export interface ReasonParts {
  readonly agent: NodeParts['agent'];
  readonly archive: ArchiveReader;
  readonly freshness: Pick<Freshness, 'catchUp' | 'require' | 'isCurrent'>;
  readonly standings: Pick<Standings, 'of'>;
  /** This validator's name in the committee; undefined if it is no member. */
  readonly name: () => string | undefined;
}

export class ReasonFinder {
  readonly #parts: ReasonParts;
  #running = 0;

  constructor(parts: ReasonParts) {
    this.#parts = parts;
  }

  /** Throws `PROPOSAL_ID`, `PROPOSAL_UNKNOWN`, `RECORD_GONE`, `NODE_BUSY`, `MODEL_LATE`, and the codes of the archive. */
  async explain(text: string, visibility?: Visibility): Promise<Reasons> {
    const { agent, archive, freshness, standings, name } = this.#parts;
    const id = parseId(text);
    freshness.require('this decision was made');
    if (!freshness.isCurrent && visibleById(archive, id, visibility) === undefined) await freshness.catchUp();
    const found = visibleById(archive, id, visibility);
    if (found === undefined) {
      freshness.require('no decision has this id');
      throw unknownProposal(id, archive);
    }
    const record = found.record();
    if (record === undefined || agent.explainItem === undefined)
      throw new PqError(
        'RECORD_GONE',
        'There is nothing to explain: this proposal is no record, or its body is deleted.',
      );
    if (this.#running >= MAX_EXPLANATIONS)
      throw new PqError('NODE_BUSY', 'This node is explaining other records: ask again in a moment.');
    const own = name();
    const { isClaim, first, review: whole } = standings.of(found);
    const review = whole && (visibility?.shownReview(whole, text.toLowerCase()) ?? whole);
    const cast = (isClaim ? first! : found).votes.find(({ validator }) => validator === own);
    const vote = (cast?.verdict.toLowerCase() ?? null) as Reasons['vote'];
    const hasOtherModels = cast !== undefined && cast.model !== modelNameOf(agent.modelId());
    this.#running += 1;
    try {
      const explanation = await agent.explainItem(
        explainedOf(record, this.approvedRecords(record.kind, id, visibility)),
      );
      const ruled = `No model approved this record: the ruling ${review?.ruling ?? 'of a review'} did. The vote and the reasons are those of its case ${review?.case}.`;
      const notes = isClaim ? [ruled, ...explanation.notes] : explanation.notes;
      return {
        ...explanation,
        notes,
        vote,
        changed: hasOtherModels || (vote !== null && vote !== explanation.verdict),
      };
    } finally {
      this.#running -= 1;
    }
  }

  /** The newest approved records of a kind, without the one that has the id `except`. The effects of fields would reveal the values of hidden ones. */
  approvedRecords(kind: string, except?: Uint8Array, visibility?: Visibility): JsonRecord[] {
    const { archive } = this.#parts;
    if (!archive.isComplete) return [];
    const approved = (
      visibility?.hasIndex
        ? visibility.between(archive.oldest, cursorBehind(archive.finalCommit), true)
        : archive.before()
    )
      .take(MAX_SEARCHED_DECISIONS)
      .filter(({ decided }) => decided.decision === 'APPROVED' && !(except && equalBytes(decided.id, except)));
    const records = approved.flatMap((found) =>
      found.kind === kind && visibility?.sees(found) !== false ? [found.record()] : [],
    );
    return records
      .filter((record) => record !== undefined)
      .take(REFERENCE_RECORDS)
      .toArray();
  }
}
