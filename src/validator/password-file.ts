import { readFileSync } from 'node:fs';
import { isPqError } from '../common/errors.ts';
import { storedText } from '../common/stored-text.ts';

/** Calls `open` with the password in a file, to open an existing keystore. */
export async function unlockWith<Opened>(file: string, open: (password: string) => Promise<Opened>): Promise<Opened> {
  const { decoded, raw } = passwordsIn(file);
  return open(decoded).catch((error: unknown) => {
    if (raw === decoded || !isPqError(error, 'KEYSTORE_PASSWORD')) throw error;
    return open(raw);
  });
}

/**
 * The first line of a file. `raw` takes its bytes as UTF-8, with a byte order mark too: release 0.1.0-b encrypted keystores with it. A file
 * of random bytes has no other reading.
 */
export function passwordsIn(file: string): { readonly decoded: string; readonly raw: string } {
  const bytes = readFileSync(file);
  const firstLine = (text: string): string => text.split(/\r?\n/, 1)[0]!;
  const raw = firstLine(bytes.toString('utf8'));
  return { decoded: firstLine(storedText(bytes) ?? raw), raw };
}
