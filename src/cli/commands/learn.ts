import { basename, join } from 'node:path';
import type { Command } from 'commander';
import { type AlarmBudget, largerBudgets } from '../../agent/training/alarm-budget.ts';
import { isLayers } from '../../app/learning/hidden-layers.ts';
import { MODEL_NAME } from '../../app/learning/model-spec.ts';
import { ADOPTION_ROUNDS } from '../../app/learning/shared-model.ts';
import { isMaskedKind } from '../../app/masked-format.ts';
import { tryBudget } from '../../backtest/learning/budgets.ts';
import { Evaluation } from '../../backtest/learning/evaluation.ts';
import { DEFAULT_ROUNDS, type LearningTask, memberOptions } from '../../backtest/learning/task.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless, percent, plural } from '../../common/format.ts';
import { Testbed } from '../../devnet/testbed.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { defaultRules, withConsensus } from '../../home/new-genesis.ts';
import { loadKernels } from '../../kernels/load.ts';
import { modelFile } from '../../member/learning/learned-model.ts';
import { PRIVATE_ROUNDS, parsePrivacy, totalEpsilon } from '../../member/learning/privacy/accountant.ts';
import { fieldsOf } from '../../member/learning/source-reader.ts';
import { committeeOf } from '../../protocol/committee/committee.ts';
import { devnetGenesis, MAX_DEVNET_VALIDATORS } from '../../validator/devnet.ts';
import { firstPortOption, portsFrom } from '../devnet/first-port.ts';
import { interruptible } from '../devnet/interruptible.ts';
import { withExitCode } from '../exit.ts';
import { JSON_OPTION, type JsonOption, terminalBeside, writeJson } from '../json-option.ts';
import { kindNamed } from '../kind-options.ts';
import { curveSvg } from '../learning/curve-svg.ts';
import { type FileOptions, type FileTask, readTask } from '../learning/labelled-file.ts';
import { LearningRun } from '../learning/learning-run.ts';
import { categoriesIn, publicValuesOf } from '../learning/public-values.ts';
import { addBudgetOptions } from '../model/budget-options.ts';
import { printRemarks } from '../model/output.ts';
import { collect, integer } from '../options.ts';
import { addLabelOptions, addTableOptions, TABLE_HELP } from '../table-options.ts';
import { showBudgets } from '../ui/budgets.ts';
import type { Terminal } from '../ui/terminal.ts';
import { addWindowOptions } from '../windows/options.ts';

interface LearnOptions extends Omit<FileOptions, 'rounds' | 'privacy'>, AlarmBudget {
  readonly rounds?: number;
  readonly epsilon?: number;
  readonly firstPort?: number;
  readonly forests?: boolean;
  readonly svg?: string;
  readonly json?: JsonOption;
  readonly out?: string;
}

const DEFAULT_MEMBERS = 4;
/** Length of a learning round in a genesis document. On one machine rounds are shorter, to save time. */
const OWN_NETWORK_MS = 2000;
const MAX_ROUNDS = 10_000;
const UNADOPTED =
  'The members have adopted no learned state. Do not rely on this model. Check the labels, or try more records, other --layers or --forests.';
const UNMASKED =
  'The model may name values that a mask hides. Before other members get it, learn again with --rules config.yaml.';

