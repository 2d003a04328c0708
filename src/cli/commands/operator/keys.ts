/** `pq keys`: shows the keys of a validator, takes them out of its home and back, and replaces them by new ones. */

import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { fromHex, toHex } from '../../../common/bytes.ts';
import { UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { publicKeysOf } from '../../../crypto/identity.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { shortKey } from '../../../node/drive/upgrades.ts';
import { readKeys, writeKeystore } from '../../../store/keystore.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { type RotateOptions, rotateToNewHome } from '../../operator/new-home.ts';
import { requireInPlace, requireSamePassword, rotateInPlace } from '../../operator/next-keys.ts';
import { keysOfHome, passwordFrom, unlock } from '../../operator/password.ts';
import { addNodeChoice } from '../../reach.ts';
import { Terminal } from '../../ui/terminal.ts';
import { defineCertificate } from './certificate.ts';
import { addHandOverCommand } from './hand-over.ts';
import { addSignerOptions } from './init.ts';

const PASSWORD = ['--password-file <file>', 'file with the password; default: PQ_PASSWORD, or you type it'] as const;

interface HomeOptions {
  readonly home: string;
  readonly passwordFile?: string;
}

export function addKeysCommand(program: Command): void {
  const keys = program.command('keys');
  const ofHome = (name: string): Command =>
    keys.command(name).requiredOption('--home <folder>', 'home that pq init made');
  ofHome('show')
    .description('print the name, the address and the public key of a validator; needs no password')
    .option('--json', 'print JSON')
    .action(show);
  ofHome('export')
    .description('write the keys to a file with a password of its own')
    .requiredOption('--out <file>', 'file to write')
    .option(...PASSWORD)
    .option(
      '--new-password-file <file>',
      'file with the password of the new file; default: PQ_NEW_PASSWORD, or you type it',
    )
    .action(exportKeys);
  ofHome('import')
    .description('put exported keys back into their home; the password of the file is that of the home from then on')
    .argument('<file>', 'file from pq keys export, or a copy of keystore.json')
    .option(...PASSWORD)
    .action(importKeys);
  // This hook comes before the one that looks for a node.
  const rotate = keys.command('rotate').hook('preAction', async (command) => {
    const options = command.opts<RotateOptions>();
    if (options.to === undefined) await requireInPlace(options);
  });
  addSignerOptions(addNodeChoice(rotate, { worksOffline: true }))
    .description('make new keys for a validator. It takes them when the members have agreed to them')
    .option('--to <folder>', 'make a new home for them: after data/ was lost or damaged, or with a signer')
    .option(...PASSWORD)
    .option('--skip-damaged', 'use a damaged backup, without the files that are damaged')
    .action((options: RotateOptions) =>
      options.to === undefined ? rotateInPlace(options) : rotateToNewHome(options.to, options),
    );
  addHandOverCommand(keys);
  defineCertificate(ofHome('certificate'));
}

async function show({ home, json }: HomeOptions & { readonly json?: boolean }): Promise<void> {
  const { name, endpoint, publicKey } = await entryOfHome(home);
  const terminal = new Terminal(process.stdout, process.env);
  const key = shortKey(fromHex(publicKey));
  if (json === true) return terminal.line(JSON.stringify({ name, endpoint, key, publicKey }, null, 2));
  terminal.line(harmless(`${name} at ${endpoint}, key ${key}`));
}

async function exportKeys({ home, out, passwordFile, newPasswordFile }: HomeOptions & ExportOptions): Promise<void> {
  if (existsSync(out)) throw new UsageError('FILE_EXISTS', `${out} exists: choose another name.`, { file: out });
  const { seed, signerKey } = await keysOfHome(home, passwordFile);
  const wanted = { isNew: true, variable: 'PQ_NEW_PASSWORD', question: 'Password for the new file' };
  await writeKeystore(out, seed, await passwordFrom(newPasswordFile, wanted), { signerKey });
  const except = signerKey === undefined ? '' : ' The signing key stays in its signer.';
  new Terminal(process.stdout, process.env).line(`${out} has the keys, encrypted with its own password.${except}`);
}

interface ExportOptions {
  readonly out: string;
  readonly newPasswordFile?: string;
}

/** Accepts only the keys that the home had. Others would sign without a record of what they signed last. */
async function importKeys(file: string, { home, passwordFile }: HomeOptions): Promise<void> {
  const { name, publicKey } = await entryOfHome(home);
  const open = async (password: string) => ({ password, keys: await readKeys(file, password) });
  const { password, keys } = await unlock(passwordFile, open, { question: `Password of ${file}` });
  if (toHex(publicKeysOf(keys).publicKey) !== publicKey) {
    const message = `${file} has other keys than ${name} in ${home}: name its own home, or give the validator new keys with pq keys rotate.`;
    throw new UsageError('KEYSTORE_OTHER', message, { file, home });
  }
  const { keystore } = homePaths(home);
  await requireSamePassword(home, password);
  await writeKeystore(keystore, keys.seed, password, { overwrite: true, signerKey: keys.signerKey });
  new Terminal(process.stdout, process.env).line(`${keystore} has the keys of ${file}, and its password.`);
}
