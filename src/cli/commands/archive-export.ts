/** Exports the decision archive of a stopped validator or of a backup as NDJSON. `pq verify` checks each line that has a proof. */

import { existsSync } from 'node:fs';
import { RECEIPT, receiptName } from '../../app/application.ts';
import { toBase64 } from '../../client/http/json-outcome.ts';
import { toHex } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { loadKernels } from '../../kernels/load.ts';
import { KeptCertificates } from '../../node/archive/kept-certificates.ts';
import type { Range } from '../../node/archive/ranges.ts';
import { readSeal } from '../../node/archive/seal-file.ts';
import { archiveProofIn } from '../../node/archive/seals.ts';
import { cursorIn, type Segment } from '../../node/archive/segment.ts';
import { StoredArchive } from '../../node/archive/stored-archive.ts';
import { DECISION_LEAF_BYTES } from '../../protocol/blocks/commit.ts';
import { ARCHIVE_SEGMENT_COMMITS, CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { cursorText } from '../../protocol/cursor.ts';
import { decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import { CommitProofs } from '../../protocol/proofs/commit-proofs.ts';
import { encodeArchiveProof } from '../../protocol/proofs/seal.ts';
import { DirectoryLock } from '../../store/directory-lock.ts';
import { type ExportOptions, whole, writeLines } from './store-export.ts';

type Options = Pick<ExportOptions, 'home' | 'from' | 'to' | 'out'>;

/** Warns of commits and proofs that the archive lacks. Throws `ARCHIVE_MISSING`, `STORE_DAMAGED`, `STORE_LOCKED`, `STORE_FORMAT` and the codes of the disk. */
export async function exportArchive(options: Options, warn: (text: string) => void): Promise<void> {
  const { home, from = 1, to = Number.MAX_SAFE_INTEGER, out } = options;
  const paths = homePaths(home);
  const isBackup = existsSync(homePaths(home).givenArchive);
  const lock = isBackup || !existsSync(paths.archive) ? undefined : DirectoryLock.acquire(paths.data);
  let archive: StoredArchive | undefined;
  try {
    archive = StoredArchive.open(isBackup ? homePaths(home).givenArchive : paths.archive);
    if (archive === undefined) {
      const message = `${home} has no decision archive: name a backup, or the home of a validator that has run this release.`;
      throw new UsageError('ARCHIVE_MISSING', message, { home });
    }
    for (const { first, last } of [...archive.gaps, ...(archive.state?.skipped ?? [])]) {
      if (first <= to && last >= from) warn(`This archive lacks the decisions of commits ${first} to ${last}.`);
    }
    let unproved = 0;
    const lines = linesOf(loadKernels(), archive, { first: from, last: to }).map((line) => {
      if (!('proof' in line)) unproved += 1;
      return line;
    });
    await writeLines(out, lines);
    if (unproved > 0)
      warn(`Decisions without a proof, because they are not sealed: ${unproved}. pq proof gets one from a node.`);
  } finally {
    archive?.disk.close();
    lock?.release();
  }
}

function* linesOf(kernels: Kernels, { disk, files }: StoredArchive, { first, last }: Range): Generator<object> {
  const kept = new KeptCertificates(disk, ARCHIVE_SEGMENT_COMMITS);
  for (const { name, open, part } of files.filter(({ head }) => head.first <= last && head.last >= first)) {
    const segment = whole(name, open);
    const seal = part && readSeal(disk, part.first);
    const startOf = (commit: number): number => whole(name, () => segment.countBefore({ commit, position: 0 }));
    for (let start = startOf(first), end = startOf(last + 1); start < end;) {
      const { commit } = whole(name, () => cursorIn(segment.rows(start, start + 1)[0]!));
      const rows = whole(name, () => segment.rows(start, startOf(commit + 1)));
      const certificate = seal ? undefined : kept.of(commit);
      const leaves = rows.map((row) => row.subarray(0, DECISION_LEAF_BYTES));
      const proofs = certificate && new CommitProofs(kernels, certificate, leaves);
      for (const [position, row] of rows.entries()) {
        const sealed = seal && whole(name, () => archiveProofIn(kernels, segment, seal, start + position));
        const proof = sealed ? encodeArchiveProof(sealed) : proofs?.proofAt(position);
        yield { ...fieldsOf(segment, row), ...(proof && { proof: toBase64(proof) }) };
      }
      start += rows.length;
    }
  }
}

/** The fields have the names and values that they have in an answer of `Get`. */
function fieldsOf(segment: Segment, row: Buffer): object {
  const entry = decodeEntry(segment.entryOf(row), segment.footer.validators);
  const { id, decision, reason, confidence, receipt } = entry.decided;
  const { kind } = segment.noteOf(row);
  return {
    id: toHex(id),
    accepted: decision === 'APPROVED' && receipt === RECEIPT.OK,
    decision,
    reason,
    confidence: confidence / CONFIDENCE_MAX,
    ...(decision === 'APPROVED' && { execution: receiptName(receipt) }),
    commit: entry.commit,
    cursor: cursorText(entry),
    decideTime: new Date(entry.timeMs).toISOString(),
    ...(kind !== '' && { kind }),
  };
}
