import { equalBytes } from '../../common/bytes.ts';
import { commitDigest, DECISION_LEAF_BYTES } from '../../protocol/blocks/commit.ts';
import { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import { decodeEntry, writeEntry } from '../../protocol/proofs/archive-entry.ts';
import { decodeCertificate, type VerifySignature, verifyCertificate } from '../../protocol/proofs/certificate.ts';
import { weightOf } from '../../protocol/record-weight.ts';
import type { Certificate, Commit, PeerNumber } from '../../protocol/types.ts';
import { orUndefined } from '../or-undefined.ts';
import { proposalWith, UNKNOWN_PROPOSER, unknownProposal } from './archived-decision.ts';
import type { ArchiveContext } from './context.ts';
import type { Row } from './messages.ts';
import type { PeerRows } from './peer-rows.ts';
import type { ArchivePeers } from './peers.ts';
import type { Range } from './ranges.ts';
import { Rewrite } from './rewrite.ts';
import { orFalse } from './seals.ts';
import { cursorIn } from './segment.ts';

/** Rows of one commit that are held until its root is checked. */
const MAX_COMMIT_ROWS = 2 ** 16;

/**
 * Fetches decisions without a seal that only one peer has, such as those from the longest block log of an older release. The certificates of
 * all commits prove the decisions, and that none is left out. A body proves its key. Nothing proves proposer and votes, so they stay unknown.
 */
export class CertifiedFetcher {
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;
  readonly #verify: VerifySignature;

  constructor(context: ArchiveContext, peers: ArchivePeers, verify: VerifySignature) {
    this.#context = context;
    this.#peers = peers;
    this.#verify = verify;
  }

  /** Fills a gap within one segment. Returns false if the peer does not prove all of it. */
  async fetch(range: Range, peer: PeerNumber): Promise<boolean> {
    const { kernels, archive, kept, jobs } = this.#context;
    const rewrite = new Rewrite(this.#context, this.#peers, range);
    try {
      const rows = rewrite.peers.find((each) => each.peer === peer);
      let last: Commit | undefined;
      for (let next = range.first; next <= range.last; await jobs.pause()) {
        const certificate = await this.#certificateOf(next, peer, rewrite);
        if (rows === undefined || certificate === undefined) return false;
        for (last of certificate.commits.filter(({ index }) => index <= range.last)) {
          const proved = await this.#rowsOf(last, rows, rewrite.committee.size);
          if (proved === undefined) return false;
          for (const row of proved) await rewrite.add(row.entry, row);
        }
        if (kept.of(next) === undefined) kept.add(certificate);
        next = last!.index + 1;
      }
      const digest = commitDigest(kernels, last!);
      const head = { ...range, epoch: rewrite.committee.epoch, lastTimeMs: last!.timestampMs, isTallied: false };
      const footer = rewrite.finish(digest);
      await rewrite.index(head, footer);
      await rewrite.publish(head, footer);
      archive.indexed(range);
      return true;
    } finally {
      rewrite.discard();
    }
  }

  async #certificateOf(first: number, peer: PeerNumber, { committee }: Rewrite): Promise<Certificate | undefined> {
    const { kernels, jobs } = this.#context;
    const certificate = await this.#peers.ask(peer, { type: 'certificate', first, last: first }, decodeCertificate);
    if (certificate?.commits[0]?.index !== first) return undefined;
    const isValid = await jobs.until(orFalse(verifyCertificate(kernels, committee, certificate, this.#verify)));
    return isValid ? certificate : undefined;
  }

  /** The proved part of a commit's rows; undefined unless the peer's decisions are exactly those of the commit. */
  async #rowsOf(commit: Commit, rows: PeerRows, validators: number): Promise<Row[] | undefined> {
    const { kernels } = this.#context;
    const sent: Row[] = [];
    for (let weight = 0; weight < MAX_COMMIT_ROWS;) {
      const row = await rows.from({ commit: commit.index, position: sent.length });
      if (row === undefined || cursorIn(Buffer.from(row.entry)).commit !== commit.index) break;
      sent.push(row);
      weight += weightOf(row.body?.length ?? 0);
    }
    const leaves = sent.map(({ entry }) => entry.subarray(0, DECISION_LEAF_BYTES));
    if (!equalBytes(kernels.merkleRoot(leaves), commit.decisionsRoot)) return undefined;
    const unknown = { proposers: sent.map(() => UNKNOWN_PROPOSER), ballots: new Uint16Array(sent.length * validators) };
    const entries = { ...commit, ...unknown, validators, leaves: Buffer.concat(leaves) };
    const votes = { models: new Array<string>(validators).fill(''), logits: new Uint16Array(validators) };
    const unseen = unknownProposal(kernels);
    const { payloads, positions } = ProposalList.of(
      kernels,
      sent.map((row) => this.#proposalOf(row, validators) ?? unseen),
    );
    return sent.map((row, i) => {
      const payload = payloads[i]!;
      const entry = new Uint8Array(row.entry.length);
      writeEntry(entry, new DataView(entry.buffer), entries, i, payload, positions[i]!);
      const kind = payload.statedKindOf(positions[i]!) ?? '';
      return { entry, note: { round: 0, kind, client: '', ...votes }, body: payload.bodyOf(positions[i]!) };
    });
  }

  #proposalOf({ entry, body }: Row, validators: number) {
    return body && orUndefined(() => proposalWith(this.#context.kernels, decodeEntry(entry, validators), body));
  }
}
