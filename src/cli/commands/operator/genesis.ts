import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { keptText } from '../../../app/amendment-words.ts';
import { parseSpecs } from '../../../app/learning/model-spec.ts';
import { KEEP_BODIES_MS } from '../../../app/records.ts';
import { firstTerms, retentionIn, sharedModelsIn } from '../../../app/terms.ts';
import { toHex } from '../../../common/bytes.ts';
import { isPqError, UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { parseUserJson } from '../../../common/json.ts';
import { replaceJsonFile } from '../../../disk/replace-file.ts';
import {
  type ConsensusRules,
  createGenesis,
  defaultRules,
  NEW_NETWORK_KEEP_MS,
  withConsensus,
  withPooled,
} from '../../../home/new-genesis.ts';
import { loadKernels } from '../../../kernels/load.ts';
import { parseModelFile } from '../../../member/learning/learned-model.ts';
import { longestTimeoutPhase } from '../../../node/drive/time-limit.ts';
import { committeeOf } from '../../../protocol/committee/committee.ts';
import type { Genesis } from '../../../protocol/committee/genesis.ts';
import { recordBytesOf, withRecordBytes } from '../../../protocol/committee/record-limit.ts';
import { MAX_LEADERS_PER_ROUND } from '../../../protocol/constants.ts';
import { duration, orAll } from '../../../validator/setting-values.ts';
import { CONSENSUS_OPTION } from '../../consensus-option.ts';
import { readText } from '../../files.ts';
import { POOLED_OPTION } from '../../kind-options.ts';
import { publicValuesOf, requirePublic } from '../../learning/public-values.ts';
import { printRemarks } from '../../model/output.ts';
import { readGenesis } from '../../network.ts';
import { readEntry } from '../../operator/entry.ts';
import { collect, integer } from '../../options.ts';
import { RECORD_BYTES_OPTION } from '../../record-bytes-option.ts';
import { OPEN_MS_OPTION } from '../../time-options.ts';
import { printThresholds } from '../../ui/budgets.ts';
import { table } from '../../ui/table.ts';
import { Terminal } from '../../ui/terminal.ts';

/** The weights of the largest model have about 1 MB, and twice as much in hex. */
const MAX_MODEL_BYTES = 16 * 1024 * 1024;

interface CreateOptions {
  readonly chain: string;
  readonly out: string;
  readonly consensus?: ConsensusRules;
  readonly leaders?: number;
  readonly openMs?: number;
  readonly maxRecordBytes?: number;
  readonly sharedModel: readonly string[];
  readonly pooled: readonly string[];
  readonly keepRecords?: number | 'all';
}

export function addGenesisCommand(program: Command): void {
  const genesis = program
    .command('genesis')
    .description('make or show the document that defines a network: all its validators use the same one');
  genesis
    .command('create')
    .description('make the genesis document from the validator.json of each validator')
    .argument('<files...>', 'validator.json of every validator, from pq init')
    .requiredOption('--chain <name>', 'name of the network, for people')
    .option('--out <file>', 'file to write', 'genesis.json')
    .option(...CONSENSUS_OPTION)
    .option(
      '--leaders <n>',
      'take consensus rules 2, with so many leaders in a round',
      integer('leaders', 1, MAX_LEADERS_PER_ROUND),
    )
    .option(...OPEN_MS_OPTION)
    .option(...RECORD_BYTES_OPTION)
    .option(...POOLED_OPTION)
    .option(
      '--keep-records <time>',
      'how long validators keep the contents of records, such as 90d, or all; decisions and proofs stay; default: 45d',
      (text) => orAll(duration(...KEEP_BODIES_MS))(text, '--keep-records'),
    )
    .option(
      '--shared-model <file>',
      'a model that the members train together, from pq learn --out; may be given several times (docs/learning.md)',
      collect(String),
      [],
    )
    .action(create);
  genesis
    .command('show')
    .description('print the id of a network, its validators, and what it tolerates')
    .argument('<file>', 'genesis document')
    .option('--json', 'print JSON')
    .action(async (file: string, { json }: { readonly json?: boolean }) => {
      const genesis = await readGenesis(file);
      if (json === true) process.stdout.write(`${JSON.stringify(summaryOf(genesis), null, 2)}\n`);
      else show(genesis);
    });
}

async function create(files: readonly string[], options: CreateOptions): Promise<void> {
  const { chain, out, leaders, openMs, sharedModel } = options;
  const consensus = options.consensus ?? (leaders === undefined ? defaultRules(files.length) : 2);
  if (consensus === 3 && leaders !== undefined) {
    throw new UsageError('USAGE_CONSENSUS', 'Under consensus rules 3, every validator leads: leave out --leaders.');
  }
  const validators = await Promise.all(files.map(readEntry));
  const parameters = { ...(leaders && { leadersPerRound: leaders }), ...(openMs && { openMs }) };
  const modelFiles = await Promise.all(sharedModel.map(readSharedModel));
  const models = modelFiles.map(({ spec }) => spec);
  const learning = models.length === 0 ? {} : { learning: { models } };
  const twin = models.findIndex(({ name }, i) => models.findIndex((other) => other.name === name) < i);
  if (twin >= 0) {
    const message = `Two shared models have the name ${models[twin]!.name}. Give ${sharedModel[twin]} another one with pq learn --name, or in its field "name".`;
    throw new UsageError('APP_STATE_INVALID', message, { file: sharedModel[twin] });
  }
  if (models.length > 0) parseSpecs(learning.learning);
  const { keepRecords = NEW_NETWORK_KEEP_MS } = options;
  const records = keepRecords === 'all' ? {} : { keepBodiesMs: keepRecords };
  const application = { name: 'modules', state: { records, ...learning } } as const;
  const created = createGenesis({ chainName: chain, validators, parameters, application });
  const genesis = withPooled(
    withConsensus(withRecordBytes(created, options.maxRecordBytes), consensus),
    options.pooled,
  );
  if (existsSync(out))
    throw new UsageError('FILE_EXISTS', `${out} exists: choose another name with --out.`, { file: out });
  replaceJsonFile(out, genesis);
  show(genesis);
  const terminal = new Terminal(process.stdout, process.env);
  const chosen = modelFiles.flatMap(({ spec, thresholds }) => (thresholds ? [[spec.kind, thresholds] as const] : []));
  if (chosen.length > 0) {
    terminal.line(
      "Thresholds stay out of the document. A member without the model's file adds them to its config.yaml:",
    );
    printThresholds(terminal, Object.fromEntries(chosen));
  }
  terminal.line(
    `Send ${out} to every validator. Compare the id of the chain by telephone: it stands for the whole document.`,
  );
}

/** Prints the texts that the model publishes. Throws `MODEL_SHARED`, `MODEL_VALUES`, and the errors of reading the file. */
export async function readSharedModel(file: string): Promise<ReturnType<typeof parseModelFile>> {
  const model = sharedModelIn(await readText(file, MAX_MODEL_BYTES), file);
  requirePublic(model.spec, model.publicColumns, file);
  printRemarks(publicValuesOf(model.spec));
  return model;
}

function sharedModelIn(text: string, file: string): ReturnType<typeof parseModelFile> {
  try {
    return parseModelFile(parseUserJson(text));
  } catch (error) {
    if (!isPqError(error) && !(error instanceof SyntaxError)) throw error;
    const message = `${file} is not a model that members can train together: pq learn --out writes such a file.`;
    throw new UsageError('MODEL_SHARED', message, { file }, error);
  }
}

interface Summary {
  readonly chainId: string;
  readonly chainName: string;
  readonly validators: readonly { readonly name: string; readonly stake: number; readonly endpoint: string | null }[];
  readonly stake: number;
  /** Stake that decisions need. */
  readonly quorum: number;
  /** Stake of faulty validators that the network tolerates. */
  readonly faulty: number;
  readonly consensus: ConsensusRules;
  /** The voting window, milliseconds. */
  readonly openMs: number;
  readonly maxRecordBytes: number;
  /** Milliseconds for which validators keep the contents of records; null: for ever. */
  readonly keepRecordsMs: number | null;
  /** Names of the models that the members train together. */
  readonly sharedModels: readonly string[];
  /** Kinds that are decided by pooled score. */
  readonly pooledKinds: readonly string[];
}

function summaryOf(genesis: Genesis): Summary {
  const committee = committeeOf(loadKernels(), genesis);
  const { chainId, total, faulty, quorum, rules } = committee;
  return {
    chainId: toHex(chainId),
    chainName: genesis.chainName,
    validators: genesis.validators.map(({ name, stake, endpoint = null }) => ({ name, stake, endpoint })),
    stake: total,
    quorum,
    faulty,
    consensus: rules,
    openMs: genesis.parameters.openMs,
    maxRecordBytes: recordBytesOf(committee),
    keepRecordsMs: retentionIn(firstTerms(genesis)).keepBodiesMs,
    sharedModels: sharedModelsIn(firstTerms(genesis)).map(({ name }) => name),
    pooledKinds: Object.entries(genesis.application.decide ?? {}).flatMap(([kind, rule]) =>
      rule === 'pooled' ? [kind] : [],
    ),
  };
}

function show(genesis: Genesis): void {
  const terminal = new Terminal(process.stdout, process.env);
  const {
    chainId,
    chainName,
    validators,
    stake: total,
    quorum,
    faulty,
    consensus,
    openMs,
    maxRecordBytes,
    keepRecordsMs,
    sharedModels,
    pooledKinds,
  } = summaryOf(genesis);
  terminal.line(`Chain ${chainId}  (${harmless(chainName)})`);
  const rows = validators.map(({ name, stake, endpoint }) => [
    harmless(name),
    String(stake),
    harmless(endpoint ?? '–'),
  ]);
  for (const line of table(['validator', 'stake', 'address'], rows)) terminal.line(line);
  const tolerated =
    faulty === 0 ? 'no faulty one: all must be up' : `faulty ones with up to ${faulty} of ${total} stake`;
  if (sharedModels.length > 0) terminal.line(`The members train together: ${sharedModels.join(', ')}`);
  if (pooledKinds.length > 0) terminal.line(`Decided by pooled score: ${pooledKinds.join(', ')}`);
  terminal.line(`It begins with consensus rules ${consensus}.`);
  terminal.line(`A record may have ${maxRecordBytes} bytes. Validators keep its content ${keptText(keepRecordsMs)}.`);
  terminal.line('The members can raise both later, but never go below them (docs/members.md).');
  terminal.line(`The voting window is ${openMs} ms, so timeoutPhase may be ${longestTimeoutPhase(openMs)} ms at most.`);
  const all = validators.length === 1 ? 'One validator tolerates' : `${validators.length} validators tolerate`;
  terminal.line(`${all} ${tolerated}. Decisions need ${quorum} of ${total} stake.`);
}
