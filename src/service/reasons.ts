/** Explains this validator's vote on a decided record. */

import type { Explanation } from '../agent/reasons/explanation.ts';
import { REFERENCE_RECORDS, References } from '../agent/reasons/reference.ts';
import { SAMPLE_LABELS_KIND } from '../app/labels-format.ts';
import type { JsonRecord } from '../app/record-format.ts';
import { PqError } from '../common/errors.ts';
import { type Visibility, visibleById } from '../member/owners/visibility.ts';
import { withoutWindows } from '../member/owners/visible-reasons.ts';
import type { Policies } from '../member/policies/policies.ts';
import { reasonsOfVote, type VoteReasons } from '../member/policies/vote-reasons.ts';
import type { IsWithheld } from '../member/policies/withheld-records.ts';
import type { Standings } from '../member/review/standing.ts';
import type { AsJudged } from '../member/windows/windows.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import { type ArchiveReader, cursorBehind } from '../node/archive/reader.ts';
import { explainedOf, recordData } from '../node/drive/described.ts';
import type { Freshness } from '../node/freshness.ts';
import { largeRecordQuota } from '../protocol/record-weight.ts';
import type { KindReaders } from '../records/kind-readers.ts';
import type { ProposalData } from '../records/proposals.ts';
import { Unusable } from '../records/values.ts';
import { withWindows } from '../records/windows/window-values.ts';
import { parseId, unknownProposal } from './lookup.ts';

/** Number of the newest decisions among which records of a kind are looked for. */
const MAX_SEARCHED_DECISIONS = 5_000;
/** Explanations that may be under way at once. They share the models with the votes. */
const MAX_EXPLANATIONS = 4;

const BY_REVIEW =
  'A review has ruled on this record. These fields are why it went to the review, and not the reasons of the ruling.';

export interface Reasons extends VoteReasons {
  /** This validator's vote that was counted; null if none was. */
  readonly vote: Explanation['verdict'] | null;
}

const LAPSED = 'A record that expired before any commit has no reasons, because no vote on it counted.';

export interface ReasonParts {
  /** Undefined in the simulator. */
  readonly policies: Policies | undefined;
  readonly archive: ArchiveReader;
  readonly asJudged: AsJudged;
  readonly isWithheld: IsWithheld;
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
    const { policies, archive, freshness, standings, name } = this.#parts;
    const id = parseId(text);
    freshness.require('this decision was made');
    if (!freshness.isCurrent && visibleById(archive, id, visibility) === undefined) await freshness.catchUp();
    const found = visibleById(archive, id, visibility);
    if (found === undefined) {
      freshness.require('no decision has this id');
      const { code, message, data } = unknownProposal(id, archive, visibility);
      throw new PqError(code, `${message} ${LAPSED}`, data);
    }
    const record = found.record();
    if (record === undefined || policies === undefined)
      throw new PqError(
        'RECORD_GONE',
        'There is nothing to explain: this proposal is no record, or its body is deleted.',
      );
    if (this.#running >= MAX_EXPLANATIONS)
      throw new PqError('NODE_BUSY', 'This node is explaining other records: ask again in a moment.');
    const own = name();
    const { isClaim, first, review: whole } = standings.of(found);
    const review = whole && (visibility?.shownReview(whole, text.toLowerCase()) ?? whole);
    const judged = isClaim ? first! : found;
    const { votes, decided, entry } = judged;
    const counted = votes.find(({ validator }) => validator === own);
    const cast = counted && { model: counted.model, verdict: counted.verdict.toLowerCase() as Explanation['verdict'] };
    this.#running += 1;
    try {
      const isWithheld = this.#parts.isWithheld(judged);
      const vote = { id: decided.id, commit: entry.commit, timeMs: entry.timeMs, cast, isWithheld };
      const all = await reasonsOfVote(policies, vote, explainedOf(record, this.references(visibility)));
      const reasons = visibility?.hasIndex ? await withoutWindows(policies, record.kind, all) : all;
      const ruled = `No model approved this record: the ruling ${review?.ruling ?? 'of a review'} did. This validator's verdict and reasons are those of its case ${review?.case}.`;
      const isRuled = isClaim || review?.answer !== undefined;
      const notes = isRuled ? [isClaim ? ruled : BY_REVIEW, ...reasons.notes] : reasons.notes;
      const isForCustomer = !isRuled && !reasons.changed && reasons.unrecorded !== true;
      return { ...(isForCustomer ? reasons : withoutWording(reasons)), notes, vote: cast?.verdict ?? null };
    } finally {
      this.#running -= 1;
    }
  }

