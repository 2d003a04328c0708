/** `pq keys rotate --to`: makes a home with new keys, and opens its hand-over. */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { toHex } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless, shellWord } from '../../common/format.ts';
import { copyFile, makeFolder } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { checkBackup, doubtsAbout, isBackup, requireWhole } from '../../home/backup-list.ts';
import {
  IN_PLACE_ADVICE,
  LONE_MOVE_STEPS,
  QUORUM_MOVE_STEPS,
  requireAllBlocks,
} from '../../home/hand-over/lone-move.ts';
import { isRetired, memberIn, signsIn } from '../../home/hand-over/previous-home.ts';
import { lossesOf, lossWarnings } from '../../home/losses.ts';
import { wholeNextKeys } from '../../home/next-keys.ts';
import { prepareNewHome } from '../../home/transfer.ts';
import { loadKernels } from '../../kernels/load.ts';
import { consentTo } from '../../node/drive/upgrades.ts';
import { giveNetwork } from '../../node/known-network.ts';
import { picked } from '../../validator/settings.ts';
import { isSignerAddress } from '../../validator/signer.ts';
import { authorNamed } from '../commands/committee-changes.ts';
import { newestCommittee } from '../commands/committee-node.ts';
import { restoredLines } from '../commands/operator/hand-over.ts';
import { makeHome, requireNoHome, type SignerOptions } from '../commands/operator/init.ts';
import { type NodeChoice, sameNode } from '../reach.ts';
import { Terminal } from '../ui/terminal.ts';
import { entryOfHome } from './entry.ts';
import { carryNamedFiles } from './named-files.ts';
import { addressesFor, requireHistory } from './new-member.ts';
import { settingsOfHome } from './password.ts';
import { configTemplate } from './settings.ts';

const BUDGETS_UNKNOWN =
  'No spent privacy budget was found. If the old validator has spent some since this copy was made, give the new home only records that the old one never had: check the setting learn.';

export interface RotateOptions extends NodeChoice, SignerOptions {
  readonly home: string;
  readonly to?: string;
  readonly skipDamaged?: boolean;
  readonly passwordFile?: string;
}

