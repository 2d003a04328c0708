/**
 * The files of one kind's forests. With them, a validator votes after a restart as it did before, without waiting for its table or its
 * peers. A damaged file costs one forest, which is trained or fetched again.
 */
import { hash } from 'node:crypto';
import type { OwnSeat, Seat } from '../../agent/forest/builder.ts';
import type { Column } from '../../agent/forest/columns.ts';
import type { GuardState } from '../../agent/forest/guard.ts';
import { utf8 } from '../../common/bytes.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import { readJson, writeJson } from '../../store/json-file.ts';

export interface StoredSeat<Kept extends Seat = Seat> {
  readonly member: string;
  readonly seat: Kept | undefined;
  /** When the forest was trained or received, by this node's clock. */
  readonly sinceMs: number;
  readonly guard: GuardState;
}

export interface StoredKind {
  readonly columns: readonly Column[];
  readonly required?: readonly string[];
  readonly freeTexts: readonly string[];
  /** True if a table or a program had given records, which the node does not keep. */
  readonly wasTaught: boolean;
  readonly faulty: number;
  readonly own: StoredSeat<OwnSeat>;
  readonly peers: readonly StoredSeat[];
}

export type Head = Omit<StoredKind, 'peers'> & { readonly peers: readonly string[] };

/** A member's name may have any character. */
export const peerFile = (kind: string, member: string): string => `${kind}.${hash('sha256', member).slice(0, 16)}.peer`;

export function readKind(disk: ArchiveDisk, kind: string): StoredKind | undefined {
  const head = readJson<Head>(disk, `${kind}.own`);
  return (
    head && { ...head, peers: head.peers.flatMap((member) => readJson<StoredSeat>(disk, peerFile(kind, member)) ?? []) }
  );
}

/** Also writes `KIND.json`, the forest as the peers get it. Throws the errors of the disk. */
export function writeKind(disk: ArchiveDisk, kind: string, { peers, ...head }: StoredKind): void {
  const files = peers.map(({ member }) => peerFile(kind, member));
  for (const [i, peer] of peers.entries()) writeJson(disk, files[i]!, peer);
  writeJson(disk, `${kind}.own`, { ...head, peers: peers.map(({ member }) => member) } satisfies Head);
  for (const name of disk.names())
    if (name.replace(/\.[0-9a-f]{16}\.peer$/, '/') === `${kind}/` && !files.includes(name)) disk.remove(name);
  const published = utf8(head.own.seat?.published ?? '');
  if (published.length === 0) return disk.remove(`${kind}.json`);
  disk.write(`${kind}.json`, 0, published);
  disk.truncate(`${kind}.json`, published.length);
}
