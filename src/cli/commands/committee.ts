/** `pq committee`: the validators that decide, the chain of epochs that leads to them from genesis, and proposals that change them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { toHex } from '../../bytes.ts';
import type { Client } from '../../client/client.ts';
import { RefusedError } from '../../client/followed-proposal.ts';
import type { Identity } from '../../crypto/identity.ts';
import { verify } from '../../crypto/verify.ts';
import { isPqError, PqError } from '../../errors.ts';
import { loadKernels } from '../../kernels/load.ts';
import { approvalLine } from '../../library/approvals.ts';
import { devnetIdentity, MAX_DEVNET_VALIDATORS } from '../../node/devnet.ts';
import { checkUpgrade, consentTo, describeUpgrade } from '../../node/drive/upgrades.ts';
import { openIdentity } from '../../node/signer.ts';
import { encodeProposal, identifyProposal } from '../../protocol/blocks/proposal.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { PARAMETER_NAMES } from '../../protocol/committee/genesis.ts';
import type { Members } from '../../protocol/committee/members.ts';
import {
  applyUpgrade,
  emptyUpgrade,
  UPGRADE_KIND,
  UPGRADE_VERSION,
  type Upgrade,
} from '../../protocol/committee/upgrade.ts';
import { encodeUpgrade } from '../../protocol/committee/upgrade-codec.ts';
import { decodeEpochChain } from '../../protocol/proofs/epoch-chain.ts';
import { decodeEvidence, type Equivocation, verifyEvidence } from '../../protocol/proofs/evidence.ts';
import { decisionJson } from '../client-report.ts';
import { committeesAlong, followEpochs } from '../epochs.ts';
import { EXIT, type ExitCode, UsageError } from '../exit.ts';
import { networkOf } from '../network.ts';
import { collect, integer } from '../options.ts';
import { entryOfHome } from '../own/entry.ts';
import { keysOfHome, settingsOfHome } from '../own/password.ts';
import { addNodeChoice, type NodeChoice, reach, sameNode } from '../reach.ts';
import { bytes, confidence } from '../ui/format.ts';
import { fittingTable } from '../ui/table.ts';
import { harmless, Terminal } from '../ui/terminal.ts';
import {
  authorNamed,
  joinOf,
  parametersOf,
  type Renewal,
  renewal,
  type StakeOf,
  stakeOf,
} from './committee-changes.ts';

interface ReachOptions extends NodeChoice {
  readonly json?: boolean;
}

interface ProposeOptions extends ReachOptions {
  readonly join?: string;
  readonly leave: readonly string[];
  readonly stake: readonly StakeOf[];
  readonly rotate?: Renewal;
  readonly parameter: readonly string[];
  readonly dryRun?: boolean;
}

export function addCommitteeCommand(program: Command): void {
  const committee = program
    .command('committee')
    .description('the validators that decide, and proposals that change them');
  reaching(committee.command('show').description('the committee of the newest epoch, proven from genesis')).action(
    async (options: ReachOptions) => {
      process.exitCode = await show(options);
    },
  );
  reaching(
    committee
      .command('chain')
      .description('write the chain of epochs from genesis to the newest one, for --epochs of other commands')
      .requiredOption('--out <file>', 'file to write'),
  ).action(async (options: ReachOptions & { readonly out: string }) => {
    process.exitCode = await chain(options);
  });
  reaching(
    committee
      .command('evidence')
      .description(
        'validators that signed two blocks of one round, as far as the node saw it; each case is checked here',
      )
      .option('--out <folder>', 'write each piece of evidence into a file there, for pq verify --evidence'),
  ).action(async (options: ReachOptions & { readonly out?: string }) => {
    process.exitCode = await evidence(options);
  });
  reaching(
    committee
      .command('propose')
      .description('propose another committee or other parameters, and follow the proposal to its certified decision')
      .option('--join <file>', 'a new validator, with its consent: pq committee consent writes it')
      .option('--leave <name>', 'a validator that leaves, e.g. node-4; may be given several times', collect(String), [])
      .option('--stake <name=s>', 'the new stake of a validator; may be given several times', collect(stakeOf), [])
      .option(
        '--rotate <name=file>',
        'new keys of a validator, with the consent: pq committee consent writes it',
        renewal,
      )
      .option('--parameter <name=value>', `one of ${PARAMETER_NAMES.join(', ')}`, collect(String), [])
      .option('--dry-run', 'propose nothing; print the line by which the others approve this change'),
  ).action(async (options: ProposeOptions) => {
    process.exitCode = await propose(options);
  });
  reaching(
    committee
      .command('consent')
      .description('write the keys of a new validator, signed for its place in the next epoch')
      .option('--home <folder>', 'its home, from pq init')
      .option('--node <n>', 'or the number of a development validator', integer('node', 1, MAX_DEVNET_VALIDATORS))
      .option('--rotate <name>', 'the keys replace those of this validator')
      .option('--stake <s>', 'stake of a new validator', integer('stake', 1, Number.MAX_SAFE_INTEGER), 1)
      .requiredOption('--out <file>', 'file to write'),
    // A validator that is no member yet does not know the newest epoch, so another one must be asked.
    { withHome: false, worksOffline: true },
  ).action(async (options: ConsentOptions) => {
    process.exitCode = await consent(options);
  });
}

/** Adds the options that all subcommands have. */
function reaching(command: Command, choice?: Parameters<typeof addNodeChoice>[1]): Command {
  return addNodeChoice(command, choice).option('--json', 'print one JSON object');
}

