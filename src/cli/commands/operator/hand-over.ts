/** `pq keys hand-over`: tells a home with new keys where its previous home is, or that it is lost. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { isBackup } from '../../../home/backup-list.ts';
import { HandOver } from '../../../home/hand-over/hand-over.ts';
import { acceptLoss, fillIn } from '../../../home/hand-over/loss-remedies.ts';
import { memberIn, notePreviousHomes, unreadSiblings } from '../../../home/hand-over/previous-home.ts';
import { awaitedBy, choose, fillsIn, type HandOverOptions } from '../../../home/hand-over/source.ts';
import type { HandOverParts } from '../../../home/hand-over/take-part.ts';
import { SETTINGS_NOT_MOVED } from '../../../home/hand-over/unmoved-settings.ts';
import { lossesOf, lossesOfOldCopy, noteLosses } from '../../../home/losses.ts';
import { HANDED_PARTS } from '../../../home/manifest.ts';
import { readClients } from '../../../node/access/clients-file.ts';
import { openStore } from '../../../store/store.ts';
import { EXIT } from '../../exit.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { settingsOfHome } from '../../operator/password.ts';
import { Terminal } from '../../ui/terminal.ts';

export function addHandOverCommand(keys: Command): void {
  keys
    .command('hand-over')
    .description('give a home with new keys the data that the old one got since; both validators must be stopped')
    .requiredOption('--home <folder>', 'home that pq keys rotate made')
    .option('--from <folder>', 'the old home, or its backup from pq backup --last')
    .option('--lost', 'go on without the data that cannot be read; --from may name the newest backup')
    .addOption(
      new Option(
        '--accept-loss <parts...>',
        'end the warning about lost data; windows then count without the imports that they lack',
      ).choices(HANDED_PARTS.map(({ name }) => name)),
    )
    .action(handOver);
}

/** Tells the operator of a home that goes on from a copy what to repeat. */
export function restoredLines(home: string): string[] {
  const names = readClients(home).map(({ name }) => name);
  const hasScopes = readClients(home).some(({ scope }) => scope !== 'all');
  const clients = `These clients work in ${home}. Remove those that you have removed since the copy was made: ${names.join(', ')}.`;
  const isOldLost = lossesOf(home).some(({ unreadKey }) => unreadKey !== undefined);
  return [
    `Repeat what came after the copy was made: imports, reports, answers, and changes of rules, lists and models.${isOldLost ? ' For a part that was not copied, repeat the earlier ones too.' : ''} People must approve open cases again.`,
    ...(names.length > 0 ? [clients] : []),
    ...(hasScopes
      ? ['Clients with a scope no longer see their later records: give them back with pq clients assign.']
      : []),
  ];
}

async function handOver(options: HandOverOptions): Promise<void> {
  const { home, from, lost, acceptLoss: accepted = [] } = options;
  await entryOfHome(home);
  if (isBackup(home)) throw new UsageError('HAND_OVER_SOURCE', `${home} is a backup: name the new home with --home.`);
  const terminal = new Terminal(process.stdout, process.env);
  const say = (line: string): void => terminal.advice(harmless(line));
  const all = awaitedBy(options);
  const isFilling = fillsIn(all, options);
  // Without a readable validator.json, only its place shows that a folder is the old home.
  const unnamed = all.map((each) => resolve(home, each.home)).filter((each) => existsSync(each) && !memberIn(each));
  if (all.length === 0 && from !== undefined && !isFilling)
    throw new UsageError(
      'HAND_OVER_SOURCE',
      `${home} waits for no previous home, so nothing was taken from ${options.from}.`,
    );
  if (all.length + accepted.length === 0 && !isFilling) return say(`${home} waits for no previous home.`);
  const settings = settingsOfHome(home);
  const store = await openStore(homePaths(home).data);
  try {
    choose(all, isFilling ? { home, lost: true } : options);
    // Release 0.2.0 noted no time, and left these parts to the first start. If the old home can be read, that ends the loss.
    const uncopied = all.filter(({ isLost, madeMs, done }) => isLost && madeMs === undefined && done === undefined);
    if (lost) noteLosses(home, [...lossesOf(home), ...uncopied.flatMap(({ key }) => lossesOfOldCopy(home, key))]);
    // --lost is saved only after success. Otherwise the next start could end the hand-over without the data of --from.
    if (!lost) notePreviousHomes(home, all);
    const parts: HandOverParts = { home, store, settings, nowMs: Date.now(), log: ({ message }) => say(message) };
    const handing = new HandOver(parts, all);
    await handing.takeOver();
    if (isFilling && (await fillIn(parts, handing.losses, from!)))
      say(`${from} has filled in the parts that could not be read.`);
    else if (isFilling) process.exitCode = EXIT.NEGATIVE;
    for (const part of HANDED_PARTS.filter(({ name }) => accepted.includes(name))) {
      await acceptLoss(home, handing, part);
      say(`${home} goes on with the data that it has of the part ${part.name}.`);
    }
    // The log above has the warning about settings already.
    for (const warning of handing.warnings) if (!warning.startsWith(SETTINGS_NOT_MOVED)) say(warning);
    if (handing.missing.length > 0) process.exitCode = EXIT.NEGATIVE;
    else if (handing.isWatching)
      say('The data is taken. Keep the old home stopped and in its place until the new validator has caught up.');
    for (const folder of lost ? [...unnamed, ...all.flatMap((previous) => unreadSiblings(home, previous))] : [])
      say(
        `Warning: ${folder} may have data of the previous keys, but was not read. Compare its clients.json with that of ${home}, and repeat its later imports.`,
      );
    if (lost && all.some(({ owesHistory }) => owesHistory))
      say(
        'Warning: the old validator was a quorum by itself, so its home may be the only one with the newest history. If it still exists, keep it until the new validator is ready.',
      );
    if (lost || isFilling) for (const line of restoredLines(home)) say(line);
  } finally {
    await store.close();
  }
}
