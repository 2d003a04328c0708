/** `pq model`: checks a model before it votes, tries it on your own records, and prints the numbers for training it. */
import type { Command } from 'commander';
import { DEFAULT_AGENT_CONFIG } from '../../agent/config.ts';
import { TOLERANCE } from '../../agent/score-agreement.ts';
import { DEFAULT_LABEL } from '../../backtest/model/records.ts';
import { UsageError } from '../../common/errors.ts';
import { withExitCode } from '../exit.ts';
import { calibrateModel } from '../model/calibrate.ts';
import { type CheckOptions, checkModelFile } from '../model/check.ts';
import { CLASSES_OPTION, OR_CLASSES } from '../model/classes.ts';
import { printFeatures } from '../model/features.ts';
import { type ScoreOptions, scoreRecords } from '../model/score.ts';
import type { ReloadOptions } from '../operator/reload.ts';
import { collect } from '../options.ts';
import { ASSUMED_RECORD_BYTES_OPTION } from '../record-bytes-option.ts';
import { addLabelOptions, addTableOptions, allowMissingOption, TABLE_HELP } from '../table-options.ts';
import { addWindowOptions } from '../windows/options.ts';

const FILE = [
  '<file>',
  'a file of LightGBM or XGBoost, an ONNX model with its card, a folder from Hugging Face, or a .json model',
] as const;
const RECORDS = ['<records>', TABLE_HELP] as const;
const LABEL = [
  '--label <name>',
  'column that says what should be rejected: 1 or 0, fraud or ok, …',
  DEFAULT_LABEL,
] as const;

function overrideIds(id: string, earlier: readonly string[] | true = []): string[] {
  if (/^[0-9a-f]{16}$/.test(id)) return [...(earlier === true ? [] : earlier), id];
  throw new UsageError(
    'USAGE_ID',
    '--force takes the 16 digits and letters of the id that a refused reload has printed.',
  );
}

export function addModelCommand(program: Command): void {
  const model = program.command('model').description('check, try and reload the models that judge records');
  const add = (name: string): Command =>
    model
      .command(name)
      .option('--allow-operator <name>', 'let the model use this operator, such as Loop', collect(String), []);
  const addReading = (name: string, also?: string): Command =>
    addWindowOptions(addTableOptions(addLabelOptions(add(name).option(...LABEL), also))).option(
      ...ASSUMED_RECORD_BYTES_OPTION,
    );
  add('check')
    .description('show what a model reads and returns, and a record that it can judge')
    .argument(...FILE)
    .option(...CLASSES_OPTION)
    .option('--json', 'print JSON')
    .action((file: string, options: CheckOptions) => checkModelFile(file, options));
  addReading('score', OR_CLASSES)
    .description('print the verdict of a model on each record as CSV, and with labels how often it is right')
    .argument(...FILE)
    .argument(...RECORDS)
    .option(
      '--threshold <p>',
      `how sure a verdict must be; default: the model's thresholds, or ${DEFAULT_AGENT_CONFIG.confidenceThreshold}`,
      threshold,
    )
    .option(
      '--expect <column>',
      `compare each score with this column; exit with 1 if one is missing or off by more than ${TOLERANCE}, or has clearly other odds`,
    )
    .option('--contributions', "add each field's share in the log-odds; for the files of LightGBM and XGBoost")
    .action(withExitCode(scoreRecords));
  addReading('calibrate', OR_CLASSES)
    .description('fit the "calibration" of a card on labelled records that the model was not trained on')
    .argument(...FILE)
    .argument(...RECORDS)
    .addOption(allowMissingOption())
    .action((file: string, records: string, options: ScoreOptions) => calibrateModel(file, records, options));
  model
    .command('reload')
    .description(
      'let a running validator read its models, thresholds, rules, lists, schemas and windows again; SIGHUP does the same',
    )
    .option('--home <folder>', 'home of the validator; default: all nodes of pq testnet in this folder')
    .option('--policy <folder>', 'change to the policy of this folder; the choice lasts through a restart')
    .option('--dry-run', 'show what differs and which recent votes would change, and change nothing')
    .option('--force [id]', 'override the refusals that a reload has shown with this id; may be repeated', overrideIds)
    .action(withExitCode(async (options: ReloadOptions) => (await import('../operator/reload.ts')).reloadAll(options)));
  addReading('features')
    .description('print the numbers that a model gets for each record, as CSV: train on them')
    .argument(...RECORDS)
    .option(
      '--input <feature>',
      "a field, or a function such as 'log1p(amount)' (docs/reference/features.md); may be given several times",
      collect(String),
      [],
    )
    .option('--model <file>', 'take the features of this model')
    .option('--verbatim', 'put no apostrophe before a text that a spreadsheet would run as a formula')
    .action(withExitCode(printFeatures));
}

function threshold(text: string): number {
  const value = Number(text);
  if (value > 0.5 && value < 1) return value;
  throw new UsageError(
    'USAGE_NUMBER',
    `--threshold takes a number above 0.5 and below 1, not ${JSON.stringify(text)}.`,
  );
}
