/**
 * Checks the file of a period, line by line. Decisions come before the seal or the commit whose root they must give. Seals and commits must
 * follow each other without a gap, and a certificate must end each run of commits. Commit time never falls. So a time before the period
 * proves that nothing is missing at its beginning, and a time after it proves the same for its end.
 *
 * Several files may follow each other. Each shows all decisions of a range of commits, so they are one period if these ranges leave no gap.
 */
import { type JsonRecord, recordProposal, recordText } from '../../app/record-format.ts';
import { equalBytes, toHex } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { isJsonObject, parseJson } from '../../common/json.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { commitDigest, decodeCommit, decodeDecisionLeaf } from '../../protocol/blocks/commit.ts';
import { encodeProposal, identifyProposal, provedKindOf } from '../../protocol/blocks/proposal.ts';
import { UPGRADE_KIND } from '../../protocol/committee/upgrade.ts';
import { parseCursor } from '../../protocol/cursor.ts';
import { commitOfEntry, decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import { decodeEpochChain } from '../../protocol/proofs/epoch-chain.ts';
import { PageRoots } from '../../protocol/proofs/page-roots.ts';
import { decodePagedPaths, decodeSeal } from '../../protocol/proofs/seal.ts';
import { type Verifier, votersOf } from '../../protocol/proofs/verifier.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import { bytesOf, type Fields } from '../http/answer-fields.ts';
import { type PeriodChange, PeriodChanges } from './changes.ts';
import {
  type DecisionLine,
  decisionLine,
  firstLine,
  isRecord,
  isWithin,
  lastLine,
  MAX_LINE_LENGTH,
  PERIOD_FORMAT,
  PERIOD_VERSION,
  type Times,
  timeText,
  unreadable,
} from './lines.ts';
import { type PeriodDecision, PeriodTotals, type VerifiedPeriod } from './totals.ts';

/** Decisions of one commit without a seal, and of one segment. Their hashes wait in memory. */
const MAX_COMMIT_DECISIONS = 2 ** 20;
const MAX_SEGMENT_DECISIONS = 2 ** 28;
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const PROOF_LINE =
  /^\{"(epochs|seal|commit|certificate)":"([A-Za-z0-9+/]+={0,2})"(?:,"inCheckpoint":"([A-Za-z0-9+/]+={0,2})")?\}$/;
const FIRST_LINE = `{"format":"${PERIOD_FORMAT}"`;
const AGAIN = 'Do not use this file: get it again, or from another member.';

/** Options of `verifyPeriod`. */
export interface PeriodOptions {
  /** The file must prove the whole time from `sinceMs` to `untilMs`. Milliseconds since 1970. */
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** Gets each decision on a record, in order. **Nothing is proved until the whole check has passed**, so only collect them here. */
  readonly onDecision?: ((decision: PeriodDecision) => void) | undefined;
}

interface ReaderParts {
  readonly kernels: Kernels;
  readonly verifier: Verifier;
  readonly rules: DecisionRules;
  /** True if nodes may have deleted the record of a decision at `decidedMs`. `provedMs` is a commit time that has passed. */
  readonly mayBeDeleted: (decidedMs: number, provedMs: number) => boolean;
}

/** The newest seal or commit. */
interface Link {
  readonly last: number;
  readonly epoch: number;
  readonly timeMs: number;
  readonly digest: Uint8Array;
  readonly isSigned: boolean;
}

/** The decisions that wait for their seal, or for their commit. `place`: the commit and time that the leaves state, or empty if they state none. */
type Waiting = { readonly line: number } & (
  | { readonly for: 'commit'; readonly leaves: Uint8Array[]; readonly place: string }
  | { readonly for: 'seal'; readonly pages: PageRoots; readonly epoch: number; readonly timeMs: number; count: number }
);

/** The commits of which a file shows all decisions. */
interface Shown {
  first: number;
  last: number;
}

/** The part of the period that the finished files prove. */
interface Proved extends Times {
  readonly endsEarly: boolean;
  readonly lastCommit: number;
  /** All decisions up to this commit are counted. */
  readonly lastShown: number;
}

/** Reads one file, or several in the order of their beginnings. */
export class PeriodReader {
  readonly #parts: ReaderParts;
  readonly #options: PeriodOptions;
  readonly #totals = new PeriodTotals();
  readonly #changes: PeriodChanges;
  #proved: Proved | undefined;
  #withholds = false;
  /** The number of the file, from 0. All later fields belong to this file. */
  #file = -1;
  #times!: Times;
  #line = 1;
  #epoch = 0;
  #link: Link | undefined;
  #waiting: Waiting | undefined;
  #cursor = { commit: 0, position: 0 };
  #shown!: Shown;
  #hasRecord = false;
  /** The time of the newest decision without its record. */
  #lackingMs: number | undefined;
  #state: 'new' | 'reading' | 'ended' = 'new';

  constructor(parts: ReaderParts, options: PeriodOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#changes = new PeriodChanges(parts.kernels);
  }

  async read(lines: AsyncIterable<string> | Iterable<string>): Promise<VerifiedPeriod> {
    try {
      for await (const raw of lines) {
        if (raw.length > MAX_LINE_LENGTH) throw unreadable(`It has more than ${MAX_LINE_LENGTH} characters`);
        const text = raw.slice(
          this.#state !== 'reading' && raw[0] === '\ufeff' ? 1 : 0,
          raw.endsWith('\r') ? -1 : undefined,
        );
        const checking = text === '' ? undefined : this.#take(text);
        if (checking !== undefined) await checking;
        this.#line += 1;
      }
    } catch (error) {
      if (!isPqError(error)) throw error;
      const place = { file: Math.max(0, this.#file), line: this.#line };
      throw new PqError(error.code, `Line ${this.#line}: ${error.message}`, { ...error.data, ...place }, error);
    }
    if (this.#state === 'ended') return this.#result();
    throw this.#cut();
  }

  #cut(): PqError {
    const message = `The file is cut off after commit ${this.#link?.last ?? 0}. ${AGAIN}`;
    return new PqError('PERIOD_CUT', message, { file: Math.max(0, this.#file) });
  }

  #take(text: string): Promise<void> | void {
    if (this.#state === 'new' || text.startsWith(FIRST_LINE)) return this.#begin(text);
    if (this.#state === 'ended') throw changed('It follows the last line.');
    const [, name, content, inCheckpoint] = PROOF_LINE.exec(text) ?? [];
    if (name === 'seal') return this.#takeSeal(requireBytes(content), inCheckpoint);
    if (name !== undefined && inCheckpoint === undefined) {
      if (name === 'commit') return this.#takeCommit(requireBytes(content));
      return name === 'epochs' ? this.#takeEpochs(requireBytes(content)) : this.#takeCertificate(requireBytes(content));
    }
    const fields = fieldsIn(text);
    if (fields.end !== undefined) return this.#end(text);
    return fields.entry === undefined ? this.#takeLeaf(text, fields) : this.#takeEntry(text, fields);
  }

  #begin(text: string): void {
    if (this.#state === 'reading') throw this.#cut();
    if (this.#file++ >= 0) this.#line = 1;
    this.#epoch = 0;
    this.#link = undefined;
    this.#cursor = { commit: 0, position: 0 };
    this.#shown = { first: 1, last: Number.POSITIVE_INFINITY };
    this.#hasRecord = false;
    this.#lackingMs = undefined;
    const { format, version, chainId, since, until } = fieldsIn(text);
    if (format !== PERIOD_FORMAT) throw unreadable('This is not the first line of a period');
    if (version !== PERIOD_VERSION)
      throw new PqError('PERIOD_VERSION', `This release reads version ${PERIOD_VERSION} of the format: upgrade it.`);
    if (chainId !== this.#parts.verifier.chainId)
      throw new PqError('PERIOD_CHAIN', 'The file belongs to another network: check the genesis document.');
    this.#times = { sinceMs: requireTime(since), untilMs: requireTime(until) };
    if (text !== firstLine(chainId, this.#times)) throw unreadable('A program has written the file in another form');
    if (this.#times.sinceMs >= this.#times.untilMs) throw unreadable('The period has no length');
    if (this.#times.sinceMs < (this.#proved?.sinceMs ?? 0)) throw unreadable('The file begins before the first one');
    this.#state = 'reading';
  }

  async #takeEpochs(bytes: Uint8Array): Promise<void> {
    const links = decodeEpochChain(bytes);
    if (links.length === 0 || links.some(({ certificate }, i) => certificate.commits[0]?.epoch !== this.#epoch + i))
      throw gap(`The chain does not go on with epoch ${this.#epoch}`);
    const { verifier } = this.#parts;
    await verifier.follow(bytes);
    this.#epoch += links.length;
    if (this.#link && verifier.committeeAt(this.#link.last).epoch !== this.#link.epoch)
      throw changed(`Epoch ${this.#link.epoch} has ended before commit ${this.#link.last}.`);
  }

  #takeEntry(text: string, fields: Fields): void {
    const { kernels, verifier } = this.#parts;
    const bytes = requireBytes(fields.entry);
    const { epoch, validators } = verifier.committeeAt(commitOfEntry(bytes));
    const entry = decodeEntry(bytes, validators.length);
    const { commit, position, timeMs, proposalKind } = entry;
    this.#waiting ??= {
      for: 'seal',
      line: this.#line,
      pages: new PageRoots(kernels, validators.length),
      epoch,
      timeMs,
      count: 0,
    };
    if (this.#waiting.for !== 'seal' || this.#waiting.epoch !== epoch) throw gap('A seal or a commit is missing');
    const isNext = commit === this.#cursor.commit ? position === this.#cursor.position + 1 : position === 0;
    if (!isNext || commit < this.#cursor.commit) throw gap('A decision is missing or repeated');
    this.#cursor = entry;
    if (++this.#waiting.count > MAX_SEGMENT_DECISIONS) throw unreadable('The segment has too many decisions');
    this.#waiting.pages.add(bytes);
    if (!isWithin(this.#times, timeMs)) {
      this.#leaveOut(commit, timeMs);
      return requireSame(text, decisionLine('entry', bytes));
    }
    const content = { decided: entry.decided, commit, position, timeMs, ...this.#submitted(entry, fields) };
    requireSame(text, decisionLine('entry', bytes, content));
    this.#add(content, { proposalKind, record: fields.record as JsonRecord, ...votersOf(entry, validators) });
  }

  #takeLeaf(text: string, fields: Fields): void {
    const bytes = requireBytes(fields.leaf);
    const decided = decodeDecisionLeaf(bytes);
    const stated = fields.cursor === undefined ? undefined : parseCursor(fields.cursor as string);
    const timeMs = stated ? requireTime(fields.decideTime) : 0;
    const place = stated ? `${stated.commit} ${timeMs}` : '';
    this.#waiting ??= { for: 'commit', line: this.#line, leaves: [], place };
    if (this.#waiting.for !== 'commit' || this.#waiting.place !== place) throw gap('A seal or a commit is missing');
    const position = this.#waiting.leaves.push(bytes) - 1;
    if (position === MAX_COMMIT_DECISIONS) throw unreadable('The commit has too many decisions');
    if (stated === undefined) return requireSame(text, decisionLine('leaf', bytes));
    if (stated.position !== position) throw gap('A decision is missing or repeated');
    const head = fields.head === undefined ? undefined : requireBytes(fields.head);
    const proposalKind = head && provedKindOf(this.#parts.kernels, head, decided.id);
    if (head !== undefined && proposalKind === undefined) throw changed('The head is that of another proposal.');
    const submitted = this.#submitted({ decided }, fields);
    const content = { decided, commit: stated.commit, position, timeMs, ...submitted, head };
    requireSame(text, decisionLine('leaf', bytes, content));
    this.#add(content, { proposalKind, record: fields.record as JsonRecord });
  }

  /** The record of a line, or the bytes in its place. Throws unless they give the id. */
  #submitted({ decided }: Pick<DecisionLine, 'decided'>, fields: Fields): Pick<DecisionLine, 'submitted' | 'proposal'> {
    const { kernels, rules } = this.#parts;
    if (decided.reason === 'MALFORMED') return {};
    if (fields.proposal !== undefined) {
      const { id, bytes, proposal } = identifyProposal(kernels, requireBytes(fields.proposal));
      if (equalBytes(id, decided.id) && !isRecord(kernels, rules, proposal)) return { proposal: bytes };
      throw changed('The bytes are those of a record, or of another proposal.');
    }
    if (fields.record === undefined) return {};
    const record = fields.record as JsonRecord;
    const salt = requireBytes(fields.salt);
    const expiryMs = requireTime(fields.expireTime);
    const { id } = identifyProposal(kernels, encodeProposal(recordProposal(kernels, record, salt, expiryMs, rules)));
    if (!equalBytes(id, decided.id)) throw changed('The record is not the one that was decided.');
    return { submitted: { text: recordText(record), salt, expiryMs } };
  }

  #add(line: DecisionLine, shown: Parameters<PeriodTotals['add']>[1]): void {
    const { commit, submitted, proposal } = line;
    this.#hasRecord ||= submitted !== undefined;
    if (commit <= (this.#proved?.lastShown ?? 0)) return;
    const decision =
      proposal !== undefined && this.#changes.takePart(line, proposal)
        ? this.#totals.add({ ...line, proposal: undefined }, { ...shown, proposalKind: UPGRADE_KIND })
        : this.#totals.add(line, shown);
    if (decision === undefined) return;
    if (decision.record === undefined) {
      // Nodes delete the oldest records first.
      this.#withholds ||= this.#hasRecord;
      this.#lackingMs = decision.decidedMs;
    }
    this.#options.onDecision?.(decision);
  }

  /** Notes a commit whose decisions lie outside the file's period. */
  #leaveOut(commit: number, timeMs: number): void {
    if (timeMs < this.#times.sinceMs) this.#shown.first = Math.max(this.#shown.first, commit + 1);
    else this.#shown.last = Math.min(this.#shown.last, commit - 1);
  }

  async #takeSeal(bytes: Uint8Array, paths: string | undefined): Promise<void> {
    const { kernels, verifier } = this.#parts;
    const seal = decodeSeal(bytes);
    await verifier.verifySegment(seal, paths === undefined ? undefined : decodePagedPaths(requireBytes(paths)));
    const { first, last, epoch, lastTimeMs: timeMs, lastDigest: digest, entries, root } = seal.head;
    const waiting = this.#waiting;
    if (waiting?.for === 'commit' || this.#link?.isSigned === false) throw gap('A commit or a certificate is missing');
    // The seal before the period needs no entries.
    if (waiting !== undefined || this.#link !== undefined || timeMs >= this.#times.sinceMs) {
      const isWhole = (waiting?.count ?? 0) === entries && (waiting?.epoch ?? epoch) === epoch;
      if (!isWhole || !equalBytes(waiting?.pages.finish().root ?? kernels.merkleRoot([]), root))
        throw this.#otherDecisions(`the seal of commits ${first} to ${last}`);
    } else this.#leaveOut(last, timeMs);
    this.#advance(first, waiting?.timeMs ?? timeMs, { last, epoch, timeMs, digest, isSigned: true });
  }

  #takeCommit(bytes: Uint8Array): void {
    const { kernels, verifier } = this.#parts;
    const commit = decodeCommit(bytes);
    const { index, epoch, timestampMs: timeMs } = commit;
    const waiting = this.#waiting;
    if (waiting?.for === 'seal') throw gap('A seal is missing');
    verifier.requireAfterCheckpoint(index);
    const place = isWithin(this.#times, timeMs) ? `${index} ${timeMs}` : '';
    if (
      (waiting?.place ?? place) !== place ||
      !equalBytes(kernels.merkleRoot(waiting?.leaves ?? []), commit.decisionsRoot)
    )
      throw this.#otherDecisions(`commit ${index}`);
    if (this.#link !== undefined && !equalBytes(commit.previous, this.#link.digest))
      throw gap(`Commit ${index} does not follow commit ${this.#link.last}`);
    if (waiting?.place === '') this.#leaveOut(index, timeMs);
    this.#advance(index, timeMs, {
      last: index,
      epoch,
      timeMs,
      digest: commitDigest(kernels, commit),
      isSigned: false,
    });
  }

  /** `earliestMs`: the earliest time that is proved for the commits from `first` on. */
  #advance(first: number, earliestMs: number, link: Link): void {
    if (this.#link === undefined && first > 1 && earliestMs >= this.#times.sinceMs)
      throw gap(`The period may begin before commit ${first}`);
    if (this.#link !== undefined && first !== this.#link.last + 1)
      throw gap(`Commit ${first} does not follow commit ${this.#link.last}`);
    if (this.#link === undefined) this.#shown.first = Math.max(this.#shown.first, first);
    this.#link = link;
    this.#waiting = undefined;
  }

  async #takeCertificate(bytes: Uint8Array): Promise<void> {
    const { commit } = await this.#parts.verifier.verifyCertificate(bytes);
    if (this.#waiting !== undefined || this.#link?.isSigned !== false || commit.digest !== toHex(this.#link.digest))
      throw gap(`The certificate of commit ${commit.index} does not follow that commit`);
    this.#link = { ...this.#link, isSigned: true };
  }

  #end(text: string): void {
    const link = this.#link;
    if (this.#waiting !== undefined || !link?.isSigned || text !== lastLine(link.last, this.#epoch))
      throw gap('The end of the period is missing');
    if (link.timeMs < this.#times.sinceMs) throw gap('All commits are older than the period');
    this.#withholds ||= this.#lackingMs !== undefined && !this.#parts.mayBeDeleted(this.#lackingMs, link.timeMs);
    this.#join(link);
    this.#state = 'ended';
  }

  #join({ last: lastCommit, timeMs }: Link): void {
    const before = this.#proved;
    const { sinceMs, untilMs } = this.#times;
    if (before !== undefined && this.#shown.first > before.lastShown + 1) {
      const message = `No file has the decisions from ${timeText(before.untilMs)} until ${timeText(sinceMs)}: get that period too.`;
      throw new PqError('PERIOD_GAP', message);
    }
    const end = { untilMs: Math.min(untilMs, timeMs), endsEarly: timeMs < untilMs, lastCommit };
    const lastShown = Math.max(before?.lastShown ?? 0, Math.min(this.#shown.last, lastCommit));
    const latest = before === undefined || end.untilMs >= before.untilMs ? end : before;
    this.#proved = { ...latest, sinceMs: before?.sinceMs ?? sinceMs, lastShown };
  }

  #otherDecisions(proof: string): PqError {
    return changed(`The decisions from line ${this.#waiting?.line ?? this.#line} on are not those of ${proof}.`);
  }

  #changesWithin(): PeriodChange[] {
    const { sinceMs, untilMs, endsEarly, lastCommit } = this.#proved!;
    const { committees } = this.#parts.verifier;
    return committees.slice(1).flatMap((after, epoch) => {
      const { index, timestampMs } = after.origin;
      const isShown = timestampMs >= sinceMs && (endsEarly ? index <= lastCommit : timestampMs < untilMs);
      return isShown ? this.#changes.between(committees[epoch]!, after) : [];
    });
  }

  #result(): VerifiedPeriod {
    const { sinceMs, untilMs, endsEarly, lastCommit } = this.#proved!;
    const times = { since: timeText(sinceMs), until: timeText(untilMs), endsEarly, lastCommit };
    if (!((this.#options.sinceMs ?? sinceMs) >= sinceMs && (this.#options.untilMs ?? untilMs) <= untilMs)) {
      const advice = endsEarly
        ? 'Only a later decision proves a later end: get the period again after one'
        : 'Get the whole period';
      throw new PqError(
        'PERIOD_SHORT',
        `The proofs cover only the time from ${times.since} until ${times.until}. ${advice}.`,
        times,
      );
    }
    const period = {
      chainId: this.#parts.verifier.chainId,
      ...times,
      ...this.#totals.result,
      changes: this.#changesWithin(),
    };
    if (!this.#withholds) return period;
    const message =
      'Records are missing that the network has not deleted. Get the period again, or from another member.';
    throw new PqError('PERIOD_INCOMPLETE', message, { period });
  }
}

function fieldsIn(text: string): Fields {
  try {
    const value = parseJson(text);
    if (isJsonObject(value)) return value;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw unreadable('This is no whole JSON object');
}

function requireBytes(value: unknown): Uint8Array {
  const bytes = typeof value === 'string' && value.length % 4 === 0 ? bytesOf(value) : undefined;
  if (bytes === undefined) throw unreadable('A field is missing, or is no base64');
  return bytes;
}

function requireTime(value: unknown): number {
  const ms = typeof value === 'string' && TIME.test(value) ? Date.parse(value) : Number.NaN;
  if (ms >= 0) return ms;
  throw unreadable('A time is missing or wrong');
}

function requireSame(text: string, proved: string): void {
  if (text !== proved) throw changed('The line differs from its proof, or a program has written it in another form.');
}

function changed(what: string): PqError {
  return new PqError('PERIOD_CHANGED', `${what} ${AGAIN}`);
}

function gap(what: string): PqError {
  return new PqError('PERIOD_GAP', `${what}. ${AGAIN}`);
}
