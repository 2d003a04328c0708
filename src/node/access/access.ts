/** This folder decides who a caller is, and which calls it may make. The API and the QZMQ port both use it. */

import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { MAX_CONNECTIONS } from '../../client/limits.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { ClientName } from '../../qzmq/shares.ts';
import type { Log } from '../log.ts';
import {
  clientsFile,
  type Fingerprints,
  fingerprintsOf,
  hashOf,
  type NamedClient,
  newToken,
  readClients,
  validTokensOf,
} from './clients-file.ts';
import { ROLES, type Role } from './rules.ts';
import type { Scoped, Submitter } from './scope.ts';

const MIN_TOKEN_LENGTH = 16;
/** Time between two looks at the file of clients. Calls look too, so this only delays the end of a removed client's streams. */
const LOOK_MS = 500;
/** Sessions of shares count down from here, because QZMQ counts its sessions up from 1. */
const FIRST_SESSION = -16;

export interface AccessOptions {
  /** The home whose named clients and own token are valid. */
  readonly home?: string | undefined;
  /** A token with all roles: at least 16 characters without spaces. */
  readonly token?: string | undefined;
  /** True for a validator with secret keys. Others ask for a credential only if they have a token or named clients. */
  readonly isClosed?: boolean | undefined;
  /** The API gives all roles to a caller without a valid token. The QZMQ port stays closed. */
  readonly openApi?: boolean | undefined;
  readonly log?: Log | undefined;
}

export interface Caller extends Submitter {
  /** Empty for a stranger at a closed port. */
  readonly roles: readonly Role[];
  readonly isSuspended?: true;
}

/** A token or the page's cookie, as a caller of the API shows it. */
export type Secret = { readonly token: string } | { readonly cookie: string };

type Holder = Fingerprints & Scoped & { readonly name?: string; readonly roles: readonly Role[] };

/** File with the token that commands with `--home` use. It has all roles. */
export function homeTokenFile(home: string): string {
  return homePaths(home).token;
}

/** The credentials of one node. Changes of its named clients take effect without a restart. */
export class Access {
  readonly #options: AccessOptions;
  readonly #shares = new BoundedMap<string, ClientName>(MAX_CONNECTIONS);
  readonly #listeners = new Set<() => void>();
  readonly #timer: NodeJS.Timeout | undefined;
  /** The tokens that have all roles. */
  readonly #tokens: Holder[] = [];
  /** The holders of tokens by `tokenHash`, `cookieHash` and `nodeId`. The keys are hashes, so the time of a search reveals nothing. */
  #holders = new Map<string, Holder>();
  /** The hashes of the tokens that are refused for now. */
  #suspended = new Set<string>();
  readonly #file: string;
  #version = '';
  /** True after a failed read of the file. The cause may pass without a change of the file, such as a lack of descriptors. */
  #isUnread = false;
  /** Stays true if the file of clients is deleted. */
  #isClosed: boolean;
  #lastSession = FIRST_SESSION;

  /** Throws `API_TOKEN_WEAK`, `CLIENTS_FILE`. */
  constructor(options: AccessOptions = {}) {
    const { home, token } = options;
    if (token !== undefined && (token.length < MIN_TOKEN_LENGTH || !/^[\x21-\x7e]+$/.test(token))) {
      const message = `A token has at least ${MIN_TOKEN_LENGTH} printable ASCII characters and no spaces: make one with openssl rand -hex 32.`;
      throw new PqError('API_TOKEN_WEAK', message);
    }
    this.#options = options;
    this.#file = clientsFile(home ?? '');
    // The version comes first, so that a file that appears during the start counts as a change.
    if (home !== undefined) this.#version = versionOf(this.#file);
    this.#isClosed = options.isClosed === true || token !== undefined || (home !== undefined && existsSync(this.#file));
    if (token !== undefined) this.#tokens.push({ ...fingerprintsOf(token), roles: ROLES });
    this.#index([]);
    if (home === undefined) return;
    this.#index(readClients(home).flatMap(holdersOf));
    this.#timer = setInterval(() => this.#look(this.#isUnread), LOOK_MS).unref();
  }

