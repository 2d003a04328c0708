/** The address under which clients call the API of a home, and the home's own certificate for it. */
import { resolve } from 'node:path';
import { UsageError } from '../../common/errors.ts';
import { isLoopback } from '../../common/plain-http.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { issueApiCertificate } from '../../home/api-certificate.ts';
import { isWildcard, requireEndpoint } from '../../qzmq/endpoint.ts';
import { IN_HOME } from '../../validator/setting-files.ts';
import { httpAddress } from '../../validator/setting-values.ts';
import type { Settings } from '../../validator/settings.ts';

type ApiAddress = NonNullable<Settings['api']>;

export const API_OPTION = [
  '--api <host:port>',
  'address of the API, for the settings and the certificate; with 0.0.0.0, clients call the host of the validator',
  (text: string): string => {
    if (httpAddress(text, '--api').port > 0) return text;
    throw new UsageError('USAGE_ENDPOINT', '--api needs a fixed port, such as alice.example:8080.');
  },
] as const;

/** The lines of config.yaml that name the home's own certificate. */
export const OWN_CERTIFICATE = { apiCert: IN_HOME + HOME_LAYOUT.apiCert, apiKey: IN_HOME + HOME_LAYOUT.apiKey };

export const isOwnCertificate = (home: string, file: string): boolean =>
  resolve(file) === resolve(homePaths(home).apiCert);

/** An API that listens on all interfaces is called at the host of the validator's `endpoint`. */
export function apiHostOf({ host = '127.0.0.1' }: ApiAddress, endpoint: string): string {
  return isWildcard(host) ? requireEndpoint(endpoint).host : host;
}

/** Makes or renews the home's certificate, and returns a sentence about it. Throws `API_TLS`. */
export async function certify(home: string, api: ApiAddress, endpoint: string): Promise<string> {
  const host = apiHostOf(api, endpoint);
  const local = isLoopback(host) || host !== api.host ? ['localhost', '127.0.0.1'] : [];
  const end = await issueApiCertificate(home, [...new Set([host, ...local])], Date.now());
  return `The API has a certificate for ${host} until ${end.toISOString().slice(0, 10)}.`;
}
