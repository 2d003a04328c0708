/** Finds the kinds named `masked.…` under which an earlier release has decided plain records. */
import { isMaskedKind, MASK_FIELD } from '../../app/masked-format.ts';
import { decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import { orUndefined } from '../or-undefined.ts';
import { isErased, type Segment } from './segment.ts';
import { StoredArchive } from './stored-archive.ts';

/** `deleted`: the archive has the decisions, but none of their records. */
export type KindUse = 'plain' | 'masked' | 'deleted';

/** So many of the newest approved records of a kind are read. */
const MAX_RECORDS = 1000;
const BOX = new RegExp(`"${MASK_FIELD}":"[A-Za-z0-9+/]{43}=`);

/** Only approved records count, because any member can send a plain one. One masked record among them settles its kind. */
export function kindUsesIn(directory: string): Map<string, KindUse> {
  const found = new Map<string, KindUse[]>();
  // The node reports and mends damage itself. A kind that is missed here is refused, so nothing leaks.
  const archive = orUndefined(() => StoredArchive.open(directory));
  try {
    for (const file of archive?.files.toReversed() ?? []) orUndefined(() => addUses(file.open(), found));
  } finally {
    archive?.disk.close();
  }
  const useOf = (uses: KindUse[]): KindUse =>
    (['masked', 'plain'] as const).find((use) => uses.includes(use)) ?? 'deleted';
  return new Map(Array.from(found, ([kind, uses]) => [kind, useOf(uses)]));
}

function addUses(segment: Segment, found: Map<string, KindUse[]>): void {
  const { names, rows, validators } = segment.footer;
  const wanted = new Set(names.filter((name) => isMaskedKind(name) && found.get(name)?.length !== MAX_RECORDS));
  for (const [, row] of segment.scan(rows, true)) {
    if (wanted.size === 0) return;
    if (row === undefined) continue;
    const { kind } = segment.noteOf(row);
    if (!wanted.has(kind) || decodeEntry(segment.entryOf(row), validators).decided.decision !== 'APPROVED') continue;
    if (!found.has(kind)) found.set(kind, []);
    if (found.get(kind)!.push(useOfBody(segment.bodyOf(row))) === MAX_RECORDS) wanted.delete(kind);
  }
}

function useOfBody(body: Uint8Array | undefined): KindUse {
  if (body === undefined || isErased(body)) return 'deleted';
  return BOX.test(Buffer.from(body).toString('latin1')) ? 'masked' : 'plain';
}
