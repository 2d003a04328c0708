/** Carries the named clients. A token that was removed at the previous home must not work again. */
import { lstatSync } from 'node:fs';
import { PqError } from '../common/errors.ts';
import { checksumOf, copyFile } from '../disk/folders.ts';
import { replaceFile } from '../disk/replace-file.ts';
import type { Carrier, TakeOverContext } from '../member/stored/part.ts';
import { clientsFile, readClients, validTokensOf } from '../node/access/clients-file.ts';

export const CLIENTS_CARRIER: Carrier = {
  /** Throws `CLIENTS_FILE`. */
  copy(from: string, to: string): void {
    readClients(from);
    copyFile(clientsFile(from), clientsFile(to));
  },

  /** Throws `CLIENTS_DIFFER` if both homes have changes, and `CLIENTS_FILE`. */
  takeOver({ from, home, previous, isFilling }: TakeOverContext): void {
    if (isFilling) return fillClients(from, home);
    if (previous?.clients === undefined || areClientsLinked(home)) return;
    const [theirs, own] = [checksumOf(clientsFile(from)), checksumOf(clientsFile(home))];
    if (theirs === previous.clients) return;
    const tokens = tokensOf(from);
    if (own !== previous.clients && own !== theirs) {
      const message = `Both ${clientsFile(from)} and ${clientsFile(home)} have changed since pq keys rotate. Make the second a copy of the first, try again, and repeat your changes of the new home.`;
      throw new PqError('CLIENTS_DIFFER', message, { path: clientsFile(home) });
    }
    if (theirs === '') admitNobody(home);
    else copyFile(clientsFile(from), clientsFile(home));
    Object.assign(previous, { clients: theirs, tokens });
  },
};

/** Without any file, the ports could be open to everybody. */
export function admitNobody(home: string): void {
  replaceFile(clientsFile(home), '{"version": 1, "clients": []}\n');
}

function fillClients(from: string, home: string): void {
  if (!areClientsLinked(home) && tokensOf(home).length === 0) return void CLIENTS_CARRIER.copy(from, home);
  const message = `${clientsFile(home)} has clients of its own. Add those of ${clientsFile(from)} that you still need.`;
  throw new PqError('CLIENTS_FILE', message, { path: clientsFile(home) });
}

/** The hashes of the tokens. Throws `CLIENTS_FILE`. */
export function tokensOf(home: string): string[] {
  return readClients(home)
    .flatMap(validTokensOf)
    .map(({ tokenHash }) => tokenHash);
}

/** True if the clients are kept outside the home, such as in a Kubernetes Secret. They need no hand-over then. */
export function areClientsLinked(home: string): boolean {
  return lstatSync(clientsFile(home), { throwIfNoEntry: false })?.isSymbolicLink() === true;
}
