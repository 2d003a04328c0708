/** `pq report`: tells a node whether a proposal should have been approved or rejected. */
import { Argument, type Command } from 'commander';
import { toHex } from '../../bytes.ts';
import { UsageError } from '../exit.ts';
import { readText } from '../files.ts';
import { addTargetOptions, findTarget, type TargetOptions } from '../propose/target.ts';
import { Terminal } from '../ui/terminal.ts';
import { proposalId } from './decision.ts';

const MAX_RECORD_FILE_BYTES = 1024 * 1024;
const LABELS = ['approve', 'reject'] as const;
type Label = (typeof LABELS)[number];

interface ReportOptions extends TargetOptions {
  readonly publish?: boolean;
  readonly record?: string;
  readonly json?: boolean;
}

/** `ReportResponse` of the API's schema in its JSON form, which leaves out empty lists. */
interface JsonReported {
  readonly models?: readonly string[];
  readonly published?: readonly string[];
}

export function addReportCommand(program: Command): void {
  addTargetOptions(program.command('report'), 'report')
    .description('tell a node the correct decision on a decided proposal: the node learns from it (docs/learning.md)')
    .argument('<id>', 'id of the proposal, 64 hex digits', proposalId)
    .addArgument(new Argument('<label>', 'the correct decision').choices(LABELS))
    .option('--publish', 'also sign the label as evidence for all members; it cannot be taken back')
    .option('--record <file>', 'if the node has deleted the record: JSON with record, salt and expireTime')
    .option('--json', 'print one JSON object')
    .action(report);
}

/** The fields of a file that make a record's id. The node checks them. Throws `REPORT_FILE`. */
async function proposedIn(file: string | undefined): Promise<object> {
  if (file === undefined) return {};
  const text = await readText(file, MAX_RECORD_FILE_BYTES);
  try {
    const { record, salt, expireTime } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (record && salt && expireTime) return { record, salt, expireTime };
  } catch {
    // The message below fits this case too.
  }
  const message = `${file} must be a JSON object with record, salt and expireTime. Propose returns the last two.`;
  throw new UsageError('REPORT_FILE', message, { file });
}

async function report(id: Uint8Array, label: Label, options: ReportOptions): Promise<void> {
  const { publish = false, json = false } = options;
  const request = { id: toHex(id), label: label.toUpperCase(), publish, ...(await proposedIn(options.record)) };
  const [node] = (await findTarget(options)).nodes;
  const answer = await node!.call<JsonReported>('Report', request, 0);
  const { models = [], published = [] } = answer;
  const terminal = new Terminal(process.stdout, process.env);
  if (json) return terminal.line(JSON.stringify({ models, published }, null, 2));
  if (models.length === 0)
    return terminal.line(`Labelled: ${label}. Your node measures its own models with it. No shared model reads it.`);
  terminal.line(`Labelled: ${label}. Your node trains with it: ${models.join(', ')}.`);
  if (!publish) {
    terminal.line("The label is not published, but your node's gradients can reveal it to the other members.");
    return terminal.line('Add --publish to sign it as evidence for all members.');
  }
  for (const proposal of published) {
    terminal.line('The label is proposed to all members. Ask for their decision with its id:');
    terminal.line(`  ${proposal}`);
  }
}
