/**
 * Writes a new file for a range of commits, from entries that the caller vouches for. The rest of each row comes from the first source that
 * has it: this node's files, its block log, or its peers. One peer is enough for a body, because the id proves it. Kinds, models and logits
 * have no proof, so they stay unknown until peers with f + 1 stake agree.
 */
import { equalBytes, toHex } from '../../common/bytes.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { type ArchiveEntry, decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import { weightOf } from '../../protocol/record-weight.ts';
import type { Lacking } from './archive.ts';
import { isBodyOf, isRecordEntry, UNKNOWN_PROPOSER } from './archived-decision.ts';
import type { Part } from './catalog.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import type { Footer } from './footer.ts';
import { LogRows } from './log-copy.ts';
import type { Row } from './messages.ts';
import { PeerRows } from './peer-rows.ts';
import { type Answer, type ArchivePeers, matching } from './peers.ts';
import type { Range } from './ranges.ts';
import { readSeal } from './seal-file.ts';
import { erase, Segment, type SegmentHead } from './segment.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** Rows that are written or indexed between two pauses. */
const STEP_ROWS = 512;

type Details = Pick<Row['note'], 'round' | 'models' | 'logits'>;

/** The parts of a row that are known to be right so far. */
interface Known {
  body: Uint8Array | undefined;
  needsBody: boolean;
  kind: string | undefined;
  details: Details | undefined;
}

export class Rewrite {
  readonly committee: Committee;
  /** The rows of the connected members, the most reliable first. */
  readonly peers: readonly PeerRows[];
  /** True if the file has a body or details that this node's files lack. */
  hasGained = false;
  /** Entries that were copied from a block log without their proposals. */
  unseen = 0;
  readonly lacking: { -readonly [What in keyof Lacking]: Lacking[What] } = {};
  readonly #context: ArchiveContext;
  readonly #range: Range;
  readonly #validity: number;
  readonly #writer: SegmentWriter;
  readonly #log: LogRows;
  /** The weight of the rows since the last pause. */
  #weight = 0;

  /** End it with {@link discard}, also after {@link publish}. `upTo`: no later commit has a decision, and peers may not have reached these. */
  constructor(context: ArchiveContext, peers: ArchivePeers, { first, last }: Range, upTo = last) {
    this.#context = context;
    this.#range = { first, last };
    this.committee = segmentOf(context, first).committee;
    this.#validity = peers.committee.validity;
    this.peers = peers.connected().map((peer) => new PeerRows(context, peers, peer, upTo, this.committee.size));
    this.#log = new LogRows(context);
    this.#writer = context.archive.newFile(first, this.committee.size);
  }

