/** `pq store`: checks or exports the store of a stopped validator. Only `give-up` changes it. */

import { type Command, Option } from 'commander';
import { UsageError } from '../../common/errors.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { readGenesis as genesisOfHome, version1Genesis } from '../../home/home.ts';
import { checkStore } from '../../node/check/check-store.ts';
import type { StoreReport } from '../../node/check/store-report.ts';
import { EXIT, type ExitCode, withExitCode } from '../exit.ts';
import { readGenesis, readGenesisToRead } from '../network.ts';
import { integer } from '../options.ts';
import { reportLines } from '../ui/store-report.ts';
import { Terminal } from '../ui/terminal.ts';
import { exportArchive } from './archive-export.ts';
import { addGiveUpCommand } from './give-up.ts';
import { EXPORT_KINDS, type ExportKind, type ExportOptions, exportStore } from './store-export.ts';

interface HomeOptions {
  readonly home: string;
  readonly genesis?: string;
}

interface CheckOptions extends HomeOptions {
  readonly json?: boolean;
}

interface ExportFlags extends HomeOptions, Omit<ExportOptions, 'genesis'> {
  readonly archive?: boolean;
}

const HOME = ['--home <folder>', 'home of the validator, e.g. .pq/testnet/node-1'] as const;
const GENESIS = ['--genesis <file>', 'genesis document; default: the one in the home'] as const;

export function addStoreCommand(program: Command): void {
  const store = program
    .command('store')
    .description('check or export the store of a stopped validator, or give up lost history');
  store
    .command('check')
    .description(
      'check the whole store: checksums, log against index, every digest and signature, the history executed again, and the archive',
    )
    .requiredOption(...HOME)
    .option(...GENESIS)
    .option('--json', 'print one JSON object')
    .action(withExitCode(runCheck));
  const index = (name: string) => integer(name, 1, Number.MAX_SAFE_INTEGER);
  store
    .command('export')
    .description('write commits with their blocks, decisions and certificates as NDJSON, one object a line')
    .requiredOption(...HOME)
    .option(...GENESIS)
    .option('--from <commit>', 'first commit; default: the first that is kept', index('from'))
    .option('--to <commit>', 'last commit; default: the last', index('to'))
    .option('--only <kinds>', `some of ${EXPORT_KINDS.join(',')}, separated by commas`, kinds, [...EXPORT_KINDS])
    .addOption(
      new Option(
        '--archive',
        'write the decisions of the archive with their proofs instead; also reads a backup',
      ).conflicts('only'),
    )
    .option('--out <file>', 'file to write; default: standard output')
    .action(async (options: ExportFlags) => {
      requireOutput(options.out, 'export of a store');
      if (options.archive === true)
        return exportArchive(options, (text) => new Terminal(process.stderr, process.env).line(text));
      const file = options.genesis ?? version1Genesis(options.home);
      const genesis = await (file === undefined ? genesisOfHome(options.home) : readGenesisToRead(file));
      await exportStore({ ...options, genesis });
    });
  addGiveUpCommand(store);
}

/** Exit code 0: the store is whole; 1: it is damaged, and the report says where; 2: it cannot be read. */
async function runCheck(options: CheckOptions): Promise<ExitCode> {
  const genesis = await (options.genesis === undefined ? genesisOfHome(options.home) : readGenesis(options.genesis));
  const status = new Terminal(process.stderr, process.env);
  // Shown on a terminal only. Elsewhere the status lines would stay, and mix with the report.
  const onProgress = (what: string) => (process.stderr.isTTY ? status.status(what, performance.now()) : undefined);
  let report: StoreReport;
  try {
    report = await checkStore({ home: options.home, genesis, onProgress });
  } finally {
    status.clearStatus();
  }
  const code = report.ok ? EXIT.OK : EXIT.NEGATIVE;
  // Set before the output begins, because the reader of the output may close it early.
  process.exitCode = code;
  const terminal = new Terminal(process.stdout, process.env);
  if (options.json === true) terminal.line(JSON.stringify(report, null, 2));
  else for (const line of reportLines(terminal, report)) terminal.line(line);
  return code;
}

/** Throws `USAGE_KIND`. */
function kinds(text: string): ExportKind[] {
  return text.split(',').map((name) => {
    const kind = EXPORT_KINDS.find((known) => known === name.trim());
    if (kind !== undefined) return kind;
    const what = `--only takes some of ${EXPORT_KINDS.join(',')}, not ${JSON.stringify(name)}.`;
    throw new UsageError('USAGE_KIND', what);
  });
}
