/** A profile is the one file that a client needs. `pq clients add --out` writes it. */
import { readFileSync, statSync } from 'node:fs';
import { PqError, UsageError } from '../../common/errors.ts';
import { isJsonObject, parseUserJson } from '../../common/json.ts';
import { decodeText } from '../../common/text.ts';
import { type ClientCertificate, fetchTrusting } from './certificate-fetch.ts';
import type { Fetch } from './http-node.ts';

export const PROFILE_FORMAT = 'pq-profile/1';
/** Most of it is the genesis document, which may have 16 MiB. */
const MAX_PROFILE_BYTES = 17 * 1024 * 1024;

/** The content of the file that `pq clients add --out` writes. */
export interface Profile {
  readonly format: 'pq-profile/1';
  /** The API of the client's own member. */
  readonly url: string;
  readonly token: string;
  /** The only certificates that the client trusts, in PEM format. An API without TLS has none. */
  readonly certificate?: string;
  readonly genesis: object;
}

/** Takes a file or its parsed content. Throws `CLIENT_PROFILE`. No error quotes the content, because it has a token. @internal */
export function readProfile(source: string | Profile): Profile {
  const name = typeof source === 'string' ? source : 'The profile';
  const refuse = (problem: string): never => {
    throw new UsageError('CLIENT_PROFILE', `${name} ${problem}. Use the file that pq clients add --out has written.`);
  };
  const value = typeof source === 'string' ? contentOf(source, refuse) : source;
  if (!isJsonObject(value) || value.format !== PROFILE_FORMAT) return refuse(`lacks the format ${PROFILE_FORMAT}`);
  const { url, token, certificate, genesis } = value;
  if (typeof url !== 'string' || !URL.canParse(url)) return refuse('has no URL');
  if (typeof token !== 'string' || !/^[!-~]+$/.test(token)) return refuse('has no token');
  if (!isJsonObject(genesis)) return refuse('has no genesis document');
  const hasCertificate = typeof certificate === 'string' && certificate.includes('-----BEGIN CERTIFICATE-----');
  if (hasCertificate !== (new URL(url).protocol === 'https:'))
    return refuse(hasCertificate ? 'has a certificate, but no https in its URL' : 'has no certificate');
  return { format: PROFILE_FORMAT, url, token, ...(hasCertificate && { certificate }), genesis };
}

function contentOf(file: string, refuse: (problem: string) => never): unknown {
  try {
    if (statSync(file).size <= MAX_PROFILE_BYTES) return parseUserJson(decodeText(readFileSync(file), file));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return refuse(
      error instanceof SyntaxError || error instanceof PqError ? 'is not JSON' : `cannot be read (${code})`,
    );
  }
  return refuse('is too large');
}

/** Undefined for an API without TLS. Throws `API_CLIENT_CERT`. @internal */
export function fetchOfProfile({ certificate }: Profile, client?: ClientCertificate): Fetch | undefined {
  return certificate === undefined ? undefined : fetchTrusting(certificate, client);
}
