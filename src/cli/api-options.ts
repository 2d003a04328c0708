/** Options of commands that serve a node's API. */
import type { Command } from 'commander';
import { type Api, openApi } from '../api/server.ts';
import { stderrLog } from '../node/log.ts';
import { UsageError } from './exit.ts';
import { readTextSync } from './files.ts';
import { addSpelling, collect } from './options.ts';

export interface ApiCommandOptions {
  readonly api?: { readonly host?: string; readonly port: number };
  readonly apiTokenFile?: string;
  readonly apiOrigin: readonly string[];
}

export function addApi(command: Command): Command {
  return addSpelling(command, '--api-origins <url>', 'api-origin')
    .option(
      '--api <[host:]port>',
      'serve the API at this address: HTTP, gRPC, events, metrics (docs/api.md)',
      apiAddress,
    )
    .option('--api-token-file <file>', 'file with the token that programs must send; required beyond the loopback')
    .option(
      '--api-origin <url>',
      'let web pages of this origin call the API; may be given several times',
      collect(String),
      [],
    );
}

/**
 * Opens the API that the options ask for, runs a command with it, and closes it afterwards. Without `--api` there is no API.
 * Throws `USAGE_API`, the codes of {@link openApi}, and the errors of reading a file.
 */
export async function withApi<Result>(
  { api: address, apiTokenFile, apiOrigin }: ApiCommandOptions,
  run: (api: Api | undefined) => Promise<Result>,
): Promise<Result> {
  if (address === undefined) {
    if (apiTokenFile === undefined && apiOrigin.length === 0) return run(undefined);
    throw new UsageError('USAGE_API', 'There is no API without --api PORT: add it.');
  }
  const token = apiTokenFile === undefined ? undefined : readTextSync(apiTokenFile).trim();
  const api = await openApi({ ...address, token, origins: apiOrigin, log: stderrLog });
  try {
    return await run(api);
  } finally {
    await api.close();
  }
}

/** [HOST:]PORT, with brackets around an IPv6 address. Throws `USAGE_ENDPOINT`. */
export function apiAddress(text: string): { readonly host?: string; readonly port: number } {
  const [, host, digits] = /^(?:(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):)?(\d{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  if (port <= 65_535) return { ...(host !== undefined && { host: host.replace(/^\[|\]$/g, '') }), port };
  throw new UsageError('USAGE_ENDPOINT', `--api takes PORT or HOST:PORT, such as 8101, not ${JSON.stringify(text)}.`);
}
