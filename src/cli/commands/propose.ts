/** `pq propose`: a table goes in, and a certified decision on each row comes out. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { Field } from '../../agent/features/fields.ts';
import { ANY_KIND } from '../../agent/proposals.ts';
import { isPqError } from '../../errors.ts';
import { EXIT, type ExitCode, errorLine, UsageError } from '../exit.ts';
import { requireFolderOf } from '../files.ts';
import { fieldsWithoutColumn, requireColumns } from '../model/columns.ts';
import { DEFAULT_KIND, DEFAULT_LABEL, readingFor } from '../model/records.ts';
import { collect, integer } from '../options.ts';
import { OutputFile, printedOutput } from '../propose/output.ts';
import { MAX_ROWS, TableRecords } from '../propose/records.ts';
import { proposeAll, type RunReport } from '../propose/run.ts';
import { addTargetOptions, findTarget, type Network, reachTarget, type TargetOptions } from '../propose/target.ts';
import { type Surroundings, withSurroundings } from '../surroundings.ts';
import { labelColumnOf } from '../table/labels.ts';
import { STREAMED } from '../table/limits.ts';
import { addTableOptions, TABLE_HELP, type TableFlags } from '../table/options.ts';
import { openTable } from '../table/table.ts';
import { harmless } from '../ui/terminal.ts';

const RUN_AGAIN = 'Run the same command again to continue: no row is approved twice.';

interface ProposeOptions extends TableFlags, TargetOptions {
  readonly kind?: string;
  readonly key?: string;
  /** False with `--no-label`. */
  readonly label?: string | false;
  readonly out?: string;
  readonly proofs?: string;
  readonly model?: string;
  readonly allowMissing?: readonly string[];
  readonly wait: number;
}

/** The part of a model that says how to read a table. */
interface Reading {
  readonly kind: string;
  readonly fields: readonly Field[];
}

export function addProposeCommand(program: Command): void {
  const command = program
    .command('propose')
    .description('let the network decide on each row of a table, and write the certified decisions as CSV')
    .argument('<file>', TABLE_HELP)
    .option('--kind <kind>', 'kind of the records; default: that of the model')
    .option('--key <column>', "column with a unique key for each row; default: keys from the file's hash")
    .option('--out <file>', 'write the decisions here, and continue an earlier run; default: standard output')
    .option('--proofs <folder>', 'write the answer on each row to ID.json in this folder, for pq verify')
    .option(
      '--genesis <file>',
      'genesis document of the network, to check the proof of every decision; default: that of --home',
    )
    .option(
      '--model <file>',
      'read the columns as this model expects them; default: the models of the test network or home',
    )
    .option(
      '--allow-missing <field>',
      'send the rows although a model reads this field and no column has it',
      collect(String),
      [],
    )
    .option('--label <column>', `column with known answers, which is not sent; default: ${DEFAULT_LABEL}`)
    .option('--no-label', 'send all columns')
    .option('--wait <s>', 'stop when no row has got a decision for so many seconds', integer('wait', 1, 86_400), 120);
  addTableOptions(addTargetOptions(command, 'propose', 'several'))
    .addHelpText(
      'after',
      '\nExit codes: 0 every row has a final decision or waits for a review; 1 not so; 2 wrong usage or a bad table.',
    )
    .action(async (file: string, options: ProposeOptions) => {
      process.exitCode = await withSurroundings((around) => runPropose(file, options, around));
    });
}

export async function runPropose(file: string, options: ProposeOptions, around: Surroundings): Promise<ExitCode> {
  const { terminal, print, signal } = around;
  const say = (text: string): void => terminal.line(harmless(text));
  const out = options.out === undefined || options.out === '-' ? undefined : new OutputFile(options.out, file);
  const target = await findTarget(options);
  const models = options.model === undefined ? await readingsOf(target.models, say) : [await readingOf(options.model)];
  const records = await readRecords(file, options, models, say);
  await out?.recover();
  await out?.requireOf(records);
  const network = await reachTarget(target);
  if (network.verifier === null)
    say('No proof is checked, so the decisions are the word of the node: give --genesis FILE.');
  if (options.proofs !== undefined) {
    mkdirSync(options.proofs, { recursive: true });
    requireFolderOf(join(options.proofs, 'ID.json'));
  }
  around.onSending?.();
  const output = out?.open() ?? printedOutput(print);
  const run = {
    terminal,
    signal,
    output,
    earlier: out?.earlier(),
    proofs: options.proofs,
    patienceMs: 1000 * options.wait,
  };
  try {
    const report = await proposeAll(records, network, run).catch((error: unknown) => {
      output.close(false);
      throw error;
    });
    output.close(true);
    return printReport(say, report, network, out === undefined ? undefined : options.out);
  } catch (error) {
    // Exit code 2 would say that nothing was sent.
    say(errorLine(error));
    const isChanged = isPqError(error, 'FILE_CHANGED') && options.key === undefined;
    const advice = isChanged ? 'Put the old table back first: a changed one gets new keys.' : RUN_AGAIN;
    say(`Some rows may be approved already. ${advice}`);
    return EXIT.NEGATIVE;
  }
}