export function addLearnCommand(program: Command): void {
  const command = program
    .command('learn')
    .option(
      '--rules <file>',
      'config.yaml, or another file with masks, schemas and lists: learn only from open fields and windows',
    );
  addWindowOptions(addBudgetOptions(addTableOptions(addLabelOptions(command))))
    .description(
      'let the members of a network on this machine learn one model from your labelled records (docs/learning.md)',
    )
    .argument('<records>', TABLE_HELP)
    .option('--label <name>', 'column that says what should be rejected: 1 or 0, fraud or ok, …; default: by its name')
    .option('--kind <name>', 'kind of the records, if they do not name it themselves', kindNamed)
    .option('--without <name>', 'leave out this column; may be given several times', collect(String), [])
    .option('--by <name>', 'divide the records by this column, such as bank; default: every member gets the same kind')
    .option(
      '--members <n>',
      'members that learn, each a process of its own',
      integer('members', 1, MAX_DEVNET_VALIDATORS),
      DEFAULT_MEMBERS,
    )
    .option(
      '--deep',
      'learn a neural network that finds rules over several fields; --layers may set other layers than 16,8',
    )
    .option('--layers <units>', 'learn a neural network with these hidden layers, such as 16 or 16,8', parseLayers)
    .option('--liars <n>', 'how many of them lie: less than a third', integer('liars', 0, MAX_DEVNET_VALIDATORS), 0)
    .option(
      '--rounds <n>',
      `learning rounds; default: ${DEFAULT_ROUNDS}, or ${PRIVATE_ROUNDS} with --epsilon`,
      integer('rounds', 1, MAX_ROUNDS),
    )
    .option(
      '--epsilon <number>',
      'learn with differential privacy, such as 8, and show what it costs',
      (text) => parsePrivacy({ epsilon: Number(text) }).epsilon,
    )
    .option(...firstPortOption('the members take this port and the next ones; default: any free ports'))
    .option('--forests', 'compare own trees, forests and the shared model on the table, without a network')
    .option('--svg <file>', 'write the learning curve as a picture')
    .option(
      '--name <name>',
      "the model's name, which no other model of its network may have; default: learned",
      modelName,
    )
    .option('--out <file>', 'write the learned model, for pq model and for genesis documents (.json)')
    .option(
      '--public <column>',
      "let the file of --out name this column's texts, as categories; may be given several times",
      collect(String),
      [],
    )
    .option(...JSON_OPTION)
    .action(withExitCode(runLearn));
}

function modelName(text: string): string {
  if (MODEL_NAME.test(text)) return text;
  throw new UsageError('MODEL_SHARED', '--name takes at most 32 small letters, digits and hyphens, such as cards-2.');
}

function parseLayers(text: string): readonly number[] {
  const layers = text.split(',').map(Number);
  if (isLayers(layers)) return layers;
  throw new UsageError('MODEL_LAYERS', '--layers takes the units of one or two hidden layers, such as 16 or 16,8.');
}

