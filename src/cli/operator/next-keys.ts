/** `pq keys rotate` without `--to`: makes the keys that will replace those of a home. */
import { randomBytes } from 'node:crypto';
import { accessSync, chownSync, constants, existsSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fromHex, toHex } from '../../common/bytes.ts';
import { isPqError, UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { identityFromSeed } from '../../crypto/identity.ts';
import { parseKeystore } from '../../crypto/keystore-format.ts';
import { makeFolder } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { replaceJsonFile } from '../../disk/replace-file.ts';
import { isBackup } from '../../home/backup-list.ts';
import { refuseRetired, signsIn } from '../../home/hand-over/previous-home.ts';
import { readHomeKeys } from '../../home/home.ts';
import { entryOf, type ValidatorDetails } from '../../home/new-genesis.ts';
import { markAgreed, nextKeyOf, wholeNextKeys } from '../../home/next-keys.ts';
import { loadKernels } from '../../kernels/load.ts';
import { consentTo } from '../../node/drive/upgrades.ts';
import { giveNetwork } from '../../node/known-network.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Members } from '../../protocol/committee/members.ts';
import { decodeEpochChain } from '../../protocol/proofs/epoch-chain.ts';
import { writeKeystore } from '../../store/keystore.ts';
import { readSignedRecord } from '../../store/signed-record.ts';
import { inPlaceLine } from '../../validator/approvals.ts';
import { isSignerAddress } from '../../validator/signer.ts';
import { addApproval } from '../commands/committee-approve.ts';
import { authorNamed } from '../commands/committee-changes.ts';
import { newestCommittee } from '../commands/committee-node.ts';
import { Terminal } from '../ui/terminal.ts';
import { entryOfHome } from './entry.ts';
import { printProposal, type RotateOptions } from './new-home.ts';
import { addressesFor } from './new-member.ts';
import { settingsOfHome, unlock } from './password.ts';

const TAKING = 'A validator of pq start takes them by itself. Restart it only if pq status asks for it.';

/** Throws `USAGE_NEW_HOME` if the keys of a home cannot change in place. It needs neither a node nor the password. */
export async function requireInPlace({ home, signer }: RotateOptions): Promise<void> {
  if (home === undefined) throw new UsageError('USAGE_HOME', 'Name the home of the validator with --home.');
  await entryOfHome(home);
  refuseRetired(home);
  const { keystore, entry, record } = homePaths(home);
  if (isBackup(home) || !signsIn(home)) throw needsNewHome(`${home} has no valid record of what it has signed`);
  await readSignedRecord(record);
  const fixed = [`${home}/.`, keystore, entry].find((path) => !isWritable(path));
  if (fixed !== undefined) throw needsNewHome(`${fixed} is missing, read-only or a link`);
  if (isSignerAddress(signer) || parseKeystore(readFileSync(keystore, 'utf8'), keystore).signerKey !== undefined)
    throw needsNewHome('the old or the new key is in a signer');
}

/** Throws `NEXT_KEYS_PASSWORD` unless the waiting keys of a home have this password too. A start has only one password. */
export async function requireSamePassword(home: string, password: string): Promise<void> {
  if (wholeNextKeys(home) === undefined) return;
  const { nextKeys } = homePaths(home);
  await readHomeKeys(nextKeys, password).catch((error: unknown) => {
    if (!isPqError(error, 'KEYSTORE_PASSWORD')) throw error;
    const message = `The new keys in ${nextKeys} are damaged or have another password, so the validator could not take them. Put a whole copy back, or change their password first: run pq keys export and pq keys import with --home ${nextKeys}.`;
    throw new UsageError('NEXT_KEYS_PASSWORD', message, { home }, error);
  });
}

function needsNewHome(cause: string): UsageError {
  const message = `The keys cannot change in place, because ${cause}. Give --to FOLDER for a new home.`;
  return new UsageError('USAGE_NEW_HOME', message);
}

/** This command may have more rights than the validator. So the mode counts too, and a link may lead to a place that only root can change. */
function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    const stats = lstatSync(path);
    return !stats.isSymbolicLink() && (stats.mode & constants.S_IWUSR) !== 0;
  } catch {
    return false;
  }
}

