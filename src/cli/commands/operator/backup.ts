import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { harmless, shellWord } from '../../../common/format.ts';
import { parseKeystore } from '../../../crypto/keystore-format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { checkHome } from '../../../home/check-home.ts';
import { awaitedParts } from '../../../home/hand-over/hand-over.ts';
import { knowsAsQuorum } from '../../../home/hand-over/previous-home.ts';
import { HOME_PARTS } from '../../../home/manifest.ts';
import { backUp } from '../../../home/transfer.ts';
import { readClients } from '../../../node/access/clients-file.ts';
import { StoredArchive } from '../../../node/archive/stored-archive.ts';
import { notedMembers } from '../../../node/known-network.ts';
import { EXIT } from '../../exit.ts';
import { requireNewFolder } from '../../files.ts';
import { type Carried, carrySettings } from '../../operator/backup-settings.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { Terminal } from '../../ui/terminal.ts';

interface BackupOptions {
  readonly home: string;
  readonly out: string;
  readonly archive: boolean;
  readonly last?: boolean;
}

export function addBackupCommand(program: Command): void {
  program
    .command('backup')
    .description(
      'copy the keys, settings, policy, decisions and own data of a validator; exit code 1 if a part cannot be read',
    )
    .requiredOption('--home <folder>', 'home that pq init made')
    .requiredOption('--out <folder>', 'a folder that does not exist yet')
    .option('--no-archive', 'leave out the decisions; the reasons of votes stay')
    .option('--last', 'for pq keys hand-over: the validator must be stopped, and its home never starts again')
    .action(backup);
}

/** The copy has no last-signed record, so it is a home that follows and does not sign. */
async function backup({ home, out, archive, last: isLast = false }: BackupOptions): Promise<void> {
  requireNewFolder(out);
  const { keystore } = homePaths(home);
  // A damaged file is noticed now, and not when the copy is needed.
  await entryOfHome(home);
  parseKeystore(readFileSync(keystore, 'utf8'), keystore);
  readClients(home);
  let named: Carried = { lines: [], leftOut: [], doubts: [] };
  const complete = async (draft: string): Promise<void> => {
    named = await carrySettings(home, draft, isLast);
  };
  const problems = await checkHome(home);
  const { parts, leftOut, unread } = await backUp(home, out, {
    leftOut: archive ? [] : ['archive'],
    isLast,
    nowMs: Date.now(),
    archiveDamage: problems.flatMap(({ part, message }) => (part === 'archive' ? message : [])),
    complete,
  });
  const [terminal, warnings] = [new Terminal(process.stdout, process.env), new Terminal(process.stderr, process.env)];
  const names = HOME_PARTS.map(({ name }) => name).filter((name) => name in parts && !(name in unread));
  const never = HOME_PARTS.filter(({ travel }) => 'never' in travel).map(({ name }) => name);
  terminal.line(`${out} has ${names.join(', ')}.`);
  for (const line of named.lines) terminal.line(harmless(line));
  terminal.line(`It leaves out ${[...leftOut, ...never].join(', ')}. Keep the password elsewhere.`);
  if (named.leftOut.length > 0)
    terminal.line(harmless(`Back up these files of the settings yourself: ${named.leftOut.join(', ')}`));
  for (const doubt of named.doubts) warnings.line(harmless(doubt));
  if (isLast && notedMembers(home)?.length === 1)
    warnings.advice(
      `This validator is alone, and the hand-over does not bring its history. If the new home has not fetched it yet, follow the advice of: pq doctor --home ${shellWord(home)}`,
    );
  else if (isLast && knowsAsQuorum(home))
    warnings.line(
      'This validator is a quorum by itself, and the hand-over does not bring its history. Keep this home until the new validator is ready.',
    );
  if (isLast) terminal.advice(`${home} no longer starts. Give the new home this backup with pq keys hand-over --from.`);
  if ('archive' in parts) warnOfGaps(homePaths(out).givenArchive);
  if (awaitedParts(out, {}).length > 0)
    warnings.line('The hand-over of this home is open: keep the previous home, and back up again when it is complete.');
  for (const [part, cause] of Object.entries(unread)) {
    warnings.line(harmless(`${out} lacks the part ${part}, so keep the previous backup. ${cause}`));
    process.exitCode = EXIT.NEGATIVE;
  }
  const copied = problems.length > 0 ? await checkHome(out) : [];
  for (const { part, level, code, message } of problems) {
    warnings.line(harmless(`The home has damage, so keep the previous backup. ${code}: ${message}`));
    if (level === 'error' || copied.some((problem) => problem.part === part)) process.exitCode = EXIT.NEGATIVE;
  }
}

/** The validator may still be fetching these decisions, or may have lost them. */
function warnOfGaps(directory: string): void {
  const copy = StoredArchive.open(directory);
  const warnings = new Terminal(process.stderr, process.env);
  for (const { first, last } of copy?.gaps ?? []) {
    warnings.line(
      `The backup lacks the decisions of commits ${first} to ${last}: keep the previous one, and back up again when the validator has fetched them.`,
    );
  }
  copy?.disk.close();
}