/** Throws `USAGE_RECORD_KIND`. */
async function runLearn(path: string, options: LearnOptions): Promise<0 | 1 | 2> {
  const { members, liars, svg, json, out, epsilon } = options;
  const { rounds = epsilon === undefined ? DEFAULT_ROUNDS : PRIVATE_ROUNDS } = options;
  if (epsilon !== undefined && rounds > PRIVATE_ROUNDS) {
    const message = `The privacy budget of a record lasts ${PRIVATE_ROUNDS} rounds, not ${rounds}: give fewer --rounds, or leave out --epsilon.`;
    throw new UsageError('USAGE_LEARN', message, { rounds });
  }
  const tolerated = Math.floor((members - 1) / 3);
  if (liars > tolerated) {
    const message = `${plural(members, 'member')} can learn with ${tolerated} that lie, not with ${liars}: give more --members, or fewer --liars.`;
    throw new UsageError('USAGE_LIARS', message, { members, liars, tolerated });
  }
  if (options.forests === true && (out ?? svg ?? epsilon) !== undefined) {
    const message =
      '--forests only compares the ways to learn, and forests have no differential privacy: leave out --out, --svg and --epsilon.';
    throw new UsageError('USAGE_LEARN', message);
  }
  if (options.forests === true && !(options.falseAlarms > 0 && options.falseAlarms < 50 && options.reviews <= 49))
    throw new UsageError('USAGE_NUMBER', 'Forests need --false-alarms above 0 and below 50, and --reviews up to 49.');
  const outputs = [out, svg, json].filter((file) => typeof file === 'string');
  requireOutput(out, 'learned model');
  requireOutput(svg, 'learning curve');
  requireOutput(json, 'report of learning');
  const ports = options.firstPort === undefined ? undefined : await portsFrom(options.firstPort, members);
  const read = await readTask(path, {
    ...options,
    public: out === undefined ? undefined : options.public,
    rounds,
    privacy: epsilon === undefined ? undefined : { epsilon },
  });
  const { task } = read;
  const terminal = terminalBeside(json);
  describeTable(terminal, path, read);
  if (options.forests === true) {
    const ways = await (await import('../learning/ways.ts')).compareWays(terminal, task, options);
    writeJson(json, { ways });
    return 0;
  }
  describeMembers(terminal, task);
  return interruptible(terminal, async (folder, signal) => {
    const document = withConsensus(devnetGenesis(members, [task.spec]), defaultRules(members));
    const genesis = join(folder, 'genesis.json');
    replaceFile(genesis, JSON.stringify(document));
    const committee = committeeOf(loadKernels(), document);
    const launch = { signer: 'wasm', genesis, models: ['none'], members: memberOptions(task, folder) } as const;
    const testbed = await Testbed.start(committee, folder, { ...launch, ports });
    try {
      const run = new LearningRun(testbed, task);
      const learned = await run.learn(terminal, signal);
      const inForce = await run.inForce(signal);
      const inForceRound = inForce?.round ?? 0;
      // A state that the members have refused is not written if they have adopted a better one.
      // With local steps, the states between two adoptions are noisy.
      const prefersInForce = rounds - inForceRound >= ADOPTION_ROUNDS || task.spec.steps !== undefined;
      const { weights } = inForce !== null && prefersInForce ? inForce : learned.state;
      const evaluation = new Evaluation(loadKernels(), task.spec, task.heldOut);
      showAdoption(terminal, rounds, inForceRound, evaluation.auc(weights));
      const scored = evaluation.scores(weights);
      const budgets = [options, ...largerBudgets(options)].map((budget) => tryBudget(budget, scored));
      const { thresholds } = budgets[0]!;
      const limits = `approves below ${thresholds.approveBelow} and rejects above ${thresholds.rejectAbove}`;
      terminal.line(`\nWith the first budget, the model ${limits}. On the held-out records:`);
      showBudgets(terminal, budgets);
      // The curve has pushed the first warning out of sight.
      if (read.leftOut[0] !== undefined) terminal.line(`\n${terminal.paint('yellow', harmless(read.leftOut[0]))}`);
      if (svg !== undefined)
        replaceFile(svg, curveSvg(learned, `${basename(path)}: AUC on ${task.heldOut.length} held-out records`));
      writeJson(json, { ...learned.report, inForceRound, thresholds, budgets, curve: learned.curve });
      if (out !== undefined) {
        const named = categoriesIn(task.spec).map(({ field }) => field);
        const spec = { ...task.spec, intervalMs: OWN_NETWORK_MS };
        replaceFile(out, modelFile(spec, weights, thresholds, named.length > 0 ? named : undefined));
        printRemarks(publicValuesOf(spec));
      }
      if (outputs.length > 0) terminal.line(`\nWritten: ${outputs.join(', ')}`);
      if (out !== undefined) showSettings(terminal, out, read.task);
      if (out !== undefined) terminal.line(terminal.paint('yellow', spentText(epsilon, rounds)));
      if (out !== undefined && options.rules === undefined && isMaskedKind(task.spec.kind))
        terminal.line(terminal.paint('yellow', UNMASKED));
      return new Set(learned.report.hashes).size === 1;
    } finally {
      terminal.clearStatus();
      await testbed.stop();
    }
  });
}

/** A member's lines of `config.yaml`. */
function showSettings(terminal: Terminal, out: string, { privacy }: LearningTask): void {
  const noise = privacy === undefined ? [] : [`privacy: {epsilon: ${privacy.epsilon}}`];
  terminal.line('If this becomes a shared model, give each member these settings (docs/learning.md):');
  for (const line of [`models: [${JSON.stringify(out)}]`, 'learn: labels.csv', ...noise])
    terminal.line(harmless(`  ${line}`));
}

