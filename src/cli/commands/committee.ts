/** `pq committee`: the validators that decide, the chain of epochs that leads to them from genesis, and proposals that change them. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { UsageError } from '../../common/errors.ts';
import { bytes, harmless } from '../../common/format.ts';
import type { Identity } from '../../crypto/identity.ts';
import { verify } from '../../crypto/verify.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceFile, replaceJsonFile } from '../../disk/replace-file.ts';
import { loadKernels } from '../../kernels/load.ts';
import { consentTo, shownParameters } from '../../node/drive/upgrades.ts';
import { giveNetwork } from '../../node/known-network.ts';
import { decodeEpochChain } from '../../protocol/proofs/epoch-chain.ts';
import { decodeEvidence, type Equivocation, verifyEvidence } from '../../protocol/proofs/evidence.ts';
import { devnetIdentity, MAX_DEVNET_VALIDATORS } from '../../validator/devnet.ts';
import { openIdentity } from '../../validator/signer.ts';
import { committeesAlong } from '../epochs.ts';
import { EXIT, type ExitCode, withExitCode } from '../exit.ts';
import { entryOfHome } from '../operator/entry.ts';
import { addressesFor, requireHistory } from '../operator/new-member.ts';
import { keysOfHome, settingsOfHome } from '../operator/password.ts';
import { integer } from '../options.ts';
import { proposedChangeLines } from '../ui/proposed-changes.ts';
import { Terminal } from '../ui/terminal.ts';
import { addApproveChange } from './committee-approve.ts';
import { authorNamed } from './committee-changes.ts';
import { newestCommittee, print, type ReachOptions, reaching, withNode } from './committee-node.ts';
import { addProposeChange } from './committee-propose.ts';

export function addCommitteeCommand(program: Command): void {
  const committee = program.command('committee').description('show the validators that decide, or change them');
  reaching(
    committee
      .command('show')
      .description('show the committee of the newest epoch, proven from genesis, and the proposed changes'),
  ).action(withExitCode(show));
  reaching(
    committee
      .command('chain')
      .description('write the chain of epochs from genesis to the newest one, for --epochs of other commands')
      .requiredOption('--out <file>', 'file to write'),
  ).action(withExitCode(chain));
  reaching(
    committee
      .command('evidence')
      .description(
        'list the validators that signed two blocks of one round, as far as the node saw it; each case is checked here',
      )
      .option('--out <folder>', 'write each piece of evidence into a file there, for pq verify --evidence'),
  ).action(withExitCode(evidence));
  addProposeChange(committee);
  addApproveChange(committee);
  reaching(
    committee
      .command('consent')
      .description('write the keys of a new validator, signed for its place in the next epoch')
      .option('--home <folder>', 'its home, from pq init')
      .option('--node <n>', 'or the number of a development validator', integer('node', 1, MAX_DEVNET_VALIDATORS))
      .option('--rotate <name>', 'the keys replace those of this validator')
      .option(
        '--stake <s>',
        'stake of a new validator; default: that of its home, or 1',
        integer('stake', 1, Number.MAX_SAFE_INTEGER),
      )
      .requiredOption('--out <file>', 'file to write'),
    // A validator that is no member yet does not know the newest epoch, so another one must be asked.
    { withHome: false, worksOffline: true },
  ).action(withExitCode(consent));
}

function show(options: ReachOptions): Promise<ExitCode> {
  return withNode(options, async ({ client, committee }) => {
    const status = await client.status();
    const { proposedChanges } = status;
    const { epoch, quorum, total, parameters, validators } = committee;
    const members = validators.map(({ name, stake }) => ({ name, stake }));
    if (options.json === true)
      print({ epoch, quorum, total, consensus: committee.rules, parameters, validators: members, proposedChanges });
    else {
      const terminal = new Terminal(process.stdout, process.env);
      terminal.line(`epoch ${epoch}, stake ${total}, a quorum is ${quorum}`);
      const rows = members.map(({ name, stake }) => [harmless(name), String(stake)]);
      terminal.table(['validator', 'stake'], rows);
      for (const [name, value] of shownParameters(parameters, true)) terminal.line(`  ${name} ${value}`);
      for (const line of proposedChangeLines(status)) terminal.line(harmless(line));
    }
    return EXIT.OK;
  });
}

function chain(options: ReachOptions & { readonly out: string }): Promise<ExitCode> {
  requireOutput(options.out, 'chain of epochs');
  return withNode(options, async ({ committee, chain: encoded }) => {
    replaceFile(options.out, encoded);
    if (options.json === true) print({ epoch: committee.epoch, bytes: encoded.length, file: options.out });
    else {
      const terminal = new Terminal(process.stdout, process.env);
      terminal.line(`from genesis to epoch ${committee.epoch}: ${options.out}, ${bytes(encoded.length)}`);
    }
    return EXIT.OK;
  });
}

/** If the node returns false evidence, the node lies. The command then fails, and prints nothing that this node says. */
function evidence(options: ReachOptions & { readonly out?: string }): Promise<ExitCode> {
  return withNode(options, async ({ client, genesis, chain: encoded }) => {
    const committees = [genesis, ...(await committeesAlong(genesis, decodeEpochChain(encoded)))];
    const cases: (Equivocation & { readonly name: string; readonly file?: string })[] = [];
    for (const bytes of await client.evidence()) {
      const shown = decodeEvidence(bytes);
      const committee = committees[shown.first.fields.epoch] ?? committees.at(-1)!;
      const equivocation = await verifyEvidence(loadKernels(), committee, shown, verify);
      const { epoch, round, author } = equivocation;
      const { name } = committee.validators[author]!;
      if (options.out === undefined) {
        cases.push({ ...equivocation, name });
        continue;
      }
      mkdirSync(options.out, { recursive: true });
      const file = join(options.out, `epoch-${epoch}-${fileNameOf(name)}-round-${round}.evidence`);
      replaceFile(file, bytes);
      cases.push({ ...equivocation, name, file });
    }
    printEvidence(cases, options.json === true);
    return EXIT.OK;
  });
}

