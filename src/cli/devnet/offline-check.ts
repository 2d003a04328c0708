/** Saves a proof or a certificate of a network, and checks it with `pq verify` in a separate process. */

import { execFile } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { shellWord } from '../../common/format.ts';
import { parseJson } from '../../common/json.ts';
import { mainFile } from '../../devnet/launch.ts';
import { replaceFile, replaceJsonFile } from '../../disk/replace-file.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import type { RefusedReport, VerifiedReport } from '../commands/verify.ts';
import { PQ } from '../ui/program-name.ts';

export interface OfflineCheck {
  /** The command that repeats the check. */
  readonly command: string;
  readonly report: VerifiedReport | RefusedReport;
}

interface Output {
  readonly stdout?: string;
  readonly stderr?: string;
}

/**
 * Writes `content` and the genesis document into `folder`, and verifies the two files. Returns null if there is no content.
 * With `id` (hex), the content must be a proof of this proposal.
 */
export async function checkOffline(
  folder: string,
  genesis: Genesis,
  { name, content, id }: { readonly name: string; readonly content: Uint8Array | null; readonly id?: string },
): Promise<OfflineCheck | null> {
  const [file, genesisFile] = [join(folder, name), join(folder, 'genesis.json')];
  if (content === null) {
    // The file of an earlier run must not pass for a result of this one.
    rmSync(file, { force: true });
    return null;
  }
  mkdirSync(folder, { recursive: true });
  replaceFile(file, content);
  replaceJsonFile(genesisFile, genesis);
  const words = ['verify', file, '--genesis', genesisFile];
  const report = await runVerifier([...words, ...(id === undefined ? [] : ['--id', id])]);
  return { command: `${PQ} ${words.map(shellWord).join(' ')}`, report };
}

async function runVerifier(words: readonly string[]): Promise<OfflineCheck['report']> {
  // The verifier exits with code 1 when it refuses the file. `execFile` then rejects, and its error has the output.
  const { stdout = '', stderr = '' }: Output = await promisify(execFile)(process.execPath, [
    mainFile(),
    ...words,
    '--json',
  ]).catch((error: unknown) => error as Output);
  if (stdout === '') return { verified: false, code: 'INTERNAL', reason: `The verifier failed: ${stderr.trim()}` };
  return parseJson(stdout) as OfflineCheck['report'];
}
