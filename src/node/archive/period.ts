/**
 * Writes the file of a period, page by page. A sealed segment goes in whole, and other commits one by one. The node keeps nothing between
 * two pages, because the token names the next place.
 */
import { saltIn, textIn } from '../../app/record-format.ts';
import {
  type DecisionLine,
  decisionLine,
  firstLine,
  isRecord,
  isWithin,
  lastLine,
  type Times,
  timeText,
} from '../../client/period/lines.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { DECISION_LEAF_BYTES, decodeCommit, encodeCommit } from '../../protocol/blocks/commit.ts';
import { provingHeadOf } from '../../protocol/blocks/proposal.ts';
import { UPGRADE_KIND } from '../../protocol/committee/upgrade.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { encodeCertificate } from '../../protocol/proofs/certificate.ts';
import { decodeEpochChain } from '../../protocol/proofs/epoch-chain.ts';
import { encodePagedPaths, encodeSeal } from '../../protocol/proofs/seal.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import { approvedPartName } from '../history/change-names.ts';
import type { Epochs } from '../history/epochs.ts';
import { ArchivedDecision } from './archived-decision.ts';
import type { Checkpoints } from './checkpoints.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import { payloadsOf } from './proposals.ts';
import { only, type Range } from './ranges.ts';
import { cursorBehind } from './reader.ts';
import type { Seals } from './seals.ts';
import { type Cursor, cursorIn, type Segment } from './segment.ts';
import { commitsText } from './wanted.ts';

/** A page ends after so many characters. */
const PAGE_LENGTH = 256 * 1024;
/** Characters that are written between two pauses. They take about a millisecond, so no vote waits for longer. */
const STEP_LENGTH = 24 * 1024;
const PAUSE_MS = 1;
/** Decoded blocks that one page keeps, for the heads of proposals that are no records. */
const KEPT_BLOCKS = 8;
const TOKEN = /^(\d{1,14})\.(\d{1,8})\.([01])\.(\d{1,6})\.(\d{1,14})$/;

export interface PeriodRequest extends Times {
  /** The range of a checkpoint to which the seals must lead, or empty. */
  readonly checkpoint: string;
  readonly pageToken: string;
}

export interface PeriodPage {
  readonly lines: string;
  /** Empty after the last page. */
  readonly nextPageToken: string;
  /** The commit that this page has reached, and the newest one that the file may need. */
  readonly commit: number;
  readonly lastCommit: number;
}

export interface PeriodParts {
  readonly context: ArchiveContext;
  readonly rules: DecisionRules;
  readonly store: Pick<Store, 'blocksFrom' | 'getMeta'>;
  readonly seals: Pick<Seals, 'of'>;
  readonly checkpoints: Pick<Checkpoints, 'pathsOf'>;
  readonly epochs: Pick<Epochs, 'chainFrom'>;
}

/** Makes one page. */
export class PeriodWriter {
  readonly #parts: PeriodParts;
  readonly #request: PeriodRequest;
  readonly #payloads = new BoundedMap<string, ReturnType<typeof payloadsOf>>(KEPT_BLOCKS);
  #lines = '';
  #stepEnd = STEP_LENGTH;
  #next: Cursor = { commit: 1, position: 0 };
  /** True while the entries of a sealed segment are written. */
  #isInSegment = false;
  /** The newest epoch that the file's chain reaches. */
  #epoch = 0;
  /** The newest final commit when the file was begun. */
  #lastCommit = 0;
  #hasEnded = false;

  constructor(parts: PeriodParts, request: PeriodRequest) {
    this.#parts = parts;
    this.#request = request;
  }

