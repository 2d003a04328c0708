/** The address of `pq signer`, and the files with which both sides authenticate over TLS. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { PqError } from '../errors.ts';

/** `unix:PATH` on the same machine, or `tls:HOST:PORT`. */
export type SignerAddress = `unix:${string}` | `tls:${string}`;

/** Options of `node:tls`, with files in PEM format. The package's declarations must not need the types of Node.js. */
type TlsFiles = Readonly<Record<'cert' | 'key' | 'ca', string>> & { readonly minVersion: 'TLSv1.3' };

/** The shortest limit of the systems, which is that of macOS. Some versions of Node.js cut a longer path without an error. */
const SOCKET_PATH_BYTES_MAX = 103;
const TLS_ADDRESS = /^tls:(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9][A-Za-z0-9._-]*)):(\d{1,5})$/;

/** Throws `SIGNER_ADDRESS`. */
export function parseAddress(
  text: string,
): { readonly path: string } | { readonly host: string; readonly port: number } {
  if (/^unix:./.test(text)) {
    const path = text.slice('unix:'.length);
    if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return { path };
    const message = `The path of a socket may have ${SOCKET_PATH_BYTES_MAX} bytes: choose a shorter one than ${path}.`;
    throw new PqError('SIGNER_ADDRESS', message, { address: text });
  }
  const [, bracketed, name, digits] = TLS_ADDRESS.exec(text) ?? [];
  const port = Number(digits);
  if (port >= 1 && port <= 65_535) return { host: bracketed ?? name!, port };
  const message = `The address of a signer is unix:PATH or tls:HOST:PORT, not ${JSON.stringify(text)}.`;
  throw new PqError('SIGNER_ADDRESS', message, { address: text });
}

/** Returns the text if it is an address. Throws `SIGNER_ADDRESS`. */
export function signerAddress(text: string): SignerAddress {
  parseAddress(text);
  return text as SignerAddress;
}

/** Reads this side's certificate and key, and the authority of the other side. No other authority is trusted. Throws `SIGNER_TLS`. */
export function tlsOptions(folder: string | undefined): TlsFiles {
  if (folder === undefined) {
    const message =
      'An address with tls: needs a folder with tls.crt, tls.key and ca.crt. Give --tls to the signer, and --signer-tls to the validator.';
    throw new PqError('SIGNER_TLS', message);
  }
  try {
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
    const options = { cert: read('tls.crt'), key: read('tls.key'), ca: read('ca.crt'), minVersion: 'TLSv1.3' } as const;
    // Node.js would take a ca.crt without any certificate silently.
    if (!options.ca.includes('-----BEGIN CERTIFICATE-----')) throw new Error('ca.crt has no certificate');
    createSecureContext(options);
    return options;
  } catch (cause) {
    const message = `${folder} must have tls.crt, tls.key and ca.crt in PEM format: ${(cause as Error).message}`;
    throw new PqError('SIGNER_TLS', message, { folder }, cause);
  }
}
