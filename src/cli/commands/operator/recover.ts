/** `pq recover`: continues a network in which too much stake has lost its data. Every step works on a stopped validator. */

import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { equalBytes, fromHex } from '../../../common/bytes.ts';
import { isPqError, UsageError } from '../../../common/errors.ts';
import { harmless, shellWord } from '../../../common/format.ts';
import { verify } from '../../../crypto/verify.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { requireOutput, requireWritable } from '../../../disk/output-file.ts';
import { replaceFile } from '../../../disk/replace-file.ts';
import { readGenesis, readHomeKeys } from '../../../home/home.ts';
import { markAgreed, wholeNextKeys } from '../../../home/next-keys.ts';
import { loadKernels } from '../../../kernels/load.ts';
import { markRecovery, markStore, requireMark } from '../../../node/chain-mark.ts';
import { applyPlan, checkSigning, signPlan } from '../../../node/disaster/agreement.ts';
import {
  MAX_PLAN_BYTES,
  MAX_REPORT_BYTES,
  parsePlan,
  parseReport,
  planText,
  reportText,
} from '../../../node/disaster/documents.ts';
import {
  cancelReport,
  holdAfterReport,
  holdForPlan,
  releaseAfterPlan,
  requireUnsigned,
} from '../../../node/disaster/hold.ts';
import {
  type CheckedPlan,
  checkPlan,
  isComplete,
  linkOf,
  type Network,
  type RecoveryPlan,
  requireSigners,
  unsignedSurvivors,
} from '../../../node/disaster/plan.ts';
import { checkAsSurvivor, makePlan, noData, reportOf, type Survivor } from '../../../node/disaster/survivor.ts';
import { Epochs } from '../../../node/history/epochs.ts';
import { chainIdOf } from '../../../protocol/committee/genesis.ts';
import type { Members } from '../../../protocol/committee/members.ts';
import { encodeEpochChain, encodeEpochLink } from '../../../protocol/proofs/epoch-chain.ts';
import { DirectoryLock } from '../../../store/directory-lock.ts';
import { isBefore } from '../../../store/last-signed.ts';
import { openStoreToRead } from '../../../store/read-only.ts';
import { readSignedRecord } from '../../../store/signed-record.ts';
import { SnapshotFiles } from '../../../store/snapshot-files.ts';
import { openStore } from '../../../store/store.ts';
import { openIdentity } from '../../../validator/signer.ts';
import { readText } from '../../files.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { settingsOfHome, unlock } from '../../operator/password.ts';
import { collect } from '../../options.ts';
import { describePlan } from '../../ui/recovery-plan.ts';
import { Terminal } from '../../ui/terminal.ts';
import { authorNamed, lacksPresentKey, type Renewal, renewal, rotationOf } from '../committee-changes.ts';

interface HomeOptions {
  readonly home: string;
}

interface ReportOptions extends HomeOptions {
  readonly out: string;
  readonly epochsOut?: string;
}

interface PlanOptions extends HomeOptions {
  readonly out: string;
  readonly rotate: readonly Renewal[];
  readonly leave: readonly string[];
}

interface SignOptions extends HomeOptions {
  readonly id: string;
  readonly passwordFile?: string;
  readonly unchecked?: boolean;
}

export function addRecoverCommand(program: Command): void {
  const recover = program
    .command('recover')
    .description('continue a network in which a third of the stake or more has lost its data: see docs/recovery.md');
  const step = (name: string): Command =>
    recover.command(name).requiredOption('--home <folder>', 'home of a validator that is stopped');
  step('report')
    .description('write how far a survivor has come. It cannot start again until apply or cancel')
    .requiredOption('--out <file>', 'file to write')
    .option('--epochs-out <file>', 'also write the chain of epochs, for pq keys rotate --epochs')
    .action(report);
  step('plan')
    .description('make the plan, at the survivor that has come furthest')
    .argument('<reports...>', 'the report of every survivor')
    .option('--rotate <name=file>', "a lost member's consent.json from pq keys rotate", collect(renewal), [])
    .option('--leave <name>', 'a member that leaves', collect(String), [])
    .requiredOption('--out <file>', 'file to write')
    .action(plan);
  step('show')
    .description('print the id of a plan, its changes and its signatures. A survivor also checks it against its data')
    .argument('<plan>', 'file of pq recover plan')
    .action(show);
  step('sign')
    .description("add this member's signature to a plan, with its old key. This cannot be taken back")
    .argument('<plan>', 'file of pq recover plan')
    .requiredOption('--id <id>', 'the id of the plan, as the operators have agreed on it')
    .option('--unchecked', 'sign although this survivor is too far behind to check the plan')
    .option('--password-file <file>', 'file with the password; default: PQ_PASSWORD, or you type it')
    .action(sign);
  step('apply')
    .description('put a signed plan into the home of a survivor, or into the new home of a lost member')
    .argument('<plans...>', 'the signed plan, or copies of it with different signatures')
    .action(apply);
  step('cancel').description('let a survivor start again that has reported and not signed').action(cancel);
}