/** Throws `USAGE_KIND`, and the errors of the table and its rows. */
async function readRecords(
  file: string,
  options: ProposeOptions,
  models: readonly Reading[],
  say: (text: string) => void,
): Promise<TableRecords> {
  const { key, sheet, label = DEFAULT_LABEL } = options;
  const kinds = new Set(models.map((model) => model.kind).filter((each) => each !== ANY_KIND));
  const kind = options.kind ?? (kinds.size === 1 ? [...kinds][0] : undefined);
  if (kind !== undefined && kinds.size > 0 && !kinds.has(kind)) {
    say(`No model is made for the kind ${kind}, only for ${[...kinds].join(', ')}: check --kind.`);
  }
  const judges = models.filter((model) => model.kind === (kinds.has(kind ?? '') ? kind : ANY_KIND));
  const read = (options.model === undefined ? judges : models).map(({ fields }) => fields);
  const { expects } = readingFor(read.flat());
  // A key keeps its spelling, such as 1.10, unless a model computes with it.
  const text = [...(options.text ?? []), ...(key === undefined || expects(key) === 'number' ? [] : [key])];
  const table = await openTable(file, { ...options, text, expects, limits: { ...STREAMED, rows: MAX_ROWS } });
  for (const note of table.notes) say(note);
  for (const name of [key, options.label]) if (name) table.require(name);
  const unsent = label === false ? undefined : label;
  const likelyLabel =
    options.label === undefined && !table.has(DEFAULT_LABEL) ? labelColumnOf(table, undefined) : undefined;
  if (likelyLabel !== undefined)
    say(
      `The column ${likelyLabel} is sent to all members. If it holds known answers, --label ${likelyLabel} leaves it out.`,
    );
  // Rows that name their own kinds may be for other models.
  const hasKinds = table.envelopeNames.includes('kind');
  for (const note of hasKinds ? [] : requireColumns(table, read, { ...options, unsent })) say(note);
  // A model without a card judges every kind, so any name will do if it has its fields.
  const isAnyKind =
    kinds.size === 0 && read.some((fields) => fieldsWithoutColumn(table, fields).every(({ isOptional }) => isOptional));
  if (kind === undefined && !hasKinds && isAnyKind)
    say(`The records get the kind ${DEFAULT_KIND}: --kind names another one.`);
  else if (kind === undefined && !hasKinds) {
    throw new UsageError('USAGE_KIND', 'Say which models judge these records: give their kind, such as --kind loan.');
  }
  const records = new TableRecords(table, {
    kind: kind ?? (hasKinds ? undefined : DEFAULT_KIND),
    key,
    sheet,
    label: unsent,
  });
  for (const note of await records.check(say)) say(note);
  return records;
}

async function readingOf(file: string): Promise<Reading> {
  const { openModelFile } = await import('../../node/learning/learned-model.ts');
  const { kind, reader } = await openModelFile(file, {});
  return { kind, fields: reader.fields };
}

/** The models of the nodes, as far as this process can open them. */
async function readingsOf(files: readonly string[], say: (text: string) => void): Promise<Reading[]> {
  const readings: Reading[] = [];
  for (const file of files) {
    try {
      readings.push(await readingOf(file));
    } catch (error) {
      say(
        `The model ${file} does not say how to read the columns: give --model FILE, or --text and --number. ${errorLine(error)}`,
      );
    }
  }
  return readings;
}

function printReport(
  say: (text: string) => void,
  report: RunReport,
  { verifier }: Network,
  out: string | undefined,
): ExitCode {
  const { tally, problems, stopped } = report;
  for (const line of tally.lines(verifier !== null, out)) say(line);
  for (const problem of problems) say(problem);
  if (stopped === undefined) return problems.length === 0 ? EXIT.OK : EXIT.NEGATIVE;
  say(tally.hasPending ? `A row that is PENDING may still be approved. ${RUN_AGAIN}` : RUN_AGAIN);
  if (!isPqError(stopped.reason, 'INTERRUPTED')) say(errorLine(stopped.reason));
  return EXIT.NEGATIVE;
}