function printEvidence(cases: readonly (Equivocation & { name: string; file?: string })[], asJson: boolean): void {
  if (asJson) {
    return print({ equivocations: cases.map(({ author: _, name, ...rest }) => ({ validator: name, ...rest })) });
  }
  const terminal = new Terminal(process.stdout, process.env);
  if (cases.length === 0) return terminal.line('this node saw no validator sign two blocks of one round');
  const rows = cases.map(({ epoch, round, name, file }) => [harmless(name), String(epoch), String(round), file ?? '']);
  const header = ['validator', 'epoch', 'round', 'evidence'];
  terminal.table(header, rows);
}

/** A validator chooses its own name, so only harmless characters of it are used in a file name. */
function fileNameOf(name: string): string {
  return name.replace(/[^A-Za-z0-9_-]/g, '_');
}

interface ConsentOptions extends ReachOptions {
  readonly node?: number;
  readonly rotate?: string;
  readonly stake?: number;
  readonly out: string;
}

async function consent(options: ConsentOptions): Promise<ExitCode> {
  requireOutput(options.out, 'consent');
  const newest = await newestCommittee(options);
  const { committee, chain } = newest;
  const { identity, name, stake } = await newcomer(options);
  const { home } = options;
  if (home !== undefined) {
    const addresses = await addressesFor(home, options);
    await requireHistory({ name: options.rotate ?? name, settings: settingsOfHome(home), addresses }, newest, options);
    giveNetwork(home, { chain, addresses });
  }
  const place =
    options.rotate === undefined
      ? { name, stake: options.stake ?? stake }
      : { author: authorNamed(committee, options.rotate) };
  const signed = await consentTo(loadKernels(), committee, identity, place);
  replaceJsonFile(options.out, signed);
  const what = { file: options.out, epoch: committee.epoch };
  if (options.json === true) print(what);
  else
    new Terminal(process.stdout, process.env).line(
      `${options.out}: to be proposed in epoch ${committee.epoch}; a later epoch needs a new one`,
    );
  return EXIT.OK;
}

/** The identity, the name and the stake of the new validator. Throws `USAGE_NEWCOMER` if the options do not name one. */
async function newcomer({
  home,
  node,
}: ConsentOptions): Promise<{ readonly identity: Identity; readonly name: string; readonly stake: number }> {
  if (home !== undefined) {
    const { name, stake } = await entryOfHome(home);
    const { signer, signerTls } = settingsOfHome(home);
    return { identity: openIdentity(await keysOfHome(home), signer, () => undefined, signerTls), name, stake };
  }
  if (node !== undefined) return { identity: devnetIdentity(node - 1), name: `node-${node}`, stake: 1 };
  throw new UsageError('USAGE_NEWCOMER', 'Say whose keys: --home FOLDER, or --node N on a development network.');
}
