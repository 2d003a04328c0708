/** `pq clients assign`: gives a client its records back. */

import type { Command } from 'commander';
import { sendInParts } from '../../client/http/proxy-answers.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { EXIT } from '../exit.ts';
import { readText } from '../files.ts';
import { kindNamed } from '../kind-options.ts';
import { Terminal } from '../ui/terminal.ts';
import { runningAddress } from './running.ts';

const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** Records in one call. The validator votes between two calls. */
const RECORDS_PER_CALL = 100;
const CALL_MS = 30_000;

interface AssignOptions {
  readonly home: string;
  readonly file?: string;
  readonly kind?: string;
  readonly force?: boolean;
  readonly clientCert?: string;
}

interface JsonAnswer {
  readonly results: readonly { readonly code?: string; readonly message?: string }[];
}

export function defineAssign(command: Command): void {
  command
    .description('give a client its records back after a restore. The validator must run, with its API')
    .argument('<name>', 'name of the client')
    .argument('[records...]', 'ids of the records, or with --kind their keys')
    .option('--file <file>', 'file with one id or key on each line; - is standard input')
    .option('--kind <kind>', 'the records are named by their keys, and have this kind', kindNamed)
    .option('--force', 'also records that another client or member has sent')
    .option('--client-cert <file>', 'PEM file with a client certificate and its key, if the API asks for one')
    .action(assign);
}

async function assign(client: string, named: readonly string[], options: AssignOptions): Promise<void> {
  const { home, file, kind, force } = options;
  const lines = file === undefined ? [] : (await readText(file, MAX_FILE_BYTES)).split(/\r?\n/);
  const all = [...new Set([...named, ...lines])].filter((name) => name !== '');
  if (all.length === 0) throw new UsageError('USAGE_CLIENT', 'Name the records: give their ids, or --file.');
  runningAddress(home);
  const { findTarget } = await import('../propose/target.ts');
  const { nodes } = await findTarget({ ...options, api: [] });
  const problems = new Terminal(process.stderr, process.env);
  let assigned = 0;
  const assign = async (records: readonly string[]): Promise<void> => {
    const { results } = await nodes[0]!.call<JsonAnswer>('AssignRecords', { client, records, kind, force }, CALL_MS);
    for (const [i, { code, message }] of results.entries()) {
      if (code === undefined) assigned += 1;
      else problems.line(harmless(`${records[i]}  ${code}: ${message}`));
    }
  };
  for (let from = 0; from < all.length; from += RECORDS_PER_CALL)
    await sendInParts(all.slice(from, from + RECORDS_PER_CALL), assign);
  new Terminal(process.stdout, process.env).line(
    `Assigned ${assigned} of ${plural(all.length, 'record')} to ${client}.`,
  );
  if (assigned < all.length) process.exitCode = EXIT.NEGATIVE;
}