interface Reached {
  readonly client: Client;
  readonly genesis: Committee;
  /** The committee of the newest epoch, proven from genesis. */
  readonly committee: Committee;
  /** The encoded chain of epochs that proves it. */
  readonly chain: Uint8Array;
}

async function withNode<Result>(options: ReachOptions, work: (reached: Reached) => Promise<Result>): Promise<Result> {
  const { client, network } = await reach(options);
  try {
    const genesis = network.committee;
    return await work({ client, genesis, ...(await followEpochs(client, genesis)) });
  } finally {
    await client.close();
  }
}

/** The newest committee that the node knows. Without a node, it is the last one in the file of `--epochs`. */
export async function newestCommittee(options: NodeChoice): Promise<Committee> {
  if (options.endpoint !== undefined) return withNode(options, async ({ committee }) => committee);
  const { committee, later } = await networkOf(options);
  return later.at(-1) ?? committee;
}

function show(options: ReachOptions): Promise<ExitCode> {
  return withNode(options, async ({ committee }) => {
    const { epoch, quorum, total, parameters, validators } = committee;
    const members = validators.map(({ name, stake }) => ({ name, stake }));
    if (options.json === true) print({ epoch, quorum, total, parameters, validators: members });
    else {
      const terminal = new Terminal(process.stdout, process.env);
      terminal.line(`epoch ${epoch}, stake ${total}, a quorum is ${quorum}`);
      const rows = members.map(({ name, stake }) => [harmless(name), String(stake)]);
      for (const line of fittingTable(['validator', 'stake'], rows, terminal.width)) terminal.line(line);
      for (const name of PARAMETER_NAMES) terminal.line(`  ${name} ${parameters[name]}`);
    }
    return EXIT.OK;
  });
}

