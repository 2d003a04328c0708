/** Makes the profile of a client from the settings of a home. */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import type { Command } from 'commander';
import { PROFILE_FORMAT, type Profile, readProfile } from '../../client/http/profile.ts';
import { UsageError } from '../../common/errors.ts';
import { CERTIFICATE } from '../../crypto/tls-files.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceJsonFile } from '../../disk/replace-file.ts';
import { formatEndpoint } from '../../qzmq/endpoint.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { parseSettings } from '../../validator/settings.ts';
import { readGenesis } from '../network.ts';
import { apiHostOf, isOwnCertificate } from './api-address.ts';
import { entryOfHome } from './entry.ts';
import { runningSettings } from './running.ts';

export interface ProfileOptions {
  readonly home: string;
  readonly out?: string;
  readonly url?: string;
  readonly trust?: string;
}

export function addProfileOptions(command: Command): Command {
  return command
    .option('--out <file>', 'write a profile with the URL, the token, the certificate and the genesis document')
    .option('--url <url>', "the URL in the profile; default: the API's address")
    .option('--trust <file>', "PEM file with the authority of your own certificate, or of a proxy's");
}

/**
 * Returns the function that hands out a new token, and gives a sentence about it. Call this first, so that a refusal changes no client.
 * Throws `USAGE_CLIENT`, `FILE_OUT` and the errors of the files.
 */
export async function tokenWriter(options: ProfileOptions): Promise<(token: string) => string> {
  const { out } = options;
  if (out === undefined) {
    if ((options.url ?? options.trust) !== undefined) refuse('--url and --trust are for a profile: add --out FILE.');
    return (token) => {
      process.stdout.write(`${token}\n`);
      return 'Keep its token secret; it cannot be shown again.';
    };
  }
  requireOutput(out, 'profile');
  const { profile, note } = await draftOf(options);
  return (token) => {
    replaceJsonFile(out, { ...profile, token }, { mode: 0o600 });
    return `${out} has all that it needs to call ${profile.url}. Keep that file secret.${note}`;
  };
}

async function draftOf({ home, url: given, trust }: ProfileOptions): Promise<{ profile: Profile; note: string }> {
  const paths = homePaths(home);
  if (!existsSync(paths.genesis)) refuse(`${home} has no genesis document yet: start its validator first.`);
  const { api, apiCert } = runningSettings(home) ?? parseSettings(givenSettings(home, {}, process.env, { needed: [] }));
  if (api === undefined) refuse(`${home} has no API: give it one with pq keys certificate --api HOST:PORT.`);
  const host = apiHostOf(api, (await entryOfHome(home)).endpoint);
  const url = given ?? `${apiCert ? 'https' : 'http'}://${formatEndpoint({ host, port: api.port })}`;
  if (!URL.canParse(url) || !/^https?:\/\//.test(url)) refuse('--url must be like https://alice.example:8080.');
  const draft = { format: PROFILE_FORMAT, url, token: 'none', genesis: await readGenesis(paths.genesis) } as const;
  if (url.startsWith('http:')) {
    if (apiCert ?? trust) refuse(`${url} has no TLS: give a URL with https.`);
    return { profile: readProfile(draft), note: '' };
  }
  const authority = trust ?? (apiCert && isOwnCertificate(home, apiCert) ? paths.apiAuthority : undefined);
  const file = authority ?? apiCert ?? refuse("The API has no certificate: name the proxy's authority with --trust.");
  // The file may have a private key too.
  const all = readTextSync(file).match(CERTIFICATE) ?? refuse(`${file} has no certificate in PEM format.`);
  if (trust === undefined) requireName(apiCert!, new URL(url).hostname.replace(/^\[|\]$/g, ''));
  const certificate = `${(authority === undefined ? all.slice(0, 1) : all).join('\n')}\n`;
  const note = ` It trusts only the present ${file}. For a profile that outlasts a renewal, name its authority with --trust.`;
  return { profile: readProfile({ ...draft, certificate }), note: authority === undefined ? note : '' };
}

function requireName(file: string, host: string): void {
  const certificate = new X509Certificate(readTextSync(file));
  if (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) return;
  refuse(`${file} is for ${certificate.subjectAltName ?? certificate.subject}, and not for ${host}: give --url.`);
}

function refuse(message: string): never {
  throw new UsageError('USAGE_CLIENT', message);
}
