/** PEM files that are renewed while a process runs, and the warning before a certificate expires. The API and the signer's link use both. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';

const DAY_MS = 86_400_000;
/** The alert PqTlsCertificateExpires has the same number. Issuers of 90-day certificates renew before that. */
const WARNING_DAYS = 21;
const LOOK_EVERY_MS = 60_000;
export const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** The time when the first certificate of a file expires. */
export interface Expiry {
  /** The label of the metric. Those that end in `-ca` are lists of trusted certificates. */
  readonly use: 'api' | 'api-client-ca' | 'signer-link' | 'signer-link-ca' | 'signer';
  /** A path, or other words that complete "a certificate in". */
  readonly place: string;
  readonly atMs: number;
}

/** The content of some files, which is loaded again when one of them has changed. */
export class RenewedFiles<Content> {
  readonly #paths: readonly string[];
  readonly #load: () => Content;
  readonly #onUnusable: (message: string) => void;
  #version: string;
  #content: Content;

  /** Throws the errors of `load`. Later ones go to `onUnusable`, because a renewal may have written one of two files so far. */
  constructor(paths: readonly string[], load: () => Content, onUnusable: (message: string) => void) {
    this.#paths = paths;
    this.#load = load;
    this.#onUnusable = onUnusable;
    this.#version = this.#versionNow();
    this.#content = load();
  }

  /** The newest usable content. It is the same object until the files change. */
  current(): Content {
    const version = this.#versionNow();
    if (version === this.#version) return this.#content;
    this.#version = version;
    try {
      this.#content = this.#load();
    } catch (error) {
      this.#onUnusable(`${(error as Error).message} The earlier files stay in use.`);
    }
    return this.#content;
  }

  /** Kubernetes renews a Secret by turning a link to other files, which may have the same time. */
  #versionNow(): string {
    const versionOf = (path: string): string => {
      try {
        const { ino, ctimeMs, size } = statSync(path);
        return `${ino} ${ctimeMs} ${size}`;
      } catch {
        return 'missing';
      }
    };
    return this.#paths.map(versionOf).join();
  }
}

/** Throws if `pem` has no certificate, or a damaged one. Node.js would ignore both, and trust the public authorities for an empty file. */
export function expiryOf(use: Expiry['use'], path: string, pem: string): Expiry {
  const ends = (pem.match(CERTIFICATE) ?? []).map((text) => new X509Certificate(text).validToDate.getTime());
  if (ends.length === 0) throw new Error(`${path} has no certificate`);
  return { use, place: path, atMs: Math.min(...ends) };
}

/** Throws unless `key` belongs to the certificate. Node.js accepts a key of another algorithm, and then fails each handshake. */
export function requireKeyOf(certificate: string, keyPath: string, key: string): void {
  if (!key.includes('PRIVATE KEY-----')) throw new Error(`${keyPath} has no private key`);
  if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey({ key, passphrase: '' })))
    throw new Error(`${keyPath} is not the key of the certificate`);
}

/** Null while the certificate has more than {@link WARNING_DAYS} left. */
export function expiryWarning({ place, atMs }: Expiry, nowMs: number): string | null {
  if (atMs - nowMs > WARNING_DAYS * DAY_MS) return null;
  const when = `${atMs < nowMs ? 'expired' : 'expires'} at ${new Date(atMs).toISOString()}`;
  return `A certificate in ${place} ${when}. Renew it, or remove it if it was replaced: see "Renew certificates" in docs/deploy.md.`;
}

/** Logs each warning at once, and then daily. Returns the function that stops it. */
export function watchExpiry(
  expiries: () => readonly Expiry[],
  log: (line: { level: 'warn'; code: string; message: string }) => void,
): () => void {
  let loggedMs = new Map<string, number>();
  const look = (): void => {
    const nowMs = Date.now();
    loggedMs = new Map([...loggedMs].filter(([, ms]) => nowMs - ms < DAY_MS));
    for (const expiry of expiries()) {
      const message = expiryWarning(expiry, nowMs);
      if (message === null || loggedMs.has(message)) continue;
      loggedMs.set(message, nowMs);
      log({ level: 'warn', code: 'TLS_EXPIRY', message });
    }
  };
  look();
  const timer = setInterval(look, LOOK_EVERY_MS).unref();
  return () => clearInterval(timer);
}