  /** Throws `PERIOD_HOLE`, `PERIOD_EMPTY`, `CURSOR_INVALID`, and the codes of the archive and of checkpoints. */
  async write(): Promise<PeriodPage> {
    if (this.#request.pageToken === '') this.#begin();
    else this.#resume();
    while (!this.#hasEnded && this.#lines.length < PAGE_LENGTH) {
      if (this.#lines.length >= this.#stepEnd) {
        await this.#parts.context.jobs.pause(PAUSE_MS);
        this.#stepEnd = this.#lines.length + STEP_LENGTH;
      }
      await this.#step();
    }
    const { commit, position } = this.#next;
    const token = [commit, position, Number(this.#isInSegment), this.#epoch, this.#lastCommit].join('.');
    return { lines: this.#lines, nextPageToken: this.#hasEnded ? '' : token, commit, lastCommit: this.#lastCommit };
  }

  /** Begins with the last decision before the period, or with the seal before it. */
  #begin(): void {
    const { reader, archive, committeeOf } = this.#parts.context;
    const { sinceMs } = this.#request;
    this.#lastCommit = reader.finalCommit;
    if (this.#lastCommit === 0) throw empty(sinceMs);
    const commit = Math.max(1, Math.min(reader.cursorAt(sinceMs).commit, this.#lastCommit));
    const part = archive.catalog.partAt(commit);
    this.#isInSegment = part?.isSealed === true;
    if (!part?.isSealed) this.#next = { commit, position: 0 };
    else this.#next = part.lastTimeMs < sinceMs ? cursorBehind(part.last) : { commit: part.first, position: 0 };
    this.#add(firstLine(toHex(committeeOf(0)!.chainId), this.#request));
  }

  #resume(): void {
    const [commit = 0, position, isInSegment, epoch, lastCommit] =
      TOKEN.exec(this.#request.pageToken)?.slice(1).map(Number) ?? [];
    if (commit === 0) throw new PqError('CURSOR_INVALID', 'This is no token of a period: give the last nextPageToken.');
    this.#next = { commit, position: position! };
    this.#isInSegment = isInSegment === 1;
    this.#epoch = epoch!;
    this.#lastCommit = lastCommit!;
  }

  async #step(): Promise<void> {
    const { context, epochs, seals, checkpoints } = this.#parts;
    const { commit, position } = this.#next;
    const { checkpoint } = this.#request;
    const paths = checkpoint === '' ? undefined : await checkpoints.pathsOf(commit, checkpoint);
    // An epoch may end during the export, and its successor may seal older segments.
    const chain = epochs.chainFrom(this.#epoch);
    const links = decodeEpochChain(chain).length;
    this.#epoch += links;
    if (links > 0) return this.#add(JSON.stringify({ epochs: base64(chain) }));
    const part = context.archive.catalog.partAt(commit);
    this.#isInSegment ||= position === 0 && part?.first === commit && part.isSealed;
    if (!this.#isInSegment) return this.#writeCommit(commit, part?.last === commit);
    const seal = part && seals.of(part);
    if (seal === undefined) throw this.#hole(part ?? only(commit));
    if (!this.#writeDecisions(seal.head, 'entry')) return;
    this.#add(
      JSON.stringify({ seal: base64(encodeSeal(seal)), inCheckpoint: paths && base64(encodePagedPaths(paths)) }),
    );
    this.#isInSegment = false;
    this.#pass(seal.head.last, seal.head.lastTimeMs);
  }

  /** `endsPart`: a seal may follow, and it would not cover this commit. */
  #writeCommit(index: number, endsPart: boolean): void {
    const { store, kept, certificates } = this.#parts.context;
    const stored = store.commit(index);
    const commit = stored ? decodeCommit(stored.commit) : kept.of(index)?.commits[0];
    if (commit === undefined) throw this.#hole(only(index));
    if (!this.#writeDecisions(only(index), 'leaf')) return;
    this.#add(JSON.stringify({ commit: base64(encodeCommit(commit)) }));
    if (endsPart || this.#isLast(index, commit.timestampMs)) {
      const certificate = certificates.of(index) ?? kept.of(index);
      if (certificate === undefined) throw this.#hole(only(index));
      this.#add(JSON.stringify({ certificate: base64(encodeCertificate(certificate)) }));
    }
    this.#pass(index, commit.timestampMs);
  }

  /** Returns false if a pause is due before the last decision of these commits. */
  #writeDecisions(range: Range, name: 'entry' | 'leaf'): boolean {
    const { context } = this.#parts;
    const { deleted, decisions } = context.archive.wanted;
    const segment = context.archive.segmentAt(range.first);
    if (segment === undefined || deleted.overlaps(range) || decisions.overlaps(range)) throw this.#hole(range);
    for (const row of segment.walk(segment.countBefore(this.#next))) {
      const cursor = cursorIn(row);
      if (cursor.commit > range.last) break;
      this.#next = cursor;
      if (this.#lines.length >= this.#stepEnd) return false;
      const bytes = name === 'entry' ? segment.entryOf(row) : row.subarray(0, DECISION_LEAF_BYTES);
      this.#add(decisionLine(name, bytes, this.#contentOf(segment, row, name)));
    }
    return true;
  }

  #contentOf(segment: Segment, row: Buffer, name: 'entry' | 'leaf'): DecisionLine | undefined {
    const { context, rules } = this.#parts;
    const decision = new ArchivedDecision(context, segment, row);
    const { decided, commit, position, timeMs, expiryMs, proposalKind } = decision.entry;
    if (!isWithin(this.#request, timeMs)) return undefined;
    const part = proposalKind === UPGRADE_KIND ? this.#parts.store.getMeta(approvedPartName(decided.id)) : undefined;
    if (part !== undefined) return { decided, commit, position, timeMs, proposal: part };
    const head = name === 'leaf' && !isRecordKind(proposalKind) ? this.#headOf(decision) : undefined;
    const line = { decided, commit, position, timeMs, head };
    const kept = decided.reason === 'MALFORMED' ? undefined : decision.proposal();
    if (kept === undefined) return line;
    const { proposal, bytes } = kept;
    if (!isRecord(context.kernels, rules, proposal)) return { ...line, proposal: bytes };
    const text = new TextDecoder().decode(textIn(proposal));
    return { ...line, submitted: { text, salt: saltIn(proposal), expiryMs } };
  }

  /** Undefined once the block is deleted. */
  #headOf(decision: ArchivedDecision): Uint8Array | undefined {
    const slot = `${decision.epoch} ${decision.note.round} ${decision.entry.proposer}`;
    if (!this.#payloads.has(slot)) {
      this.#payloads.set(slot, payloadsOf({ kernels: decision.kernels, store: this.#parts.store }, decision));
      // A block takes as long to decode as a whole step.
      this.#stepEnd = 0;
    }
    const payload = this.#payloads.get(slot)!.find((each) => each.positionOf(decision.decided.id) >= 0);
    return payload && provingHeadOf(payload.at(payload.positionOf(decision.decided.id)));
  }

  #isLast(commit: number, timeMs: number): boolean {
    return commit >= this.#lastCommit || timeMs >= this.#request.untilMs;
  }

  #pass(commit: number, timeMs: number): void {
    this.#next = { commit: commit + 1, position: 0 };
    this.#hasEnded = this.#isLast(commit, timeMs);
    if (this.#hasEnded && timeMs < this.#request.sinceMs) throw empty(this.#request.sinceMs);
    if (this.#hasEnded) this.#add(lastLine(commit, this.#epoch));
  }

  #add(line: string): void {
    this.#lines += `${line}\n`;
  }

  #hole(needed: Range): PqError {
    const { context } = this.#parts;
    const { deleted, decisions } = context.archive.wanted;
    const [part] = [...deleted.within(needed), ...decisions.within(needed)];
    const { committee, ...segment } = segmentOf(context, needed.first);
    const range = part ? (deleted.at(part.first) ?? decisions.at(part.first)!) : segment;
    const members = (context.committeeOf(this.#epoch) ?? committee).validators.map(({ name }) => name).join(', ');
    const message = `This node lacks ${part ? 'the decisions' : 'the seal'} of ${commitsText(range)}, which the period needs. Ask another member (${members}), or choose a later period.`;
    return new PqError('PERIOD_HOLE', message, { first: range.first, last: range.last });
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

function empty(sinceMs: number): PqError {
  const message = `This node has no final commit since ${timeText(sinceMs)}, so nothing proves this period. Choose an earlier one, or ask again after the next decision.`;
  return new PqError('PERIOD_EMPTY', message);
}
