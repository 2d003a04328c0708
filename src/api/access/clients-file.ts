/** The file `clients.json` of a home. It has the named clients, with hashes in place of their tokens. */
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fchmodSync,
  fsyncSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { toHex } from '../../bytes.ts';
import { identityOfToken } from '../../client/token.ts';
import { sha3_256, utf8 } from '../../crypto/bytes.ts';
import { PqError } from '../../errors.ts';
import { decodeText } from '../../text.ts';
import { ROLES, type Role } from './rules.ts';

const VERSION = 1;
const MAX_CLIENTS = 10_000;
const TOKEN_BYTES = 32;
/** The file has no secrets, and the validator may run as another user than `pq clients`. */
const FILE_MODE = 0o644;
/** Names appear in logs, metrics and answers. */
const NAME = /^[a-z0-9][a-z0-9._@-]{0,63}$/i;
const HASH = /^[0-9a-f]{64}$/;
const SECRET_PREFIX = utf8('pq/client-secret/1');
const SESSION_PREFIX = utf8('pq/page-session/1');

/** The values by which a node recognises a token. Neither the token nor its cookie can be computed from them. */
export interface Fingerprints {
  readonly tokenHash: string;
  readonly cookieHash: string;
  /** The id of the token's QZMQ identity. */
  readonly nodeId: string;
}

export interface NamedClient extends Fingerprints {
  readonly name: string;
  readonly roles: readonly Role[];
}

export function clientsFile(home: string): string {
  return join(home, 'clients.json');
}

/** The prefix lets scanners for secrets recognise a token. */
export function newToken(): string {
  return `pq_${randomBytes(TOKEN_BYTES).toString('hex')}`;
}

export function hashOf(secret: string): string {
  return toHex(sha3_256(SECRET_PREFIX, utf8(secret)));
}

/** The value of the page's cookie. The token cannot be computed from it. */
export function cookieOf(token: string): string {
  return toHex(sha3_256(SESSION_PREFIX, sha3_256(utf8(token))));
}

export function fingerprintsOf(token: string): Fingerprints {
  const nodeId = toHex(identityOfToken(token).nodeId);
  return { tokenHash: hashOf(token), cookieHash: hashOf(cookieOf(token)), nodeId };
}

/** The clients of a home; none if it has no such file. Throws `CLIENTS_FILE`. */
export function readClients(home: string): NamedClient[] {
  const path = clientsFile(home);
  try {
    const { version, clients } = JSON.parse(decodeText(readFileSync(path), path));
    if (version !== VERSION) throw new Error(`its version is not ${VERSION}`);
    if (!Array.isArray(clients) || !clients.every(isClient)) throw new Error('a client is not complete');
    return clients;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
    const message = `Cannot read ${path} (${(cause as Error).message}). Repair it, or delete it and add the clients again.`;
    throw new PqError('CLIENTS_FILE', message, { path }, cause);
  }
}

/** Adds a client, and returns its token. Throws `CLIENTS_NAME`, `CLIENTS_EXISTS`, `CLIENTS_FULL`, `CLIENTS_LOCKED`, `CLIENTS_FILE`. */
export function addClient(home: string, name: string, roles: readonly Role[]): string {
  if (!NAME.test(name)) {
    const message = `A client's name has 1 to 64 characters of a-z A-Z 0-9 . _ @ - and begins with a letter or digit.`;
    throw new PqError('CLIENTS_NAME', message);
  }
  const token = newToken();
  const added = { name, roles: ROLES.filter((role) => roles.includes(role)), ...fingerprintsOf(token) };
  change(home, (clients) => {
    const same = clients.find((client) => client.name.toLowerCase() === name.toLowerCase());
    if (same !== undefined) {
      throw new PqError(
        'CLIENTS_EXISTS',
        `There is a client ${same.name} already: choose another name, or remove it first.`,
      );
    }
    if (clients.length >= MAX_CLIENTS) {
      throw new PqError('CLIENTS_FULL', `A home has at most ${MAX_CLIENTS} clients: remove some.`);
    }
    return [...clients, added];
  });
  return token;
}

/** Throws `CLIENTS_UNKNOWN`, `CLIENTS_LOCKED`, `CLIENTS_FILE`. */
export function removeClient(home: string, name: string): void {
  change(home, (clients) => {
    if (clients.some((client) => client.name === name)) return clients.filter((client) => client.name !== name);
    throw new PqError(
      'CLIENTS_UNKNOWN',
      `There is no client ${JSON.stringify(name)}: pq clients list shows the names.`,
    );
  });
}

/** The new file is also the lock. Without a lock, a command that adds a client could bring back one that another command removes. */
function change(home: string, edit: (clients: NamedClient[]) => NamedClient[]): void {
  // A link stays a link. Otherwise a client that is removed later at its target, such as a Kubernetes Secret, would stay valid here.
  const path = existsSync(clientsFile(home)) ? realpathSync(clientsFile(home)) : clientsFile(home);
  const next = `${path}.new`;
  const file = openNew(next);
  try {
    writeFileSync(file, `${JSON.stringify({ version: VERSION, clients: edit(readClients(home)) }, null, 2)}\n`);
    fchmodSync(file, FILE_MODE);
    fsyncSync(file);
    renameSync(next, path);
  } catch (error) {
    rmSync(next, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  // A removed client must not come back after a power failure. Windows cannot sync a folder.
  if (process.platform === 'win32') return;
  const folder = openSync(dirname(path), 'r');
  fsyncSync(folder);
  closeSync(folder);
}

function openNew(path: string): number {
  try {
    return openSync(path, 'wx', FILE_MODE);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'EROFS') {
      const message = `${dirname(path)} is read-only. Change the clients where they come from, such as a Kubernetes Secret.`;
      throw new PqError('CLIENTS_READ_ONLY', message, { path }, cause);
    }
    if (code !== 'EEXIST') throw cause;
    const message = `Another command changes the clients: try again. If none runs, delete ${path}.`;
    throw new PqError('CLIENTS_LOCKED', message, { path }, cause);
  }
}

function isClient(value: Partial<NamedClient> | null): value is NamedClient {
  const { name, roles, tokenHash, cookieHash, nodeId } = value ?? {};
  const hasRoles = Array.isArray(roles) && roles.every((role) => ROLES.includes(role));
  const hasHashes = [tokenHash, cookieHash, nodeId].every((hash) => typeof hash === 'string' && HASH.test(hash));
  return typeof name === 'string' && NAME.test(name) && hasRoles && hasHashes;
}
