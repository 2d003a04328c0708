/** A home with new keys takes over the findings, and the owners of records, from the home that had the member's previous keys. */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { clientsFile } from '../../api/access/clients-file.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { PqError } from '../../errors.ts';
import { parseJson } from '../../json.ts';
import { openStoreToRead } from '../../store/read-only.ts';
import { isRevoked } from '../../store/signed-record.ts';
import { decodeText } from '../../text.ts';
import { requireMark } from '../chain-mark.ts';
import { type PreviousFindings, previousFindingsIn } from '../features/review/finding-log.ts';
import type { Log } from '../log.ts';

const FORMAT = 1;

/** `home` is relative to the new home. `key`: the beginning of the previous public key, hex. */
interface Pointer {
  readonly format: number;
  readonly home: string;
  readonly key: string;
  /** The hash of the clients file when it was last copied. */
  readonly clients?: string;
}

function pointerOf(home: string): string {
  return homePaths(home).previousHome;
}

/** Names the previous home in a new one. It is read at the first start, because people may give findings there until then. */
export async function notePreviousHome(home: string, previous: string, key: string): Promise<void> {
  const pointer: Pointer = { format: FORMAT, home: relative(home, previous), key, clients: await clientsHashOf(home) };
  await writeFile(pointerOf(home), `${JSON.stringify(pointer, null, 2)}\n`);
}

/** Throws unless the file is one of {@link notePreviousHome}. */
async function readPointer(file: string): Promise<Pointer> {
  const pointer = parseJson(decodeText(await readFile(file), file)) as Partial<Pointer> | null;
  if (pointer?.format === FORMAT && typeof pointer.home === 'string' && typeof pointer.key === 'string')
    return pointer as Pointer;
  throw new PqError('FINDINGS_NOT_MOVED', 'The file is not as pq keys rotate has written it.');
}

/** The folder of the previous home; undefined if no readable file names one. */
export function previousHomeOf(home: string): Promise<string | undefined> {
  return readPointer(pointerOf(home)).then(
    (pointer) => resolve(home, pointer.home),
    () => undefined,
  );
}

async function clientsHashOf(home: string): Promise<string> {
  return existsSync(clientsFile(home)) ? hash('sha256', await readFile(clientsFile(home))) : '';
}

/**
 * Takes over the changes of clients that were made at the previous home after the new keys. Otherwise a removed token would work again.
 * Throws `CLIENTS_DIFFER` if both homes have changes.
 */
export async function takeClients(home: string): Promise<void> {
  const pointer = await readPointer(pointerOf(home)).catch(() => undefined);
  if (pointer?.clients === undefined) return;
  const previous = resolve(home, pointer.home);
  const [theirs, own] = await Promise.all([clientsHashOf(previous), clientsHashOf(home)]);
  if (theirs === '' || theirs === pointer.clients) return;
  if (own !== pointer.clients && own !== theirs) {
    const message = `Both ${clientsFile(previous)} and ${clientsFile(home)} have changed since pq keys rotate. Copy the first to the second, and repeat your changes of the new home.`;
    throw new PqError('CLIENTS_DIFFER', message, { path: clientsFile(home) });
  }
  await copyFile(clientsFile(previous), clientsFile(home));
  await writeFile(pointerOf(home), `${JSON.stringify({ ...pointer, clients: theirs }, null, 2)}\n`);
}

/** The findings of the previous home; undefined if none is named, or if it cannot be read. `log` is told why. */
export async function readPreviousHome(
  home: string,
  chainId: Uint8Array,
  log: Log,
): Promise<PreviousFindings | undefined> {
  const file = pointerOf(home);
  if (!existsSync(file)) return undefined;
  try {
    const pointer = await readPointer(file);
    const paths = homePaths(resolve(home, pointer.home));
    const { store, close } = await openStoreToRead(paths.data);
    try {
      requireMark(store, chainId);
      const isNewest = existsSync(paths.record) && !isRevoked(paths.record);
      return previousFindingsIn(store, isNewest ? pointer.key : undefined, Date.now());
    } finally {
      await close();
    }
  } catch (error) {
    const cause = error instanceof PqError ? error.code : (error as Error).message;
    const message = `The findings of the previous home cannot be read (${cause}), so its cases count as unanswered here. Stop the previous validator, check "home" in ${file}, and restart. If its data is lost, delete that file.`;
    log({ level: 'warn', code: 'FINDINGS_NOT_MOVED', message, data: { file } });
    return undefined;
  }
}

/** Call it when the findings are durable in the new home. */
export function forgetPreviousHome(home: string): Promise<void> {
  return rm(pointerOf(home), { force: true });
}