/** Keys that wait already are kept, because the members may have agreed to them. Only their consent is renewed. */
export async function rotateInPlace(options: RotateOptions): Promise<void> {
  const { home } = options;
  const { nextKeys } = homePaths(home);
  const terminal = new Terminal(process.stdout, process.env);
  const entry = await entryOfHome(home);
  const { committee, chain } = await newestCommittee(options);
  const waiting = nextKeyOf(home);
  if (hasKey(committee, waiting)) {
    // One epoch later, the members no longer answer the old keys. A validator that was down until then cannot learn of the decision itself.
    if (hasKey(decodeEpochChain(chain).at(-2)?.members, waiting)) {
      giveNetwork(home, { chain, addresses: await addressesFor(home, options) });
      markAgreed(home);
      return terminal.line(`The members have agreed to the keys in ${nextKeys}. Restart the validator now.`);
    }
    return terminal.line(`The members have agreed to the keys in ${nextKeys}. ${TAKING}`);
  }
  authorNamed(committee, entry.name);
  if (!hasKey(committee, entry.publicKey)) throw needsNewHome(`the member has other keys than ${home}`);
  const isNew = !existsSync(homePaths(nextKeys).keystore);
  await unlock(options.passwordFile ?? settingsOfHome(home).passwordFile, async (password) => {
    // The start has only one password, so new keys get that of the present ones.
    const { seed } = await readHomeKeys(isNew ? home : nextKeys, password);
    if (isNew) await makeKeys(home, password, entry, committee);
    else await writePublicFiles(nextKeys, seed, entry, committee);
  });
  await noteInPlace(home);
  const made = isNew ? `Made new keys for ${entry.name} in ${nextKeys}` : `Kept the new keys in ${nextKeys}`;
  terminal.line(harmless(`${made}. The members must agree to them in epoch ${committee.epoch}:`));
  printProposal(terminal, entry.name, homePaths(nextKeys).consent, options);
  terminal.line(`Make a backup before the decision, because only this home has the new keys. ${TAKING}`);
}

async function noteInPlace(home: string): Promise<void> {
  const { approvals, nextKeys } = homePaths(home);
  const isFirst = !existsSync(approvals);
  await addApproval(home, inPlaceLine(fromHex((await entryOfHome(nextKeys)).publicKey)));
  if (isFirst) giveToValidator(home, [approvals]);
}

/** Under systemd, only root can read the password, and the validator runs as another user. */
function giveToValidator(home: string, paths: readonly string[]): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(homePaths(home).keystore);
  for (const path of paths) chownSync(path, uid, gid);
}

/** `key`: a public key or its beginning, hex. */
function hasKey(members: Pick<Members, 'validators'> | undefined, key: string | undefined): boolean {
  return key !== undefined && members?.validators.some(({ publicKey }) => toHex(publicKey).startsWith(key)) === true;
}

async function makeKeys(
  home: string,
  password: string,
  details: ValidatorDetails,
  committee: Committee,
): Promise<void> {
  const seed = new Uint8Array(randomBytes(32));
  const fill = async (draft: string): Promise<void> => {
    await writeKeystore(homePaths(draft).keystore, seed, password);
    await writePublicFiles(draft, seed, details, committee);
    giveToValidator(home, [...readdirSync(draft).map((name) => join(draft, name)), draft]);
  };
  await makeFolder(homePaths(home).nextKeys, fill, HOME_LAYOUT.keystore);
}

async function writePublicFiles(
  folder: string,
  seed: Uint8Array,
  details: ValidatorDetails,
  committee: Committee,
): Promise<void> {
  const identity = identityFromSeed(seed);
  const signed = await consentTo(loadKernels(), committee, identity, { author: authorNamed(committee, details.name) });
  replaceJsonFile(homePaths(folder).entry, entryOf(identity, details));
  replaceJsonFile(homePaths(folder).consent, { ...signed, keepsHistory: true });
}
