/** `pq keys certificate`: renews the certificate that a home has made for its API, or makes the first one. */
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { UsageError } from '../../../common/errors.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { readTextSync } from '../../../disk/input-file.ts';
import { replaceFile } from '../../../disk/replace-file.ts';
import { givenSettings } from '../../../validator/given-settings.ts';
import { parseSettings } from '../../../validator/settings.ts';
import { API_OPTION, certify, isOwnCertificate, OWN_CERTIFICATE } from '../../operator/api-address.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { runningSettings } from '../../operator/running.ts';
import { Terminal } from '../../ui/terminal.ts';
import { withSettings } from './init.ts';

export function defineCertificate(command: Command): void {
  command
    .description("renew the certificate of the API, or make the first one; the clients' profiles stay valid")
    .option(...API_OPTION)
    .action(renew);
}

async function renew({ home, api: address }: { readonly home: string; readonly api?: string }): Promise<void> {
  const { endpoint } = await entryOfHome(home);
  const { api, apiCert } = parseSettings(givenSettings(home, { api: address }, process.env, { needed: [] }));
  const other = [apiCert, runningSettings(home)?.apiCert].find((file) => file && !isOwnCertificate(home, file));
  if (other !== undefined) {
    const message = `The API has your own certificate, ${other}: replace that file to renew it. For one that the home makes, first remove apiCert and apiKey from the settings, and stop the validator.`;
    throw new UsageError('USAGE_API', message, { home });
  }
  if (api === undefined)
    throw new UsageError('USAGE_API', `The settings of ${home} have no API: give --api HOST:PORT.`);
  const { config } = homePaths(home);
  const before = existsSync(config) ? readTextSync(config) : '';
  const added = { ...(address !== undefined && { api: address }), ...(apiCert === undefined && OWN_CERTIFICATE) };
  const text = withSettings(before, added);
  const made = await certify(home, api, endpoint);
  if (text !== before) replaceFile(config, text, { isPrivate: true });
  const next =
    text === before ? 'A running validator takes it by itself.' : `${config} has changed: restart the validator.`;
  new Terminal(process.stdout, process.env).line(`${made} ${next}`);
}
