/** The files with which the validator and the signer authenticate over TLS, and the signer's list of callers. */
import type { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { PqError } from '../common/errors.ts';
import { type Expiry, expiryOf, RenewedFiles, requireKeyOf } from '../crypto/tls-files.ts';

const FILES = ['tls.crt', 'tls.key', 'ca.crt'];
const FINGERPRINT = /^(?:[0-9a-f]{2}:?){32}$/i;

export interface LinkTls {
  /** Options of `node:tls`. No other authority than `ca` is trusted. */
  readonly options: Readonly<Record<'cert' | 'key' | 'ca', string>> & { readonly minVersion: 'TLSv1.3' };
  readonly expiries: readonly Expiry[];
}

/** This side's certificate and key, and the authority of the other side. Throws `SIGNER_TLS`; later ones go to `onUnusable`. */
export function openLinkTls(folder: string | undefined, onUnusable: (error: PqError) => void): RenewedFiles<LinkTls> {
  if (folder === undefined) {
    const message =
      'An address with tls: needs a folder with tls.crt, tls.key and ca.crt. Give --tls to the signer, and --signer-tls to the validator.';
    throw new PqError('SIGNER_TLS', message);
  }
  const paths = FILES.map((name) => join(folder, name)) as [cert: string, key: string, ca: string];
  const load = (): LinkTls => {
    try {
      const [cert, key, ca] = paths.map((path) => readFileSync(path, 'utf8')) as typeof paths;
      const expiries = [expiryOf('signer-link', paths[0], cert), expiryOf('signer-link-ca', paths[2], ca)];
      const options = { cert, key, ca, minVersion: 'TLSv1.3' } as const;
      requireKeyOf(cert, paths[1], key);
      createSecureContext(options);
      return { options, expiries };
    } catch (cause) {
      const message = `${folder} must have tls.crt, tls.key and ca.crt in PEM format: ${(cause as Error).message}.`;
      throw new PqError('SIGNER_TLS', message, { folder }, cause);
    }
  };
  return new RenewedFiles(paths, load, (message) => onUnusable(new PqError('SIGNER_TLS', message, { folder })));
}

/** Returns the text if it can name a caller. Throws `SIGNER_TLS`. */
export function callerName(text: string): string {
  // OpenSSL takes a name with a leading dot for all names of that domain.
  if (/^[^.*\s][^*\0]*$/.test(text)) return text;
  const message = `A caller is one whole name or a SHA-256 fingerprint, not ${JSON.stringify(text)}.`;
  throw new PqError('SIGNER_TLS', message);
}

/** `caller` is a SHA-256 fingerprint, or a DNS name. The common name counts only in a certificate without DNS names. */
export function isCaller(certificate: X509Certificate, caller: string): boolean {
  if (!FINGERPRINT.test(caller)) return certificate.checkHost(caller, { wildcards: false }) !== undefined;
  return certificate.fingerprint256.replaceAll(':', '') === caller.replaceAll(':', '').toUpperCase();
}
