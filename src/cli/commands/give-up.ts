/** `pq store give-up`: the operator of a stopped validator accepts that a part of its history is lost. */

import { existsSync } from 'node:fs';
import { type Command, InvalidArgumentError } from 'commander';
import { UsageError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { giveUp } from '../../node/archive/give-up.ts';
import type { Range } from '../../node/archive/ranges.ts';
import { wantedText } from '../../node/archive/wanted.ts';
import { ArchiveDirectory } from '../../store/archive-disk.ts';
import { DirectoryLock } from '../../store/directory-lock.ts';
import { Terminal } from '../ui/terminal.ts';

interface Options {
  readonly home: string;
  readonly commits?: Range;
  readonly keys?: boolean;
}

export function addGiveUpCommand(store: Command): void {
  store
    .command('give-up')
    .description('stop wanting history that no member has; without --commits and --keys, only show what is wanted')
    .requiredOption('--home <folder>', 'home of the validator')
    .option(
      '--commits <first-last>',
      'count the decisions, records and proofs that these commits lack as deleted',
      rangeOf,
    )
    .option('--keys', 'approve records again although approved keys are lost; such a key can be approved twice')
    .action(run);
}

async function run({ home, commits, keys = false }: Options): Promise<void> {
  const paths = homePaths(home);
  if (!existsSync(paths.archive)) {
    const message = `${home} has no decision archive: name the home of a validator that has run this release.`;
    throw new UsageError('ARCHIVE_MISSING', message, { home });
  }
  const lock = DirectoryLock.acquire(paths.data);
  const disk = new ArchiveDirectory(paths.archive);
  try {
    const { givenUp, left } = await giveUp(disk, { commits, keys });
    const terminal = new Terminal(process.stdout, process.env);
    terminal.line(`Given up: ${wantedText(givenUp) || 'nothing'}.`);
    terminal.line(`Still wanted: ${wantedText(left) || 'nothing'}.`);
    if (givenUp.length + left.length === 0) terminal.line('Damage since its last run shows only after a start.');
    if (left.some(({ what }) => what === 'keys'))
      terminal.advice('The next start looks for these keys. Use --keys only if pq status still wants them then.');
  } finally {
    disk.close();
    lock.release();
  }
}

function rangeOf(text: string): Range {
  const [, first, last = first] = /^([1-9]\d{0,14})(?:-([1-9]\d{0,14}))?$/.exec(text) ?? [];
  if (Number(first) <= Number(last)) return { first: Number(first), last: Number(last) };
  throw new InvalidArgumentError('Give the commits as pq status names them, such as 5001-10000.');
}