  /** Each scope has references of its own, because the effects of fields would reveal the values of hidden records. */
  references(visibility?: Visibility): References {
    const within = visibility?.hasIndex ? visibility : undefined;
    const { scope, owner } = within?.caller ?? {};
    const approvedOf = (kind: string): ProposalData['data'][] => {
      const isWanted = (found: ArchivedDecision): boolean =>
        found.decided.decision === 'APPROVED' && found.kind === kind;
      return this.#newest(REFERENCE_RECORDS, isWanted, within)
        .map(({ found, record }) => this.#parts.asJudged(found, recordData(record)).data)
        .map((data) => Object.fromEntries(Object.entries(data).filter(([, value]) => !(value instanceof Unusable))));
    };
    const audience = scope === 'own' ? `own ${owner}` : scope;
    return new References(this.#parts.policies?.references ?? new Map(), approvedOf, audience);
  }

  /** The newest decided records, at most `count` of each kind. */
  recentRecords(count: number): JsonRecord[] {
    return this.#recent(count, 'models').map(({ record }) => record);
  }

  /** As {@link recentRecords}, without the network's own kinds. The result gives them those windows of their votes that a policy still has. */
  recentAsJudged(count: number): (readers: KindReaders) => ProposalData[] {
    const recent = this.#recent(count, 'all').filter(({ record }) => !record.kind.startsWith('pq.'));
    return (readers) =>
      recent.map(({ found, record }) => {
        const set = readers.policy.windows.find(({ kind }) => kind === record.kind);
        const values = set && this.#parts.policies?.windowsAtVote(found, set);
        return withWindows(readers.one(recordData(record)), set, values ?? []);
      });
  }

  #recent(
    count: number,
    asked: Parameters<IsWithheld>[1],
  ): { readonly found: ArchivedDecision; readonly record: JsonRecord }[] {
    const seen = new Map<string, number>();
    return this.#newest(MAX_SEARCHED_DECISIONS, ({ kind }) => {
      seen.set(kind, (seen.get(kind) ?? 0) + 1);
      return kind !== SAMPLE_LABELS_KIND && seen.get(kind)! <= count;
    }).filter(({ found }) => !this.#parts.isWithheld(found, asked));
  }

  /** Resolves when the files of the models in use are copied, and may be replaced. */
  async settled(): Promise<void> {
    await this.#parts.policies?.settled();
  }

  #newest(
    count: number,
    isWanted: (found: ArchivedDecision) => boolean,
    visibility?: Visibility,
  ): { readonly found: ArchivedDecision; readonly record: JsonRecord }[] {
    const { archive } = this.#parts;
    if (!archive.isComplete) return [];
    const fits = largeRecordQuota();
    return (visibility?.between(archive.oldest, cursorBehind(archive.finalCommit), true) ?? archive.before())
      .take(MAX_SEARCHED_DECISIONS)
      .filter((found) => isWanted(found) && visibility?.sees(found) !== false && fits(found.bodyBytes))
      .flatMap((found) => [found.record()].flatMap((record) => (record ? { found, record } : [])))
      .take(count)
      .toArray();
  }
}

/** The sentences of a card would give a customer reasons that are not those of the answer. */
function withoutWording(reasons: VoteReasons): VoteReasons {
  const plain = (fields: Explanation['fields']): Explanation['fields'] =>
    fields.map(({ code: _, text: __, ...field }) => field);
  return { ...reasons, fields: plain(reasons.fields), contributions: plain(reasons.contributions) };
}
