import { expect, onTestFinished, test } from 'vitest';
import { KeptCertificates } from '../../../src/node/archive/kept-certificates.ts';
import { ArchiveDirectory } from '../../../src/store/archive-disk.ts';
import { temporaryDirectory } from '../temporary.ts';

const FILE = '000000000001.certificates';
const ROOTS = 'previous blocksRoot decisionsRoot stateRoot modelRoot committeeHash nextCommitteeHash chainId';

function certificateOf(index) {
  const digest = new Uint8Array(32).fill(7);
  const roots = Object.fromEntries(ROOTS.split(' ').map((name) => [name, digest]));
  const leader = { round: index, author: 0, digest };
  return { commits: [{ ...roots, index, leader, timestampMs: index, epoch: 0 }], entries: [] };
}

test.each([5, 100])('a certificate of which a crash has left %i bytes is no damage after the next one', (bytes) => {
  const disk = new ArchiveDirectory(temporaryDirectory());
  onTestFinished(() => disk.close());
  const before = new KeptCertificates(disk, 50);
  before.add(certificateOf(1));
  const whole = disk.size(FILE);
  before.add(certificateOf(2));
  disk.truncate(FILE, whole + bytes);
  const kept = new KeptCertificates(disk, 50);
  for (const index of [2, 3]) kept.add(certificateOf(index));
  expect([kept.isWhole(FILE), [1, 2, 3].map((index) => kept.of(index)?.commits[0].index)]).toEqual([true, [1, 2, 3]]);
});
