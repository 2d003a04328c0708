/** `pq committee propose`: proposes a change of the committee, and follows it to its decision. */
import type { Command } from 'commander';
import { toHex } from '../../bytes.ts';
import { RefusedError } from '../../client/followed-proposal.ts';
import { isPqError, PqError } from '../../errors.ts';
import { loadKernels } from '../../kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../protocol/blocks/proposal.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Members } from '../../protocol/committee/members.ts';
import { decisionJson } from '../client-report.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import { type NodeChoice, sameNode } from '../reach.ts';
import { confidence, shellWord } from '../ui/format.ts';
import { harmless, Terminal } from '../ui/terminal.ts';
import { addChangeOptions, type ChangeOptions, changeOf } from './committee-changes.ts';
import { print, type ReachOptions, reaching, withNode } from './committee-node.ts';

interface ProposeOptions extends ReachOptions, ChangeOptions {
  readonly dryRun?: boolean;
}

export function addProposeChange(committee: Command): void {
  const command = addChangeOptions(committee.command('propose'))
    .description('propose another committee or other parameters, and follow the proposal to its certified decision')
    .option('--dry-run', 'propose nothing; print the line by which the others approve this change');
  reaching(command).action(async (options: ProposeOptions) => {
    process.exitCode = await propose(options);
  });
}

function propose(options: ProposeOptions): Promise<ExitCode> {
  return withNode(options, async ({ client, committee }) => {
    const { next, fields, line } = await changeOf(committee, options);
    if (options.dryRun === true) return printChange(line, options);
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
      else {
        terminal.line('A validator agrees only if its approvals.txt has this change. Each operator who agrees runs:');
        terminal.command(approveCommand(line));
      }
    }
    return isApproved ? EXIT.OK : EXIT.NEGATIVE;
  });
}

function printChange(line: string, { json }: ProposeOptions): ExitCode {
  if (json === true) {
    print({ line });
    return EXIT.OK;
  }
  const terminal = new Terminal(process.stdout, process.env);
  terminal.line('The change:');
  terminal.line(harmless(line));
  terminal.line('Each operator who agrees runs:');
  terminal.command(approveCommand(line));
  terminal.line('Then propose the change without --dry-run.');
  return EXIT.OK;
}

function approveCommand(line: string): string {
  // A name may begin with a dash.
  return `npx pq committee approve --home HOME ${line.startsWith('-') ? '-- ' : ''}${shellWord(harmless(line))}`;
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
