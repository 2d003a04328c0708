/** `pq decisions`: the final decisions of a network, as CSV or JSON lines. */
import { once } from 'node:events';
import { type Command, Option } from 'commander';
import { escapeControls } from '../../api/escape.ts';
import { answerCells } from '../../bulk/answer-cells.ts';
import { Connection } from '../../client/http/connection.ts';
import type { FinalOutcome, OutcomeDecision } from '../../client/outcome.ts';
import { UsageError } from '../../common/errors.ts';
import { loadKernels } from '../../kernels/load.ts';
import { BEGINNING, parseCursor } from '../../protocol/cursor.ts';
import { csvText } from '../../tables/csv-text.ts';
import { exportedKey } from '../../tables/decision-export.ts';
import { integer } from '../options.ts';
import { addTargetOptions, findTarget, reachTarget, type TargetOptions } from '../propose/target.ts';
import { timeOf } from '../time-options.ts';

const DECISIONS = ['approved', 'rejected', 'conflict', 'expired'];
const COLUMNS = [
  ...['time', 'kind', 'key', 'decision', 'accepted', 'reason', 'confidence', 'execution'],
  ...['proposer', 'client', 'id', 'winner', 'cursor', 'verified'],
];
/** These follow `data`, so that no column of an earlier release moves. */
const ANSWER_COLUMNS = ['act', 'review', 'ruling', 'copyOf', 'unchecked'];
const NOT_FOR_LAPSED = ['kind', 'key', 'decision', 'proposer', 'since', 'until', 'last', 'records', 'attempts'];
/** `--last` holds its decisions in memory. */
const MAX_LAST = 10_000;

interface DecisionsOptions extends TargetOptions {
  readonly kind?: string;
  readonly key?: string;
  readonly decision?: OutcomeDecision;
  readonly proposer?: string;
  readonly since?: number;
  readonly until?: number;
  readonly after?: string;
  readonly last?: number;
  readonly follow?: boolean;
  readonly lapsed?: boolean;
  readonly records?: boolean;
  readonly attempts?: boolean;
  readonly json?: boolean;
}

export function addDecisionsCommand(program: Command): void {
  const last = new Option('--last <n>', 'only the newest n').argParser(integer('last', 1, MAX_LAST));
  const follow = new Option('--follow', 'wait for further decisions; alone, it begins with the next one');
  const lapsed = new Option('--lapsed', 'in place of decisions, the accepted records that expired outside any commit');
  addTargetOptions(program.command('decisions'), 'read', 'several')
    .description('list or follow the final decisions, the oldest first, as CSV or JSON lines')
    .option('--kind <kind>', 'only records of this kind', single('kind', String))
    .option('--key <key>', 'only records with this key; with --kind, it is found at once', single('key', String))
    .option(
      '--decision <decision>',
      `only ${DECISIONS.join(', ')}; a ruling counts too`,
      single('decision', decisionOf),
    )
    .option('--proposer <name>', "only proposals from this member's blocks", single('proposer', String))
    .option(
      '--since <time>',
      'from this time on: 90min, 1d, 2026-01-31 (UTC) or 2026-01-31T12:00+01:00',
      timeOf('since'),
    )
    .option('--until <time>', 'before this time', timeOf('until'))
    .option('--after <cursor>', 'continue after the decision with this cursor; 0 is the beginning')
    .addOption(last.conflicts(['after', 'follow']))
    .addOption(follow.conflicts('until'))
    .addOption(lapsed.conflicts(NOT_FOR_LAPSED))
    .option('--records', "add each record's data; with --json also the votes")
    .option('--attempts', "every decision as its commit holds it, with the validators' own attempts at rulings")
    .option('--json', 'print one JSON object on each line')
    .option('--genesis <file>', 'genesis document of the network, to check the proof of every decision')
    .action(printDecisions);
}

