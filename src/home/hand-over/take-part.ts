/** Takes one part from a previous home or a copy, and warns if that fails. */
import { isPqError } from '../../common/errors.ts';
import type { Carrier, HomePart, PartSettings, TakeOverContext } from '../../member/stored/part.ts';
import type { Log } from '../../node/log.ts';
import type { Store } from '../../store/store.ts';
import { backupListOf } from '../backup-list.ts';

export interface HandOverParts {
  readonly home: string;
  readonly store: Store;
  readonly settings: PartSettings;
  readonly nowMs: number;
  readonly log: Log;
}

/** True if going on would let a removed client in, or reveal records. */
export function stopsStart(error: unknown): boolean {
  return isPqError(error) && ['CLIENTS_DIFFER', 'PRIVACY_FILE'].includes(error.code);
}

/** Returns true when the data is durable here. Throws the errors of {@link stopsStart}. */
export async function takePart(
  { home, store, nowMs, log }: HandOverParts,
  part: HomePart,
  carriers: readonly Carrier[],
  source: Pick<TakeOverContext, 'from' | 'finalKey' | 'previous' | 'isFilling'>,
  checkStore?: (carrier: Carrier) => Promise<void>,
): Promise<boolean> {
  const unread = backupListOf(source.from)?.unread[part.name];
  let cause = unread && `The backup was made without this part. ${unread}`;
  for (const carrier of carriers) {
    try {
      await checkStore?.(carrier);
      await carrier.takeOver?.({ ...source, home, store, nowMs, log });
    } catch (error) {
      if (stopsStart(error)) throw error;
      cause ??= (error as Error).message;
    }
  }
  await store.sync();
  if (cause !== undefined) warnOfPart(log, part, `It cannot be taken from ${source.from}. ${cause}`);
  return cause === undefined;
}

export function warnOfPart(log: Log, { name, warning }: HomePart, cause: string): void {
  const { code, message } = warning ?? {
    code: 'PART_NOT_MOVED',
    message: `This home may lack data of the part ${name}.`,
  };
  log({ level: 'warn', code, message: `${message} ${cause}`, data: { part: name } });
}