  /** Adds the next entry. `own`: this node's row at its place. Throws `SSZ_…` and `LEAF_…` for bytes that are no entry. */
  async add(bytes: Uint8Array, own: Row | undefined): Promise<ArchiveEntry> {
    const { kernels, bodiesUpToMs, jobs } = this.#context;
    const entry = decodeEntry(bytes, this.committee.size);
    const isRecord = isRecordEntry(entry);
    const isOld = entry.timeMs <= bodiesUpToMs();
    const known: Known = { body: undefined, needsBody: isRecord && !isOld, kind: undefined, details: undefined };
    const isUnseen = entry.proposer === UNKNOWN_PROPOSER;
    if (isUnseen) this.unseen += 1;
    this.#take(known, entry, bytes, own);
    const lacked = lacks(known);
    if (lacked && !isUnseen) {
      this.#take(known, entry, bytes, await this.#log.at(entry));
      await this.#askPeers(known, entry, bytes);
      this.hasGained ||= lacks(known) < lacked;
    }
    if (known.needsBody) this.#lack('records', entry.commit);
    const isDetailed = known.details !== undefined && known.kind !== undefined;
    if (isUnseen) this.#lack('keys', entry.commit);
    else if (!isDetailed) this.#lack('details', entry.commit);
    // The hash in an erased body proves the record's key until there is a seal.
    if (entry.timeMs <= this.#context.erasesUpToMs() && own?.body !== undefined) erase(kernels, own.body);
    const details = known.details ?? (own && equalBytes(own.entry, bytes) ? own.note : unknownDetails(entry));
    const names = { kind: known.kind ?? '', client: own?.note.client ?? '' };
    const body = known.body ?? own?.body;
    this.#writer.add(bytes, { ...details, ...names, round: isDetailed ? details.round : 0 }, body);
    this.#weight += weightOf(body?.length ?? 0);
    if (this.#weight < STEP_ROWS) return entry;
    this.#weight = 0;
    await jobs.pause();
    return entry;
  }

  finish(lastDigest: Uint8Array): Footer {
    return this.#writer.finish(lastDigest);
  }

  /** Adds the rows of the finished file to the indexes. */
  async index(head: SegmentHead, footer: Footer): Promise<void> {
    const { archive, disk, jobs } = this.#context;
    const segment = new Segment(disk, this.#writer.file, head, footer);
    for (let from = 0; from < footer.rows; from += 8 * STEP_ROWS) {
      for (const row of segment.rows(from, Math.min(footer.rows, from + 8 * STEP_ROWS))) archive.indexes.add(row);
      archive.flushFullIndexes();
      await jobs.pause();
    }
  }

  /** Puts the finished file in place of those in its range. Their seal stays if it is that of the new file. */
  publish(head: SegmentHead, { root, lastDigest }: Footer): Promise<Part> {
    const { archive, disk } = this.#context;
    const sealed = readSeal(disk, head.first)?.head;
    const isSealed =
      sealed?.last === head.last && toHex(sealed.root) === root && toHex(sealed.lastDigest) === lastDigest;
    return archive.publish(this.#writer, { ...head, ...this.#range }, this.lacking, isSealed);
  }

  discard(): void {
    this.#context.archive.discard(this.#writer);
  }

  /** Takes what a row from this node's own disk has. A copied row may have other votes than the entry. */
  #take(known: Known, entry: ArchiveEntry, bytes: Uint8Array, row: Row | undefined): void {
    this.#takeBody(known, entry, row?.body);
    if (row === undefined) return;
    if (row.note.round > 0 || row.note.kind !== '') known.kind ??= row.note.kind;
    if (row.note.round > 0 && equalBytes(row.entry, bytes)) known.details ??= countedOf(entry, row.note);
  }

  #takeBody(known: Known, entry: ArchiveEntry, body: Uint8Array | undefined): void {
    if (!known.needsBody || !isBodyOf(this.#context.kernels, entry, body)) return;
    [known.needsBody, known.body, known.kind] = [false, body, (body && statedKind(body)) ?? ''];
  }

  async #askPeers(known: Known, entry: ArchiveEntry, bytes: Uint8Array): Promise<void> {
    const notes: Answer<Row['note']>[] = [];
    for (const rows of this.peers) {
      if (lacks(known) === 0) return;
      const row = await rows.from(entry);
      if (row === undefined) continue;
      this.#takeBody(known, entry, row.body);
      if (!equalBytes(row.entry, bytes)) continue;
      notes.push({ peer: rows.peer, stake: rows.stake, value: { ...row.note, ...countedOf(entry, row.note) } });
      const withKind = notes.filter(({ value }) => value.round > 0 || value.kind !== '');
      known.kind ??= matching(withKind, this.#validity, ({ kind }) => kind)?.[0]?.value.kind;
      const detailed = notes.filter(({ value }) => value.round > 0);
      known.details ??= matching(detailed, this.#validity, ({ round, models, logits }) =>
        [round, models, logits].join(' '),
      )?.[0]?.value;
    }
  }

  #lack(what: keyof Lacking, commit: number): void {
    this.lacking[what] = { first: this.lacking[what]?.first ?? commit, last: commit };
  }
}

function lacks({ needsBody, kind, details }: Known): number {
  return Number(needsBody) + Number(kind === undefined) + Number(details === undefined);
}

/** Nobody sees the notes on votes that were not counted, and honest nodes may differ in them. */
function countedOf({ ballots }: ArchiveEntry, { round, models, logits }: Details): Details {
  return {
    round,
    models: ballots.map((ballot, i) => (ballot === 0 ? '' : models[i]!)),
    logits: ballots.map((ballot, i) => (ballot === 0 ? 0 : logits[i]!)),
  };
}

function unknownDetails({ ballots }: ArchiveEntry): Details {
  return { round: 0, models: ballots.map(() => ''), logits: ballots.map(() => 0) };
}
