/** `pq report`: tells a node whether a proposal, or each record of a table, should have been approved or rejected. */

import { Argument, type Command, Option } from 'commander';
import { toHex } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { parseUserJson } from '../../common/json.ts';
import { readText } from '../files.ts';
import { integer } from '../options.ts';
import { addTargetOptions, findTarget } from '../propose/target.ts';
import { type FileOptions, reportFile } from '../report/run.ts';
import { withSurroundings } from '../surroundings.ts';
import { addFileOptions, addLabelOptions, TABLE_HELP } from '../table-options.ts';
import { Terminal } from '../ui/terminal.ts';
import { proposalId } from './decision.ts';

const UNLEARNED =
  'No shared model reads it. If you have a forest, it may learn from it. docs/learning.md shows how to add a model that learns.';
const MAX_RECORD_FILE_BYTES = 4 * 1024 * 1024;
const LABELS = ['approve', 'reject'] as const;
type Label = (typeof LABELS)[number];

const FILE_OPTIONS = ['key', 'id', 'label', 'all', 'kind', 'sample', 'sheet', 'encoding', 'reject', 'approve', 'wait'];

interface ReportOptions extends FileOptions {
  readonly record?: string;
}

/** `ReportResponse` of the API's schema in its JSON form, which leaves out empty lists. */
interface JsonReported {
  readonly models?: readonly string[];
  readonly published?: readonly string[];
}

export function addReportCommand(program: Command): void {
  const command = program
    .command('report')
    .description('tell a node the correct decision on a proposal, or on each record of a table (docs/learning.md)')
    .argument('<id|file>', `id of the proposal, 64 hex digits; or ${TABLE_HELP}`)
    .addArgument(new Argument('[label]', 'the correct decision on the id').choices(LABELS))
    .option('--key <column>', "column with the records' keys; default: key")
    .addOption(new Option('--id <column>', 'column with ids of proposals, in place of keys').conflicts(['key', 'kind']))
    .option('--kind <kind>', "kind of the records; default: that of the node's models")
    .option('--label <column>', 'column with the labels: 1 to reject, 0 to approve')
    .addOption(
      new Option('--all <label>', 'the label of every row, in place of a column')
        .choices(LABELS)
        .conflicts(['label', 'reject', 'approve']),
    );
  addFileOptions(addTargetOptions(addLabelOptions(command), 'report'))
    .option('--sample', "the rows are a fair sample in the order of time: they set the models' weights, and show drift")
    .option('--any-member', "if your member has no record under a key, label another member's record")
    .option('--wait <s>', 'stop when the node has not answered for so many seconds', integer('wait', 1, 86_400), 60)
    .option('--publish', 'also sign the label for all members; a later published label replaces it')
    .option('--record <file>', 'if the node has deleted the record: JSON with record, salt and expireTime')
    .option('--json', 'print one JSON object')
    .addHelpText('after', '\nExit codes: 0 the node has every label; 1 not so; 2 wrong usage or a bad table.')
    .action(async (first: string, label: Label | undefined, options: ReportOptions) => {
      const ofFile = FILE_OPTIONS.find((name) => command.getOptionValueSource(name) === 'cli');
      if (label !== undefined && ofFile === undefined) return report(proposalId(first), label, options);
      if (label !== undefined)
        throw new UsageError(
          'USAGE_LABEL',
          `--${ofFile} is for a file. To give all its rows one label, write --all ${label}.`,
        );
      if (options.record !== undefined || /^[0-9a-f]{64}$/i.test(first))
        throw new UsageError('USAGE_LABEL', 'Give the correct decision after the id: approve or reject.');
      process.exitCode = await withSurroundings((around) => reportFile(first, options, around));
    });
}

/** The fields of a file that make a record's id. The node checks them. Throws `REPORT_FILE`. */
async function proposedIn(file: string | undefined): Promise<object> {
  if (file === undefined) return {};
  const text = await readText(file, MAX_RECORD_FILE_BYTES);
  try {
    const { record, salt, expireTime } = parseUserJson(text) as Readonly<Record<string, unknown>>;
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
  if (models.length === 0 && publish)
    return terminal.line(`Labelled: ${label}. It is published to all members. ${UNLEARNED}`);
  if (models.length === 0)
    return terminal.line(`Labelled: ${label}. Your node measures its own models with it. ${UNLEARNED}`);
  terminal.line(`Labelled: ${label}. Your node trains with it: ${models.join(', ')}.`);
  if (!publish) {
    terminal.line('The label is not published. If your node sends gradients, they can reveal it to the other members.');
    return terminal.line('Add --publish to sign it as evidence for all members.');
  }
  for (const proposal of published) {
    terminal.line('The label is proposed to all members. Ask for their decision with its id:');
    terminal.line(`  ${proposal}`);
  }
}