  /** Makes the home's token if there is none, and accepts it from now on. Call it when the home is ready for a start. */
  openHomeToken(): void {
    const file = homeTokenFile(this.#options.home!);
    let token = existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
    if (!isHomeToken(token)) {
      token = newToken();
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      replaceFile(file, `${token}\n`, { mode: 0o600 });
    }
    this.#tokens.push({ ...fingerprintsOf(token), roles: ROLES });
    this.#index([...this.#holders.values()]);
  }

  /** Refuses the tokens with these hashes, because the previous home may have removed them. */
  suspend(tokenHashes: readonly string[]): void {
    this.#suspended = new Set(tokenHashes);
    for (const listener of [...this.#listeners]) listener();
  }

  /** True if the API asks for a credential. */
  get isApiClosed(): boolean {
    return this.#options.openApi !== true && this.isQzmqClosed;
  }

  get isQzmqClosed(): boolean {
    if (!this.#isClosed) this.#look();
    return this.#isClosed;
  }

  /** The caller of an API request from this address. Undefined if the API asks for a credential, and no secret is valid. */
  atApi(host: string, secrets: readonly Secret[]): Caller | undefined {
    this.#look();
    for (const secret of secrets) {
      const isToken = 'token' in secret;
      const hash = hashOf(isToken ? secret.token : secret.cookie);
      const holder = this.#holders.get(hash);
      if (holder?.[isToken ? 'tokenHash' : 'cookieHash'] === hash) return this.#callerOf(holder, this.#shareOf(host));
    }
    return this.#isClosed && this.#options.openApi !== true ? undefined : { ...this.#shareOf(host), roles: ROLES };
  }

  /** The caller of a QZMQ session, which has proved the identity `nodeId` or none. */
  atQzmq(session: ClientName, nodeId: Uint8Array | undefined): Caller {
    if (!this.isQzmqClosed) return { ...session, roles: ROLES };
    if (nodeId === undefined) return { ...session, roles: [] };
    this.#look();
    const holder = this.#holders.get(toHex(nodeId));
    return holder === undefined ? { ...session, roles: [] } : this.#callerOf(holder, session);
  }

  /** The named client. Throws `CLIENTS_UNKNOWN`. */
  named(name: string): Caller {
    this.#look();
    const holder = this.#holders.values().find((each) => each.name === name);
    if (holder !== undefined) return this.#callerOf(holder, this.#shareOf(''));
    throw new PqError('CLIENTS_UNKNOWN', 'This node has no client with this name: pq clients list shows them.');
  }

  /** Calls `listener` after each change of the named clients, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** A named client has one share, whatever its addresses and ports. Behind a proxy, all clients have the same address. */
  #callerOf({ name, roles, scope, kinds, owner, tokenHash }: Holder, unnamed: ClientName): Caller {
    if (this.#suspended.has(tokenHash)) return { ...unnamed, roles: [], isSuspended: true };
    if (name === undefined) return { ...unnamed, roles };
    return { ...this.#shareOf(`client ${name}`), client: name, roles, scope, kinds, owner };
  }

  #shareOf(host: string): ClientName {
    const share = this.#shares.get(host) ?? { session: this.#lastSession--, host };
    this.#shares.set(host, share);
    return share;
  }

  #index(clients: readonly Holder[]): void {
    const keysOf = (holder: Holder) => [holder.tokenHash, holder.cookieHash, holder.nodeId];
    const holders = [...clients, ...this.#tokens];
    this.#holders = new Map(holders.flatMap((holder) => keysOf(holder).map((key) => [key, holder])));
  }

  /** Reads the file of clients again if it has changed, or as a retry. While it cannot be read, no named client is let in. */
  #look(isRetry = false): void {
    const { home, log } = this.#options;
    if (home === undefined) return;
    const version = versionOf(this.#file);
    const isChanged = version !== this.#version;
    if (!isChanged && !isRetry) return;
    this.#version = version;
    this.#isClosed = true;
    try {
      const clients = readClients(home);
      this.#isUnread = false;
      this.#index(clients.flatMap(holdersOf));
      log?.({
        level: 'info',
        code: 'CLIENTS_CHANGED',
        message: `The number of named clients is now ${clients.length}.`,
      });
    } catch (error) {
      // The log has this failure already.
      if (!isChanged) return;
      this.#isUnread = true;
      this.#index([]);
      log?.({ level: 'error', code: 'CLIENTS_FILE', message: (error as Error).message });
    }
    for (const listener of [...this.#listeners]) listener();
  }
}

function holdersOf(client: NamedClient): Holder[] {
  return validTokensOf(client).map(({ tokenHash, cookieHash, nodeId }) => ({
    ...client,
    tokenHash,
    cookieHash,
    nodeId,
  }));
}

/** A text that changes whenever the file of clients does. */
function versionOf(file: string): string {
  try {
    const stat = statSync(file, { throwIfNoEntry: false });
    return stat === undefined ? '' : `${stat.ino} ${stat.size} ${stat.ctimeMs}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}

/** False for the text of a damaged file. Anybody could guess a token of zero bytes. */
export function isHomeToken(text: string): boolean {
  return text.length >= MIN_TOKEN_LENGTH && /^[ -~]+$/.test(text);
}
