/**
 * Fetches the official test vectors: `npm run vectors`. A file with the right hash is not fetched again.
 * `npm run vectors -- URL` takes them from a mirror, which serves URL/OWNER/REPOSITORY/COMMIT/PATH.
 */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { outsideFolders } from '../test/support/outside-files.ts';
import { VECTOR_FILES, type VectorFile } from './vector-files.ts';

const HOST = 'https://raw.githubusercontent.com';
const MAX_BYTES = 16 * 2 ** 20;
const TIMEOUT_MS = 120_000;

function isWhole(target: string, sha256: string): boolean {
  try {
    const bytes = readFileSync(target);
    return hash('sha256', target.endsWith('.gz') ? gunzipSync(bytes) : bytes) === sha256;
  } catch {
    // A missing or damaged file is fetched again.
    return false;
  }
}

async function download(url: string): Promise<Buffer> {
  const { ok, status, body } = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!ok || body === null) throw new Error(`${url} answered with status ${status}`);
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of body) {
    length += piece.length;
    if (length > MAX_BYTES) throw new Error(`${url} has more than ${MAX_BYTES} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/** The file appears in `folder` only if it has the right hash. */
export async function fetchVectors(
  file: VectorFile,
  { host, folder }: { host: string; folder: string },
): Promise<'present' | 'fetched'> {
  const target = join(folder, file.name);
  if (isWhole(target, file.sha256)) return 'present';
  const url = [host.replace(/\/$/, ''), file.repository, file.commit, file.path].join('/');
  const bytes = await download(url);
  const found = hash('sha256', bytes);
  if (found !== file.sha256) throw new Error(`${url} has the SHA-256 ${found}, and not ${file.sha256}`);
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(`${target}.tmp`, target.endsWith('.gz') ? gzipSync(bytes) : bytes);
  renameSync(`${target}.tmp`, target);
  return 'fetched';
}

async function main(host = HOST): Promise<void> {
  const folder = join(outsideFolders()[0]!, 'vectors');
  for (const file of VECTOR_FILES) {
    try {
      console.log(`${await fetchVectors(file, { host, folder })} ${file.name}`);
    } catch (error) {
      const { message, cause } = error as Error;
      console.error(`FAILED  ${file.name}: ${message}${cause ? ` (${cause})` : ''}`);
      process.exitCode = 1;
    }
  }
  console.log(
    process.exitCode
      ? 'Some files were not saved. Try again, or name a mirror: npm run vectors -- URL'
      : `All vectors are in ${folder}.`,
  );
}

if (import.meta.main) await main(process.argv[2]);
