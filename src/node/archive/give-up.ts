import type { WantedHistory } from '../../client/messages.ts';
import { PqError } from '../../common/errors.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Range } from './ranges.ts';
import { readState, useNextState, writeNextState } from './state-file.ts';
import { Wanted } from './wanted.ts';

export interface Loss {
  readonly commits?: Range | undefined;
  /** Accepts the loss of the approved keys that neither the state nor the peers have at the next start. */
  readonly keys?: boolean;
}

/** Changes the state of a stopped node's archive, and no other file. Throws `ARCHIVE_UNCHECKED`, `STORE_FORMAT` and the codes of the disk. */
export async function giveUp(
  disk: ArchiveDisk,
  { commits, keys = false }: Loss,
): Promise<{ readonly givenUp: WantedHistory[]; readonly left: WantedHistory[] }> {
  const state = readState(disk);
  if (state?.wants === undefined) {
    const message =
      'This archive does not say what it lacks. Run its validator until pq status shows that, and stop it again.';
    throw new PqError('ARCHIVE_UNCHECKED', message);
  }
  const wanted = new Wanted(state);
  const kinds = ['decisions', 'records', 'details', 'proofs'] as const;
  const givenUp: WantedHistory[] = kinds.flatMap((what) =>
    commits === undefined ? [] : wanted[what].within(commits).map((range) => ({ what, ...range })),
  );
  if (commits !== undefined) wanted.giveUp(commits);
  if (keys) givenUp.push(...wanted.keys.ranges.map((range) => ({ what: 'keys' as const, ...range })));
  wanted.acceptsLostKeys ||= keys && !wanted.keys.isEmpty;
  if (givenUp.length > 0) {
    writeNextState(disk, { ...state, ...wanted.stored(wanted.index.ranges), lacksKeys: !wanted.keys.isEmpty });
    await disk.sync();
    useNextState(disk);
    await disk.sync();
  }
  const isLeft = ({ what }: WantedHistory): boolean => what !== 'index' && !(what === 'keys' && wanted.acceptsLostKeys);
  return { givenUp, left: wanted.list.filter(isLeft) };
}
