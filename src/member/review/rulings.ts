/**
 * Finds rulings in the archive. Its answers follow from final decisions alone, so they are the same at every member.
 *
 * A ruling is a record of the reserved kind `pq.ruling`, on which the validators vote by their findings. If an approving ruling is
 * rejected, every finding becomes "reject".
 */
import { recordKindOf } from '../../app/decision-rules.ts';
import { type JsonRecord, RULING_KIND, recordKey, recordText, SALT_BYTES, saltIn } from '../../app/record-format.ts';
import { beginRecord, CLIENT_OVERFLOW, type Ruling, readRuling, rulingRecord } from '../../app/ruling-format.ts';
import { concatBytes, toHex, utf8 } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ApprovedKeys } from '../../node/archive/approved-keys.ts';
import { type ArchivedDecision, proposalWith } from '../../node/archive/archived-decision.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import { type Cursor, compareCursors } from '../../node/archive/segment.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import { MAX_ATTEMPT } from './limits.ts';

const OLDEST: Cursor = { commit: 0, position: 0 };

export interface RulingsParts {
  readonly kernels: Kernels;
  readonly rules: DecisionRules;
  readonly archive: ArchiveReader;
  readonly keys: Pick<ApprovedKeys, 'winner'>;
}

/** A ruling that was carried out. */
export interface Ruled {
  readonly decision: ArchivedDecision;
  /** Undefined if the body is deleted, and had values that no honest validator proposes. */
  readonly content: (Ruling & { readonly salt: Uint8Array }) | undefined;
}

/** Every method may throw the codes of the archive. */
export class Rulings {
  readonly #parts: RulingsParts;
  /** The place of the decision that began the reviews of each kind. */
  readonly #begins = new Map<string, Cursor>();

  constructor(parts: RulingsParts) {
    this.#parts = parts;
  }

  /** The place of the final decision that began the reviews of a kind. */
  beginOf(kind: string): Cursor | undefined {
    const known = this.#begins.get(kind);
    if (known !== undefined) return known;
    const { kernels, keys, archive } = this.#parts;
    const id = keys.winner(recordKey(kernels, RULING_KIND, beginRecord(kind).key));
    if (id === undefined) return undefined;
    const found = archive.byId(id);
    if (found === undefined) archive.requireSettled();
    const cursor = found?.cursor ?? OLDEST;
    if (cursor.commit > archive.finalCommit) return undefined;
    this.#begins.set(kind, cursor);
    return cursor;
  }

  /** True for an undecided record of a kind whose reviews had begun. */
  isReviewed(decision: ArchivedDecision): boolean {
    const begin = isUndecided(decision) && decision.kind !== '' ? this.beginOf(decision.kind) : undefined;
    return begin !== undefined && compareCursors(decision.cursor, begin) > 0;
  }

  /** The final ruling that names an undecided record's id. */
  on(undecided: ArchivedDecision): Ruled | undefined {
    const { keys, archive } = this.#parts;
    const id = isUndecided(undecided) ? keys.winner(this.keyOf(idOf(undecided))) : undefined;
    const decision = id && archive.byId(id);
    const commit = decision?.cursor.commit ?? 0;
    if (decision === undefined || commit <= undecided.cursor.commit || commit > archive.finalCommit) return undefined;
    return { decision, content: this.#contentOf(decision, undecided) };
  }

  /** The id of a ruling whose decision the operator has given up. Throws `NODE_STARTING` while that decision is wanted. */
  lostOn(undecided: ArchivedDecision): string | undefined {
    const { keys, archive } = this.#parts;
    const id = keys.winner(this.keyOf(idOf(undecided)));
    if (id === undefined || archive.byId(id) !== undefined) return undefined;
    archive.requireComplete();
    return toHex(id);
  }

  /** The key of the rulings on an id. */
  keyOf(id: string): Uint8Array {
    return recordKey(this.#parts.kernels, RULING_KIND, id);
  }

  /** The salt of the rulings on a record. It follows from the place and time of the record's decision, so a ruling with it came later. */
  saltOf(undecided: ArchivedDecision): Uint8Array {
    const { commit, position, timeMs } = undecided.entry;
    const text = `pq/ruling/1 ${idOf(undecided)} ${commit} ${position} ${timeMs}`;
    return this.#parts.kernels.sha3_256(utf8(text)).subarray(0, SALT_BYTES);
  }

  /** The record of a decision, if it passes the application's check. Everybody votes against the others, which therefore mean nothing. */
  validRecordOf(decision: ArchivedDecision): JsonRecord | undefined {
    const record = decision.record();
    return record && decision.entry.proposalKind === recordKindOf(this.#parts.rules, record.kind) ? record : undefined;
  }

  /** A ruling has so few possible bodies that its id shows which one it had. So its answer outlives the deletion of records. */
  #contentOf(ruling: ArchivedDecision, undecided: ArchivedDecision): Ruled['content'] {
    const record = ruling.record();
    const held = record && readRuling(record);
    if (held !== undefined) return { ...held, salt: saltIn(ruling.proposal()!.proposal) };
    const [of, salt] = [idOf(undecided), this.saltOf(undecided)];
    for (let attempt = CLIENT_OVERFLOW; attempt <= MAX_ATTEMPT; attempt++) {
      for (const answer of ['reject', 'approve'] as const) {
        const body = concatBytes(salt, utf8(recordText(rulingRecord({ of, answer, attempt }))));
        if (proposalWith(this.#parts.kernels, ruling.entry, body) !== undefined) return { of, answer, attempt, salt };
      }
    }
    return undefined;
  }
}

export function idOf({ decided }: ArchivedDecision): string {
  return toHex(decided.id);
}

/** True for a record that the first vote neither approved nor rejected, although enough members voted. */
export function isUndecided({ entry: { decided, proposalKind } }: ArchivedDecision): boolean {
  return decided.decision === 'EXPIRED' && decided.reason === 'SPLIT' && isRecordKind(proposalKind);
}
