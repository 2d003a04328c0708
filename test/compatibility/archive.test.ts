import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { recordKey } from '../../src/app/record-format.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { Archive } from '../../src/node/archive/archive.ts';
import { ArchiveReader } from '../../src/node/archive/reader.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';
import { openVerifier } from '../../src/verify.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const fixture = (name: string) => fileURLToPath(new URL(`fixtures/archive-1/${name}`, import.meta.url));
const jsonOf = (name: string) => JSON.parse(readFileSync(fixture(name), 'utf8'));
const answer = jsonOf('sealed.json');

test('an archive proof of format 1 verifies, with its record and votes', async () => {
  const verifier = await openVerifier(jsonOf('genesis.json'));
  expect(await verifier.verifyAnswer(answer, { id: answer.id })).toMatchObject({
    decision: { decision: 'REJECTED' },
    record: { key: 'loan-2' },
    archived: { votes: [{ validator: 'validator-0', verdict: 'REJECT' }], segment: { first: 1, last: 20 } },
  });
});

function opened(name: string) {
  const [kernels, folder] = [loadKernels(), temporaryDirectory()];
  execFileSync('tar', ['-xzf', fixture(name), '-C', folder]);
  const disk = new ArchiveDirectory(join(folder, 'archive'));
  onTestFinished(() => disk.close());
  const archive = new Archive({ kernels, disk, log: (line) => expect.fail(line.message), onDamage: () => undefined });
  const sources = { kernels, committeeOf: () => undefined, pooledKinds: new Set(), bodiesUpToMs: () => 0 };
  return { kernels, archive, reader: new ArchiveReader(archive, sources, () => archive.lastCommit) };
}

test('an archive remembers what it wants, and what its operator has given up', () => {
  const { kernels, archive, reader } = opened('../archive-1-wants/archive.tar.gz');
  expect([archive.wanted.records.ranges, [...reader.before()].length]).toEqual([[{ first: 11, last: 11 }], 40]);
  expect(reader.at({ commit: 1, position: 0 })!.record()).toBeUndefined();
  expect(() => reader.at({ commit: 11, position: 0 })!.record()).toThrow('lacks a record of commit 11');
  for (const part of archive.catalog.parts) archive.catalog.open(part).checkEnd(kernels);
});

test('an archive of format 1 opens with all its decisions', () => {
  const { kernels, archive, reader } = opened('archive.tar.gz');
  archive.catalog.open(archive.catalog.parts[0]!).checkEnd(kernels);
  const keys = Array.from(reader.after({ commit: 0, position: 0 }), (decision) => decision.record()?.key);
  expect(keys).toEqual(Array.from({ length: 14 }, (_, i) => `loan-${i + 1}`));
  const [found] = reader.byKey(recordKey(kernels, 'loan', 'loan-2'));
  expect([toHex(found!.decided.id), found!.votes[0]!.model]).toEqual([answer.id, answer.votes[0].model]);
  expect([reader.isComplete, archive.catalog.parts[0]!.isSealed, archive.openHead !== undefined]).toEqual([
    true,
    true,
    true,
  ]);
});

test('an archive with large rows opens with all its records', () => {
  const { reader } = opened('../archive-1-large/archive.tar.gz');
  const notes = Array.from(reader.after({ commit: 0, position: 0 }), (decision) => decision.record().data.note);
  expect(notes).toEqual([10, 70_000, 999_000, 20].map((length) => 'x'.repeat(length)));
});

test('a step of the archive’s upkeep ends after a large row', () => {
  const segment = opened('../archive-1-large/archive.tar.gz').archive.segmentAt(1);
  expect(Array.from(segment.scanUpTo(0, 128), ([number]) => number)).toEqual([0, 1, 2]);
});
