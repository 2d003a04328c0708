/**
 * The certificate that a home makes for its API. The home has an authority of its own, which signs nothing else. Clients trust that
 * authority, so a renewed certificate needs no change at any client.
 */
import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { PqError } from '../common/errors.ts';
import { requireKeyOf } from '../crypto/tls-files.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile } from '../disk/replace-file.ts';

const DAY_MS = 86_400_000;
/** Apple's systems refuse a server's certificate that lasts more than 825 days. */
const CERTIFICATE_MS = 730 * DAY_MS;
const AUTHORITY_MS = 50 * 365 * DAY_MS;
/** Browsers and Python take no certificate with a post-quantum key yet. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const SECRET = { mode: 0o600 };

const newKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
const pemOf = (key: webcrypto.CryptoKey): string =>
  String(KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }));

/** Writes a new key and certificate for these hosts, and an authority if the home has none. Returns the certificate's end. Throws `API_TLS`. */
export async function issueApiCertificate(home: string, hosts: readonly string[], nowMs: number): Promise<Date> {
  // Only this function needs the library, which asks for the polyfill to be loaded first.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const paths = homePaths(home);
  // A client's clock may be behind.
  const notBefore = new Date(nowMs - DAY_MS);
  if (!existsSync(paths.apiAuthority)) {
    const keys = await newKeys();
    const id = await x509.SubjectKeyIdentifierExtension.create(keys.publicKey);
    const made = await x509.X509CertificateGenerator.createSelfSigned({
      name: `CN=pq authority ${id.keyId.slice(0, 16)}`,
      keys,
      signingAlgorithm: ALGORITHM,
      notBefore,
      notAfter: new Date(nowMs + AUTHORITY_MS),
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
        id,
      ],
    });
    mkdirSync(paths.apiTls, { recursive: true });
    replaceFile(paths.apiAuthorityKey, pemOf(keys.privateKey), SECRET);
    replaceFile(paths.apiAuthority, `${made.toString('pem')}\n`);
  }
  const { pem, signingKey } = authorityOf(home);
  const authority = new x509.X509Certificate(pem);
  const keys = await newKeys();
  const notAfter = new Date(nowMs + CERTIFICATE_MS);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: 'CN=pq API',
    issuer: authority.subjectName,
    publicKey: keys.publicKey,
    signingKey,
    signingAlgorithm: ALGORITHM,
    notBefore,
    notAfter,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(hosts.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }))),
      await x509.AuthorityKeyIdentifierExtension.create(authority.publicKey),
    ],
  });
  replaceFile(paths.apiKey, pemOf(keys.privateKey), SECRET);
  replaceFile(paths.apiCert, `${certificate.toString('pem')}\n`);
  return notAfter;
}

function authorityOf(home: string): { readonly pem: string; readonly signingKey: webcrypto.CryptoKey } {
  const { apiAuthority, apiAuthorityKey } = homePaths(home);
  try {
    const pem = readFileSync(apiAuthority, 'utf8');
    const key = readFileSync(apiAuthorityKey, 'utf8');
    requireKeyOf(pem, apiAuthorityKey, key);
    return { pem, signingKey: createPrivateKey(key).toCryptoKey(ALGORITHM, false, ['sign']) };
  } catch (cause) {
    const message = `The home's authority cannot be used (${(cause as Error).message}). Copy ${apiAuthority} and its key from a backup. Or delete that file: each client then needs a new profile.`;
    throw new PqError('API_TLS', message, { home }, cause);
  }
}