function chain(options: ReachOptions & { readonly out: string }): Promise<ExitCode> {
  return withNode(options, async ({ committee, chain: encoded }) => {
    writeFileSync(options.out, encoded);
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
      writeFileSync(file, bytes);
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
  for (const line of fittingTable(header, rows, terminal.width)) terminal.line(line);
}

/** A validator chooses its own name, so only harmless characters of it are used in a file name. */
function fileNameOf(name: string): string {
  return name.replace(/[^A-Za-z0-9_-]/g, '_');
}

function propose(options: ProposeOptions): Promise<ExitCode> {
  return withNode(options, async ({ client, committee }) => {
    const upgrade = await upgradeOf(committee, options);
    const next = applyUpgrade(committee, upgrade);
    const fields = {
      version: UPGRADE_VERSION,
      kind: UPGRADE_KIND,
      // A node accepts an expiry up to half of the agreed maximum ahead. A third of it leaves a margin for clocks that differ.
      expiryMs: Date.now() + Math.floor(committee.parameters.maxExpiryMs / 3),
      sender: new Uint8Array(0),
      body: encodeUpgrade(upgrade),
      signature: new Uint8Array(0),
    };
    // Nobody should approve a change that all validators would refuse.
    const problem = await checkUpgrade(loadKernels(), { proposal: fields });
    if (problem !== null) throw problem;
    if (options.dryRun === true) return printChange(approvalLine(describeUpgrade({ proposal: fields }, committee)));
    const proposal = encodeProposal(fields);
    const id = toHex(identifyProposal(loadKernels(), proposal).id);
    const terminal = new Terminal(options.json === true ? process.stderr : process.stdout, process.env);
    terminal.line(`proposal ${id}`);
    const [handle] = client.submit([proposal]);
    const { index, decision } = await handle!.certified.catch((error: unknown) => explain(error, id, options));
    const isApproved = decision.decision === 'APPROVED';
    const report = { id, ...decisionJson(decision, index), epoch: committee.epoch, validators: next.validators.length };
    if (options.json === true) print(report);
    else {
      const verdict = `${decision.decision} (${decision.reason}), confidence ${confidence(decision.confidence)}`;
      terminal.line(terminal.paint(isApproved ? 'green' : 'red', verdict));
      if (isApproved) printNext(terminal, committee, next, { index, node: options });
      else terminal.line('A validator agrees only if its approvals.txt has the line that --dry-run prints.');
    }
    return isApproved ? EXIT.OK : EXIT.NEGATIVE;
  });
}

function printChange(line: string): ExitCode {
  const terminal = new Terminal(process.stdout, process.env);
  terminal.line('Every operator who agrees adds this line to approvals.txt in the home of the validator:');
  terminal.line(harmless(line));
  terminal.line('Then run the same command without --dry-run.');
  return EXIT.OK;
}

/** There may still be a decision on the proposal, unless the node refused it. */
function explain(error: unknown, id: string, node: NodeChoice): never {
  if (error instanceof RefusedError && error.code === 'CLIENT_DENIED') {
    const message = `This node takes proposals only from its clients. Give --api-token-file, or let a member's operator run this command with --home.`;
    throw new PqError(error.code, message, {}, error);
  }
  if (!isPqError(error) || error instanceof RefusedError) throw error;
  const what = `${error.message} The proposal may still be approved: see npx pq decision ${id} ${sameNode(node)}`;
  throw new PqError(error.code, what, error.data, error);
}

function printNext(
  terminal: Terminal,
  before: Committee,
  next: Members,
  { index, node }: { readonly index: number; readonly node: NodeChoice },
): void {
  const names = next.validators.map(({ name }) => harmless(name)).join(', ');
  terminal.line(`commit ${index} ends epoch ${before.epoch}. The next validators: ${names}`);
  const known = new Set(before.validators.map(({ publicKey }) => toHex(publicKey)));
  if (next.validators.every(({ publicKey }) => known.has(toHex(publicKey)))) return;
  terminal.line(
    'The genesis document does not name the new keys. Clients of this validator need --epochs epochs.bin. This command writes the file:',
  );
  terminal.command(`npx pq committee chain ${sameNode(node)} --out epochs.bin`);
}

/** Throws `USAGE_UPGRADE` when nothing would change, `USAGE_VALIDATOR`, and the errors of the files with keys. */
async function upgradeOf(committee: Committee, options: ProposeOptions): Promise<Upgrade> {
  const { leave, stake, rotate, parameter } = options;
  const joins = options.join === undefined ? [] : [await joinOf(options.join)];
  const author = (name: string) => authorNamed(committee, name);
  const rotations = rotate === undefined ? [] : [{ ...(await joinOf(rotate.file)), author: author(rotate.name) }];
  const size = committee.size + joins.length - leave.length;
  const parameters = parametersOf(committee.parameters, parameter, size);
  if (joins.length + rotations.length + leave.length + stake.length === 0 && parameters === null) {
    throw new UsageError('USAGE_UPGRADE', 'Say what is to change: --join, --leave, --stake, --rotate or --parameter.');
  }
  return {
    ...emptyUpgrade(committee),
    joins,
    rotations,
    parameters,
    leaves: leave.map(author).sort((a, b) => a - b),
    stakes: stake.map(({ name, stake }) => ({ author: author(name), stake })).sort((a, b) => a.author - b.author),
  };
}

interface ConsentOptions extends ReachOptions {
  readonly node?: number;
  readonly rotate?: string;
  readonly stake: number;
  readonly out: string;
}

async function consent(options: ConsentOptions): Promise<ExitCode> {
  const committee = await newestCommittee(options);
  const { identity, name } = await newcomer(options);
  const place =
    options.rotate === undefined ? { name, stake: options.stake } : { author: authorNamed(committee, options.rotate) };
  const signed = await consentTo(loadKernels(), committee, identity, place);
  writeFileSync(options.out, `${JSON.stringify(signed, null, 2)}\n`);
  const what = { file: options.out, epoch: committee.epoch };
  if (options.json === true) print(what);
  else
    new Terminal(process.stdout, process.env).line(
      `${options.out}: to be proposed in epoch ${committee.epoch}; a later epoch needs a new one`,
    );
  return EXIT.OK;
}

/** The identity and the name of the new validator. Throws `USAGE_NEWCOMER` if the options do not name one. */
async function newcomer({
  home,
  node,
}: ConsentOptions): Promise<{ readonly identity: Identity; readonly name: string }> {
  if (home !== undefined) {
    const { name } = await entryOfHome(home);
    const { signer, signerTls } = settingsOfHome(home);
    return { identity: openIdentity(await keysOfHome(home), signer, () => undefined, signerTls), name };
  }
  if (node !== undefined) return { identity: devnetIdentity(node - 1), name: `node-${node}` };
  throw new UsageError('USAGE_NEWCOMER', 'Say whose keys: --home FOLDER, or --node N on a development network.');
}

function print(value: object): void {
  process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
}
