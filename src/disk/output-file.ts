/** Checks the path of a result before long work begins. */

import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { UsageError } from '../common/errors.ts';

export type Paths = readonly (string | readonly string[] | undefined)[];

/**
 * Throws `FILE_OUT` if `path` is one of the inputs, under whatever name. Throws `ENOENT` or `EACCES` if no file can be made in its folder.
 * An output that is no text, such as a bare `--json`, passes.
 */
export function requireOutput(path: string | boolean | undefined, inputs: Paths = []): void {
  if (typeof path !== 'string') return;
  accessSync(dirname(path), constants.W_OK);
  const output = statSync(path, { throwIfNoEntry: false });
  const read = inputs.flat().flatMap((input = '') => (existsSync(input) ? statSync(input) : []));
  if (output?.isFile() && read.some(({ dev, ino }) => output.dev === dev && output.ino === ino))
    throw new UsageError('FILE_OUT', `${path} is an input of this command: name another file.`, { path });
}