async function report({ home, out, epochsOut }: ReportOptions): Promise<void> {
  requireOutput(out, 'report of a recovery');
  requireOutput(epochsOut, 'chain of epochs');
  requireUnsigned(home);
  const { made, links } = await withData(home, undefined, async (survivor) => {
    if (survivor === undefined) throw noData('it has no last-signed record');
    const made = await reportOf(survivor);
    await holdAfterReport(home);
    return { made, links: Array.from(new Epochs(survivor.store).linksFrom(0), encodeEpochLink) };
  });
  await markHome(home, true);
  replaceFile(out, reportText(made));
  if (epochsOut !== undefined) replaceFile(epochsOut, encodeEpochChain(links));
  print([
    `${made.name} has commit ${made.commit}, and knows epoch ${made.epoch}. Send ${out} to the survivor with the highest commit.`,
    'This validator stays stopped until pq recover apply or pq recover cancel.',
  ]);
}

async function markHome(home: string, isInRecovery: boolean): Promise<void> {
  const store = await openStore(homePaths(home).data);
  await markRecovery(store, isInRecovery).finally(() => store.close());
}

async function plan(files: readonly string[], { home, out, rotate, leave }: PlanOptions): Promise<void> {
  requireWritable(out);
  if (existsSync(out)) throw new UsageError('FILE_EXISTS', `${out} exists: choose another name.`, { file: out });
  requireUnsigned(home);
  const reports = await Promise.all(
    files.map(async (file) => parseReport(await readText(file, MAX_REPORT_BYTES), file)),
  );
  await withData(home, undefined, async (survivor) => {
    if (survivor === undefined) throw noData('it has no last-signed record');
    const made = await makePlan(survivor, reports, async (committee) => ({
      rotations: await Promise.all(rotate.map((each) => rotationOf(committee, each))),
      leaves: [...new Set(leave)].map((name) => authorNamed(committee, name)).sort((a, b) => a - b),
    }));
    const checked = await checkPlan(survivor, made);
    const lacks = await Promise.all(rotate.map(lacksPresentKey));
    requireSigners(
      checked,
      rotate.flatMap(({ name }, i) => (lacks[i] ? name : [])),
    );
    writePlan(out, checked);
    print([
      ...describePlan(checked),
      'Every member that will sign checks it with pq recover show, a lost one in the copy of its backup. Compare the id and the new keys by telephone. Then sign in turn:',
    ]);
    terminal().command(`pq recover sign ${shellWord(out)} --id ${checked.id} --home HOME`);
  });
}

async function show(file: string, { home }: HomeOptions): Promise<void> {
  const checked = await readPlan(home, [file]);
  const key = await keyOf(home, checked.committee);
  print(describePlan(checked));
  const { name } = await entryOfHome(home);
  const lost = checked.lost.find((member) => member.name === name);
  if (lost !== undefined && !isComplete(checked)) {
    const canSign =
      equalBytes(lost.publicKey, key) && existsSync(homePaths(keysFolderOf(home, checked.committee)).keystore);
    const lack = `${home} lacks the key with which ${name} must sign. If no backup has it, tell the survivors before they sign.`;
    print([canSign ? `${home} has the key with which ${name} signs.` : lack]);
  }
  if (!unsignedSurvivors(checked).some(({ publicKey }) => equalBytes(publicKey, key))) return;
  await withData(home, checked, async (survivor) => {
    if (survivor === undefined) return;
    const isChecked = await checkAsSurvivor(survivor, checked);
    print([isChecked ? `The plan fits the data of ${home}.` : `${home} is too far behind to check the plan.`]);
  });
}

async function sign(file: string, { home, id, passwordFile, unchecked }: SignOptions): Promise<void> {
  const checked = await readPlan(home, [file]);
  if (checked.id !== id.trim().toLowerCase()) {
    const message = `${file} is not the plan ${id}. Look at it with pq recover show FILE --home HOME, and ask the other operators.`;
    throw new UsageError('RECOVERY_OTHER_PLAN', message, { file });
  }
  requireWritable(file);
  const publicKey = await keyOf(home, checked.committee);
  await withData(home, checked, async (survivor) => {
    const member = await checkSigning(checked, { publicKey, survivor, isUnchecked: unchecked });
    const { signer, signerTls, passwordFile: usualFile } = settingsOfHome(home);
    const keys = await unlock(passwordFile ?? usualFile, (password) =>
      readHomeKeys(keysFolderOf(home, checked.committee), password),
    );
    const { signing } = openIdentity(keys, signer, () => undefined, signerTls);
    try {
      await signing.check?.();
      await holdForPlan(home, checked);
      const signature = await signPlan(loadKernels(), checked, member, signing);
      const signatures = new Map(checked.signatures).set(member.name, signature);
      const signed = await checkPlan(await networkOf(home), { ...checked, signatures });
      writePlan(file, signed);
      print(describePlan(signed));
    } finally {
      signing.close?.();
    }
  });
}

