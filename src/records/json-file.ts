/** Reads the files of a policy that an operator writes in JSON. */

import { isPqError, PqError } from '../common/errors.ts';
import { parseUserJson, RefusedJson } from '../common/json.ts';
import { decodeText } from '../common/text.ts';
import { readBounded } from '../disk/read-bounded.ts';

interface FileKind {
  /** The code of every mistake in the content. */
  readonly code: string;
  /** Such as `the windows`. */
  readonly subject: string;
  readonly maxBytes: number;
}

/** `check` gets the parsed content, and throws for a mistake. Throws `code`, `MODEL_FILE_MISSING`, `FILE_TEXT`. */
export async function readJsonFile<Content>(
  file: string,
  { code, subject, maxBytes }: FileKind,
  check: (content: unknown) => Content | Promise<Content>,
): Promise<Content> {
  const mistake = (what: string, cause: unknown): PqError =>
    new PqError(code, `Correct ${subject} in ${file}: ${what}`, { file }, cause);
  try {
    return await check(parseUserJson(decodeText(await readBounded(file, maxBytes), file)));
  } catch (error) {
    if (error instanceof RefusedJson) throw mistake(`${error.message}.`, error);
    if (error instanceof SyntaxError) throw mistake(`It is not JSON: ${error.message}.`, error);
    if (error instanceof RangeError) throw mistake('It is nested too deeply.', error);
    if (!isPqError(error)) throw error;
    if (error.code === 'MODEL_TOO_BIG') throw mistake(`It has more than ${maxBytes} bytes. Is it another file?`, error);
    throw error.code === code ? mistake(error.message, error) : error;
  }
}