async function printDecisions(options: DecisionsOptions): Promise<void> {
  if (options.since !== undefined && options.since === options.until) {
    throw new UsageError('LIST_FILTER', '--until leaves out its own time: for one day, give it the next day.');
  }
  if (options.after !== undefined && options.lapsed !== true) requireCursor(options.after);
  const target = await findTarget(options);
  // A proof for each decision makes a long list slow, so only --genesis and --profile ask for it.
  const { nodes, verifier } = await reachTarget({ ...target, genesis: options.genesis ?? options.profile });
  const columns = [...COLUMNS, ...(options.records === true ? ['data'] : []), ...ANSWER_COLUMNS];
  let header = options.json === true ? '' : `${columns.join(',')}\n`;
  if (options.follow === true) {
    await print(header);
    header = '';
  }
  // The header waits for the first row, so that a refused call prints nothing.
  for await (const outcome of await select(new Connection(nodes, loadKernels(), verifier), options)) {
    await print(header + (options.json === true ? jsonLine(outcome) : csvText([cellsOf(outcome, columns)], columns)));
    header = '';
  }
  await print(header);
}

async function select(
  network: Connection,
  options: DecisionsOptions,
): Promise<AsyncIterable<FinalOutcome> | Iterable<FinalOutcome>> {
  const { kind, key, decision, proposer, since: startMs, until: endMs, after, last, records: votes } = options;
  const query = { kind, key, decision, proposer, startMs, endMs, votes, attempts: options.attempts, rulings: true };
  let warning = '';
  const onWarning = (message: string): void => {
    if (message !== warning) process.stderr.write(`${escapeControls(message)}\n`);
    warning = message;
  };
  const onRetry = ({ code, message }: { readonly code: string; readonly message: string }): void =>
    void process.stderr.write(`${escapeControls(`${code}: ${message}`)} Trying again.\n`);
  if (options.lapsed === true) return network.lapsed({ after, follow: options.follow, onRetry });
  if (options.follow === true) return network.follow({ ...query, after, onRetry, onWarning });
  if (last === undefined) return network.list({ ...query, after: after ?? BEGINNING, onWarning });
  const newest: FinalOutcome[] = [];
  for await (const outcome of network.list({ ...query, onWarning })) if (newest.push(outcome) === last) break;
  return newest.reverse();
}

async function print(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}

/** The fields have the names of the API. */
function jsonLine({ decidedMs, expiryMs, salt, ...outcome }: FinalOutcome): string {
  const decideTime = new Date(decidedMs).toISOString();
  const made = salt && { salt: Buffer.from(salt).toString('base64'), expireTime: new Date(expiryMs!).toISOString() };
  const plain = outcome.plain && { ...outcome.plain, salt: Buffer.from(outcome.plain.salt).toString('base64') };
  return `${escapeControls(JSON.stringify({ ...outcome, plain, decideTime, ...made }))}\n`;
}

/** Control characters are written as in JSON, because a file or a pipe may end at a terminal too. */
function cellsOf(outcome: FinalOutcome, columns: readonly string[]): Record<string, string> {
  const { decidedMs, record, plain, votes: _, ...fields } = outcome;
  const time = new Date(decidedMs).toISOString();
  const key = exportedKey(outcome.plainKey ?? outcome.key ?? '');
  const data = JSON.stringify((plain?.record ?? record)?.data);
  const cells = { ...fields, ...answerCells(outcome, columns), time, key, data };
  return Object.fromEntries(Object.entries(cells).map(([name, value]) => [name, escapeControls(String(value ?? ''))]));
}

/** Commander keeps the last of several values, and the list would lack the decisions of the others. */
function single<Value>(name: string, parse: (text: string) => Value): (text: string, previous?: Value) => Value {
  return (text, previous) => {
    if (previous === undefined) return parse(text);
    throw new UsageError('LIST_FILTER', `--${name} takes one value: run the command once for each.`);
  };
}

function decisionOf(text: string): OutcomeDecision {
  if (DECISIONS.includes(text.toLowerCase())) return text.toUpperCase() as OutcomeDecision;
  throw new UsageError('LIST_FILTER', `--decision takes one of ${DECISIONS.join(', ')}, not ${JSON.stringify(text)}.`);
}

function requireCursor(text: string): void {
  try {
    parseCursor(text);
  } catch (error) {
    throw new UsageError('CURSOR_INVALID', (error as Error).message);
  }
}