/** The weights of the written model have a price in privacy, which no validator's budget knows of. */
function spentText(epsilon: number | undefined, rounds: number): string {
  if (epsilon === undefined)
    return 'The weights can reveal these records. In a genesis document, no setting privacy protects them any more.';
  const total = Math.ceil(10 * totalEpsilon({ epsilon }, rounds)) / 10;
  return `The weights have spent privacy of these records. If a validator learns from them again with epsilon ${epsilon}, the total is ${total}. Give it other records to stay at ${epsilon}.`;
}

function showAdoption(terminal: Terminal, rounds: number, inForceRound: number, auc: number): void {
  const inForce = `The state of round ${inForceRound} is in force`;
  if (rounds < ADOPTION_ROUNDS)
    terminal.line(`No state has come into force, because members vote on one every ${ADOPTION_ROUNDS} rounds.`);
  else if (inForceRound === 0) terminal.line(terminal.paint('yellow', UNADOPTED));
  else if (rounds - inForceRound < ADOPTION_ROUNDS) terminal.line(`${inForce}.`);
  else
    terminal.line(
      `${inForce}, because the members refused the later ones. It is the result, with an AUC of ${auc.toFixed(3)}.`,
    );
}

function describeTable(terminal: Terminal, path: string, read: FileTask): void {
  const { task, label, columns, unlabelled, notes, leftOut, deepNotes } = read;
  const { members, heldOut, spec } = task;
  const all = [...members.flat(), ...heldOut];
  const rejected = all.filter(({ reject }) => reject).length;
  const name = path === '-' ? 'standard input' : path;
  terminal.line(terminal.paint('bold', harmless(`Learning together from ${name}`)));
  for (const note of notes) terminal.line(harmless(note));
  for (const warning of leftOut) terminal.line(terminal.paint('yellow', harmless(warning)));
  const skipped = unlabelled === 0 ? '' : `; ${unlabelled} without a label are left out`;
  terminal.line(
    harmless(
      `${plural(all.length, 'record')}; by the column "${label}", ${percent(rejected / all.length)} should be rejected${skipped}.`,
    ),
  );
  const used = new Set(fieldsOf(spec.features).map((field) => field.path));
  const names = (isText: boolean): string =>
    columns.flatMap((column) => (used.has(column.path) && column.isText === isText ? [column.path] : [])).join(', ');
  for (const [kind, list] of [
    ['texts', names(true)],
    ['numbers', names(false)],
  ] as const)
    if (list !== '') terminal.line(harmless(`  ${kind.padEnd(9)}${list}`));
  if (spec.hidden !== undefined) terminal.line(`  layers   ${spec.hidden.join(' and ')} hidden units`);
  if (spec.steps !== undefined) terminal.line(`  steps    ${spec.steps} at each member in a round`);
  for (const note of deepNotes) terminal.line(terminal.paint('yellow', harmless(note)));
}

function describeMembers(terminal: Terminal, { members, liars, heldOut, privacy }: LearningTask): void {
  const [least, most] = [Math.min, Math.max].map((of) => of(...members.map(({ length }) => length)));
  const shares = least === most ? `${most}` : `${least} to ${most}`;
  const exchanged =
    privacy === undefined
      ? 'gradients, which can reveal records'
      : `gradients with noise, for epsilon ${privacy.epsilon}`;
  terminal.line(
    `${plural(members.length, 'member')} with ${shares} records each. They exchange ${exchanged} (docs/learning.md).`,
  );
  if (liars > 0)
    terminal.line(
      `${plural(liars, 'more node')} that ${liars === 1 ? 'lies and sends' : 'lie and send'} −10 times the gradient.`,
    );
  terminal.line(`The model's quality (AUC) on ${heldOut.length} other records; 0.5 is guessing, 1 is perfect:`);
}
