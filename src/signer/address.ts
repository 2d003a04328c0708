/** The address of `pq signer`. */
import { PqError } from '../common/errors.ts';

/** `unix:PATH` on the same machine, or `tls:HOST:PORT`. */
export type SignerAddress = `unix:${string}` | `tls:${string}`;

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
