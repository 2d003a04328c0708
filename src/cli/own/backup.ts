import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Command } from 'commander';
import { clientsFile } from '../../api/access/clients-file.ts';
import { parseKeystore } from '../../crypto/keystore-format.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { approvalsFile } from '../../library/approvals.ts';
import { copyArchive, StoredArchive } from '../../node/archive/stored-archive.ts';
import { carryAudit } from '../../node/audit-log.ts';
import { budgetsFile, copyBudgets } from '../../node/features/learning/privacy/budgets-file.ts';
import { copyOwners, ownersFile } from '../../node/features/owners/owners-file.ts';
import { BACKUP_POLICIES, carryPolicies } from '../../node/features/policies/copy.ts';
import { copyLabels } from '../../node/home/home.ts';
import { giveNetwork, knownNetwork } from '../../node/known-network.ts';
import { requireNewFolder } from '../files.ts';
import { harmless, Terminal } from '../ui/terminal.ts';
import { entryFile, entryOfHome } from './entry.ts';

/** The folder of a backup that has the decisions. It is outside `data/`, so no validator starts from it. */
export const BACKUP_ARCHIVE = 'archive';

interface BackupOptions {
  readonly home: string;
  readonly out: string;
  readonly archive: boolean;
}

export function addBackupCommand(program: Command): void {
  program
    .command('backup')
    .description(
      'copy the keys, settings and decisions of a validator, but not the rest of data/, which must never be restored',
    )
    .requiredOption('--home <folder>', 'home that pq init made')
    .requiredOption('--out <folder>', 'a folder that does not exist yet')
    .option('--no-archive', 'leave out the decisions')
    .action(backup);
}

/**
 * Leaves out the rest of `data/`: it has the last-signed record, and a validator with an old record signs twice. The copy is a home that follows and
 * does not sign.
 */
async function backup({ home, out, archive: wantsArchive }: BackupOptions): Promise<void> {
  requireNewFolder(out);
  const { keystore, config, genesis, archive } = homePaths(home);
  // A damaged file is noticed now, and not when the copy is needed.
  await entryOfHome(home);
  parseKeystore(readFileSync(keystore, 'utf8'), keystore);
  mkdirSync(out, { recursive: true, mode: 0o700 });
  const files = [keystore, entryFile(home), config, approvalsFile(home), clientsFile(home), genesis].filter((file) =>
    existsSync(file),
  );
  for (const file of files) copyFileSync(file, join(out, basename(file)));
  const names = files.map((file) => basename(file));
  const network = knownNetwork(home);
  if (network.chain !== undefined || network.addresses.length > 0) names.push(...giveNetwork(out, network));
  if (copyLabels(home, out)) names.push('labels/');
  if (await carryAudit(home, out)) names.push('audit/');
  if (wantsArchive && existsSync(archive)) {
    copyArchive(archive, join(out, BACKUP_ARCHIVE));
    names.push(`${BACKUP_ARCHIVE}/`);
    warnOfGaps(join(out, BACKUP_ARCHIVE));
  }
  if (await carryOwners(home, out)) names.push(basename(ownersFile(out)));
  if (wantsArchive && (await carryPolicies(home, out))) names.push(`${BACKUP_POLICIES}/`);
  if (await carryBudgets(home, out)) names.push(basename(budgetsFile(out)));
  new Terminal(process.stdout, process.env).line(`${out} has ${names.join(', ')}. Keep the password elsewhere.`);
}

/** Copies the owners of records. Keys and settings are worth copying also from a home whose store is damaged, so a failure is only a warning. */
export async function carryOwners(home: string, to: string): Promise<boolean> {
  try {
    return await copyOwners(home, to);
  } catch (error) {
    const advice =
      'Clients with a scope will miss their older records there, unless you copy owners.bin from a backup.';
    const warning = `${to} lacks the owners of records. ${advice} The cause: ${(error as Error).message}`;
    new Terminal(process.stderr, process.env).line(harmless(warning));
    return false;
  }
}

/** Copies the spent privacy budgets. As with the owners, a failure is only a warning. */
export async function carryBudgets(home: string, to: string): Promise<boolean> {
  try {
    return await copyBudgets(home, to);
  } catch (error) {
    const advice =
      'If this validator has learned with privacy, copy privacy.jsonl from a backup, or give it only new records.';
    const warning = `${to} lacks the spent privacy budgets. ${advice} The cause: ${(error as Error).message}`;
    new Terminal(process.stderr, process.env).line(harmless(warning));
    return false;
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
