/** The step of `pq doctor` for clients that an earlier release has added. */
import { isPqError } from '../../common/errors.ts';
import { shellWord } from '../../common/format.ts';
import { readClients } from '../../node/access/clients-file.ts';

export function clientSteps({ home }: { readonly home: string }): string[] {
  const names = clientsOf(home).flatMap(({ name, roles, scope }) =>
    roles.includes('propose') && scope === 'all' ? name : [],
  );
  if (names.length === 0) return [];
  return [
    `New clients that propose now see only their own records. These stored ones keep seeing all: ${names.join(', ')}. Unless one needs that, run pq clients change NAME --scope own --home ${shellWord(home)}.`,
  ];
}

/** The doctor has a check of its own for a damaged file. */
function clientsOf(home: string): ReturnType<typeof readClients> {
  try {
    return readClients(home);
  } catch (error) {
    if (isPqError(error)) return [];
    throw error;
  }
}