/** The new home keeps name, address, settings and all parts that travel. It appears whole or not at all. */
export async function rotateToNewHome(to: string, options: RotateOptions): Promise<void> {
  const { home, genesis } = options;
  if (home === undefined || genesis === undefined) {
    const message =
      'Name the home of the validator with --home, and the genesis document with --genesis if the home has none.';
    throw new UsageError('USAGE_HOME', message);
  }
  const backup = existsSync(home) && isBackup(home) ? checkBackup(home) : undefined;
  if (backup !== undefined && !options.skipDamaged) requireWhole(home, backup);
  const { name, endpoint, stake, publicKey } = await entryOfHome(home);
  const settings = settingsOfHome(home);
  if (isSignerAddress(settings.signer) && options.signer === undefined) {
    const message = `The key of ${name} is in a signer. Name a new signer with --signer, or give --signer openssl for a key in the keystore.`;
    throw new UsageError('USAGE_SIGNER', message);
  }
  const newest = await newestCommittee(options);
  const { committee, chain } = newest;
  const author = authorNamed(committee, name);
  const addresses = await addressesFor(home, options);
  if (committee.size === 1) await requireAllBlocks(home);
  else await requireHistory({ name, settings, addresses }, newest, options);
  const old = homePaths(home).config;
  // The new home has the same settings, so it finds its password in the same file.
  const passwordFile = options.passwordFile ?? settings.passwordFile;
  const config = existsSync(old) ? readTextSync(old) : configTemplate();
  const usedKeys = committee.validators.map(({ publicKey }) => publicKey);
  const signer = { ...picked(settings, 'signerTls'), ...picked(options, 'signer', 'signerTls') };
  requireNoHome(to);
  const warnings = backup === undefined ? [] : doubtsAbout(backup).map((doubt) => `${home} is a backup. ${doubt}`);
  const presentKey = toHex(committee.validators[author]!.publicKey);
  const isOutdated = isRetired(home) && !presentKey.startsWith(memberIn(home)!.key);
  if (isOutdated)
    warnings.push(
      `${home} has handed over to a later home. Unless that one is lost, make the new keys from it instead.`,
    );
  const waiting = wholeNextKeys(home);
  const hasPresentKey = [publicKey, waiting && toHex(waiting.publicKey)].includes(presentKey);
  if (!hasPresentKey && options.endpoint === undefined)
    warnings.push(
      `${home} lacks the present key of ${name}, so it cannot sign a recovery. Use a newer backup if you have one.`,
    );
  const isQuorum = committee.validators[author]!.stake >= committee.quorum;
  const fill = async (draft: string): Promise<void> => {
    const identity = await makeHome(draft, { name, stake, endpoint }, { ...signer, passwordFile, config, usedKeys });
    copyFile(genesis, homePaths(draft).genesis);
    giveNetwork(draft, { chain, addresses });
    const { copied: named, cards, leftOut, doubts } = await carryNamedFiles(home, draft, true);
    warnings.push(...doubts);
    // The operator may have put files there already, such as a new password.
    for (const file of named) if (existsSync(join(to, file))) rmSync(join(draft, file));
    if (leftOut.length > 0)
      warnings.push(`The settings name these files, which are not in the new home: ${leftOut.join(', ')}`);
    for (const [file, part] of backup?.damaged ?? [])
      if (part === 'settings') warnings.push(`Replace ${file} in ${to}: it is damaged.`);
    const skipped = backup?.damaged.map(([file]) => file) ?? [];
    const unread = await prepareNewHome(home, draft, {
      to,
      skipped,
      named: [...named, ...cards],
      isOutdated,
      isQuorum,
      nowMs: Date.now(),
    });
    for (const [part, cause] of Object.entries(unread)) warnings.push(`${to} lacks the part ${part}. ${cause}`);
    if (Object.keys(unread).length > 0)
      warnings.push(
        `Fill these parts in from your newest whole backup: pq keys hand-over --lost --home ${shellWord(to)} --from BACKUP. If there is none, leave out --from.`,
      );
    const signed = await consentTo(loadKernels(), committee, identity, { author });
    const consent = { ...signed, ...(!hasPresentKey && { lacksPresentKey: true }) };
    replaceFile(homePaths(draft).consent, `${JSON.stringify(consent, null, 2)}\n`);
  };
  await makeFolder(to, fill, HOME_LAYOUT.keystore);
  const { consent, givenBudgets } = homePaths(to);
  if (backup !== undefined || isOutdated || !signsIn(home)) warnings.push(...restoredLines(to));
  warnings.push(...lossWarnings(lossesOf(to), settings));
  if (settings.privacy !== undefined && !existsSync(givenBudgets)) warnings.push(BUDGETS_UNKNOWN);
  const terminal = new Terminal(process.stdout, process.env);
  terminal.line(
    `Made ${to} with new keys for ${harmless(name)}. The members must agree to them in epoch ${committee.epoch}:`,
  );
  printProposal(terminal, name, consent, options);
  if (options.endpoint === undefined)
    terminal.line('In a recovery, send it to the survivor who makes the plan, and go on with docs/recovery.md.');
  for (const warning of warnings) terminal.advice(terminal.paint('yellow', harmless(warning)));
  if (isQuorum && backup === undefined) terminal.advice(IN_PLACE_ADVICE);
  if (committee.size === 1) terminal.advice(`${LONE_MOVE_STEPS} Then go on below.`);
  else if (isQuorum && backup === undefined) terminal.advice(`${QUORUM_MOVE_STEPS} Then go on below.`);
  terminal.line('After the decision, stop the old validator if it still runs, and start the new one:');
  terminal.command(`pq start --home ${shellWord(to)}`);
}

/** Prints how the members are asked to agree to the keys in the file `consent`. */
export function printProposal(terminal: Terminal, name: string, consent: string, options: NodeChoice): void {
  const change = shellWord(`${harmless(name)}=${consent}`);
  const node = options.endpoint === undefined ? '--home HOME' : sameNode(options);
  terminal.command(`pq committee propose --rotate ${change} --dry-run ${node}`);
  terminal.line(`That shows the change. Send ${consent} to one member, who approves and proposes it:`);
  terminal.command(`pq committee approve --home HOME --rotate ${change} --propose`);
}
