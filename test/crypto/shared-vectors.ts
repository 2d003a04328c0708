/** Suites over the official test vectors, which `npm run vectors` fetches. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, it } from 'vitest';
import { VECTOR_FILES } from '../../scripts/vector-files.ts';
import { outsideFile } from '../support/outside-files.ts';

/** A suite over one vector file (plain or gzipped JSON), skipped with its reason in the name when the file is absent. */
export function describeVectors<File>(path: string, tests: (file: File) => void): void {
  if (!VECTOR_FILES.some(({ name }) => name === path)) throw new Error(`Add ${path} to scripts/vector-files.ts.`);
  const file = outsideFile(`vectors/${path}`);
  if (file === undefined) {
    describe.skip(`${path} (absent: run npm run vectors)`, () => it('is there', () => undefined));
    return;
  }
  const raw = readFileSync(file);
  const text = path.endsWith('.gz') ? gunzipSync(raw) : raw;
  describe(path, () => tests(JSON.parse(text.toString('utf8')) as File));
}

export function hex(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'hex'));
}