async function apply(files: readonly string[], { home }: HomeOptions): Promise<void> {
  const checked = await readPlan(home, files);
  const { members } = linkOf(checked);
  const key = await keyOf(home, checked.committee);
  if (![...members.validators, ...checked.survivors].some(({ publicKey }) => equalBytes(publicKey, key))) {
    const message = `The key of ${home} has no place after this plan. A lost member applies only the plan that gives it new keys, in the home that has these.`;
    throw new UsageError('RECOVERY_OLD_HOME', message, { home });
  }
  const store = await openStore(homePaths(home).data);
  try {
    requireMark(store, checked.commit.chainId);
    await markStore(store, checked.commit.chainId);
    await applyPlan(checked, store);
    if (keysFolderOf(home, checked.committee) !== home) markAgreed(home);
    await releaseAfterPlan(home, checked.id);
    const epoch = [...new Epochs(store).linksFrom(0)].length;
    print([`${home} has plan ${checked.id}, and continues in epoch ${epoch}:`]);
  } finally {
    await store.close();
  }
  terminal().command(`pq start --home ${shellWord(home)}`);
}

async function cancel({ home }: HomeOptions): Promise<void> {
  await entryOfHome(home);
  const wasReported = await cancelReport(home);
  if (wasReported) await markHome(home, false);
  print([wasReported ? `${home} can start again. Tell the others that its report is void.` : `${home} has no report.`]);
}

/** Runs `work` while no validator can start in the home. Its argument is undefined if the home has no last-signed record. */
async function withData<Result>(
  home: string,
  plan: CheckedPlan | undefined,
  work: (survivor: Survivor | undefined) => Promise<Result>,
): Promise<Result> {
  const network = await networkOf(home);
  const paths = homePaths(home);
  if (!existsSync(paths.record)) {
    const lock = existsSync(paths.data) ? DirectoryLock.acquire(paths.data) : undefined;
    return work(undefined).finally(() => lock?.release());
  }
  const unreadable = (error: unknown): never => {
    const isDamaged =
      isPqError(error) && ['STORE_CORRUPT', 'STORE_MISSING', 'SIGNED_RECORD_CORRUPT'].includes(error.code);
    throw isDamaged ? noData(`its data cannot be read (${error.code})`, error) : error;
  };
  const { store, close } = await openStoreToRead(paths.data).catch(unreadable);
  try {
    requireMark(store, chainIdOf(network.kernels, network.genesis));
    const [logged, copy] = [store.lastSigned(), (await readSignedRecord(paths.record).catch(unreadable))!.read()!];
    const record = logged === null || isBefore(logged, copy) ? copy : logged;
    const publicKey = await keyOf(home, plan?.committee ?? [...new Epochs(store).linksFrom(0)].at(-1)?.members);
    return await work({ ...network, publicKey, store, record, snapshots: SnapshotFiles.openToRead(paths.snapshots) });
  } finally {
    await close();
  }
}

async function networkOf(home: string): Promise<Network> {
  return { kernels: loadKernels(), genesis: await readGenesis(home), verify };
}

async function keyOf(home: string, members: Members | undefined): Promise<Uint8Array> {
  return fromHex((await entryOfHome(keysFolderOf(home, members))).publicKey);
}

/** The folder with the home's keys among these members. A backup or a stopped validator may still have them in `next-keys/`. */
function keysFolderOf(home: string, members: Members | undefined): string {
  const waiting = wholeNextKeys(home)?.publicKey;
  const isMember = members?.validators.some(({ publicKey }) => waiting && equalBytes(publicKey, waiting));
  return isMember ? homePaths(home).nextKeys : home;
}

/** The plan in the first file, with the signatures of all files. */
async function readPlan(home: string, files: readonly string[]): Promise<CheckedPlan> {
  const plans: RecoveryPlan[] = [];
  for (const file of files) plans.push(parsePlan(await readText(file, MAX_PLAN_BYTES), file));
  const signatures = new Map(plans.flatMap((each) => [...each.signatures]));
  return checkPlan(await networkOf(home), { ...plans[0]!, signatures });
}

/** A plan may have records in it, and signatures that took days to collect. */
function writePlan(file: string, plan: RecoveryPlan): void {
  replaceFile(file, planText(plan), { mode: 0o600 });
}

function terminal(): Terminal {
  return new Terminal(process.stdout, process.env);
}

function print(lines: readonly string[]): void {
  for (const line of lines) terminal().advice(harmless(line));
}
