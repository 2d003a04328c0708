/** Reads the files of models. */
import { readFile, stat } from 'node:fs/promises';
import { PqError } from '../common/errors.ts';

/** Reads a file of at most `limit` bytes. Throws `MODEL_FILE_MISSING`, `MODEL_TOO_BIG`. */
export async function readBounded(
  file: string,
  limit: number,
  advice = 'check that it is the right file, or make it smaller',
): Promise<Uint8Array<ArrayBuffer>> {
  const size = await stat(file).then(
    (found) => (found.isFile() ? found.size : null),
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return null;
      throw error;
    },
  );
  if (size === null) throw new PqError('MODEL_FILE_MISSING', `There is no file ${file}: check the path.`, { file });
  if (size > limit) {
    throw new PqError('MODEL_TOO_BIG', `${file} has ${size} bytes, more than ${limit}: ${advice}.`, {
      file,
      size,
      limit,
    });
  }
  const { buffer, byteOffset, length } = await readFile(file);
  return new Uint8Array(buffer, byteOffset, length);
}
