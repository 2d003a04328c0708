import { beforeAll, expect, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { listSegment } from '../../../src/node/archive/leaves.ts';
import { type Checkpoint, spansOf } from '../../../src/protocol/proofs/checkpoint.ts';
import { decodeArchiveProof, encodeArchiveProof } from '../../../src/protocol/proofs/seal.ts';
import { Verifier } from '../../../src/protocol/proofs/verifier.ts';
import { Archives, COMMIT_MS, genesis, kernels, type Member, rowsOf } from './archives.ts';

const code = (name: string) => expect.objectContaining({ code: name });
const verify = (proof: Uint8Array, checkpoint?: unknown) =>
  new Verifier(kernels, genesis, checkpoint).verifyProof(proof);
const plainProof = ({ archivist }: Member, commit: number) =>
  encodeArchiveProof(archivist.seals.proofOf({ commit, position: 0 })!);

/** Runs the clock while a job pauses. */
async function settled<Value>(network: Archives, job: Promise<Value>): Promise<Value> {
  job.catch(() => undefined);
  await network.wait(2000);
  return job;
}
const checkpointAt = (network: Archives, index: number, range = '') =>
  settled(network, network.members[index]!.archivist.checkpoints.of(range));
const coveredAt = (network: Archives, index: number, commit: number, range: string) => {
  const member = network.members[index]!;
  return settled(network, member.archivist.checkpoints.cover(plainProof(member, commit), commit, range));
};

let network: Archives;
let checkpoint: Checkpoint;
beforeAll(async () => {
  network = await new Archives().run([0, 1, 2], 34);
  checkpoint = await checkpointAt(network, 0);
  await network.run([0, 1, 2], 52);
});

test('members make the same checkpoint of one range, also after later seals', async () => {
  expect(checkpoint).toMatchObject({ range: '1-30', lastDigest: toHex(rowsOf(30).digest), epochs: [] });
  expect(await checkpointAt(network, 1, '1-30')).toEqual(checkpoint);
  expect((await checkpointAt(network, 0)).range).toBe('1-50');
});

test('a decision up to the checkpoint needs a proof that leads to this checkpoint, and a later one does not', async () => {
  const proof = await coveredAt(network, 2, 12, '1-30');
  expect((await verify(proof, checkpoint)).checkpoint).toMatchObject({ range: '1-30', covers: true });
  expect(await verify(proof)).toMatchObject({ commit: { index: 12 } });
  for (const other of [plainProof(network.members[0]!, 12), await coveredAt(network, 2, 12, '1-50')]) {
    await expect(verify(other, checkpoint)).rejects.toMatchObject({ code: 'PROOF_UNCOVERED', data: { range: '1-30' } });
  }
  expect((await verify(await coveredAt(network, 2, 31, '1-30'), checkpoint)).checkpoint!.covers).toBe(false);
});

test('the paths of one segment do not cover another, and every byte of them counts', async () => {
  const proof = await coveredAt(network, 0, 12, '1-30');
  const { inCheckpoint } = decodeArchiveProof(proof);
  const other = encodeArchiveProof({
    ...decodeArchiveProof(plainProof(network.members[0]!, 2)),
    inCheckpoint: inCheckpoint!,
  });
  await expect(verify(other, checkpoint)).rejects.toEqual(code('PROOF_UNCOVERED'));
  const plainBytes = plainProof(network.members[0]!, 12).length;
  for (const at of proof.keys().filter((i) => i < 28 || i >= 28 + plainBytes)) {
    await expect(verify(proof.with(at, proof[at]! ^ 1), checkpoint), `byte ${at}`).rejects.toHaveProperty('code');
  }
});

test('a decision before the range, or between its spans, is refused', async () => {
  const partial = await checkpointAt(network, 0, '11-20,31-40');
  await verify(await coveredAt(network, 1, 31, partial.range), partial);
  for (const commit of [2, 22]) {
    await expect(verify(await coveredAt(network, 1, commit, '1-50'), partial)).rejects.toEqual(code('PROOF_UNCOVERED'));
    await expect(coveredAt(network, 1, commit, partial.range)).rejects.toEqual(code('PROOF_UNCOVERED'));
  }
});

test('a node that has yet to reach the end of a range does not call it wrong', async () => {
  await expect(coveredAt(network, 0, 2, '1-60')).rejects.toEqual(code('NODE_STARTING'));
  await expect(coveredAt(network, 0, 2, '1-29')).rejects.toEqual(code('CHECKPOINT_RANGE'));
});

test('a node refuses a range that is not made of its sealed segments', async () => {
  for (const range of ['1-29', '2-30', '1-60', '61-70']) {
    await expect(checkpointAt(network, 0, range), range).rejects.toEqual(code('CHECKPOINT_RANGE'));
  }
  await expect(checkpointAt(await new Archives().run([0], 12), 0)).rejects.toEqual(code('CHECKPOINT_NONE'));
});

test.each(['', '30', '0-30', '30-1', '01-30', '1-10,11-30', '21-30,1-10', '1-30,', '1-1e3', ' 1-30', 30])(
  'the range %j is refused',
  (range) => expect(() => spansOf(range)).toThrow(code('CHECKPOINT_INVALID')),
);

test('a verifier refuses a checkpoint that it cannot read, or of another network', () => {
  const open = (value: unknown) => () => new Verifier(kernels, genesis, value);
  const lastDigest = checkpoint.lastDigest;
  const changes = [{ root: 'ab' }, { note: 1 }, { epochs: [null] }, { epochs: [{ lastCommit: 31, lastDigest }] }];
  for (const value of [
    null,
    '',
    JSON.stringify(checkpoint),
    genesis,
    ...changes.map((each) => ({ ...checkpoint, ...each })),
  ]) {
    expect(open(value)).toThrow(code('CHECKPOINT_INVALID'));
  }
  expect(open({ ...checkpoint, checkpoint: 2 })).toThrow(code('CHECKPOINT_VERSION'));
  expect(open({ ...checkpoint, chainId: lastDigest })).toThrow(code('CHECKPOINT_CHAIN'));
});

test('a node serves an old checkpoint after it has deleted its first segments, and repairs the list of leaves', async () => {
  const pruning = new Archives();
  for (const member of pruning.members) member.options = { keepDecisions: 25 * COMMIT_MS };
  await pruning.run([0, 1, 2], 31);
  const old = await checkpointAt(pruning, 0);
  await pruning.run([0, 1, 2], 42);
  const member = pruning.members[1]!;
  expect(member.archivist.history.decisionsFrom).toBe(11);
  member.crash();
  // The newest segment was sealed first.
  member.damage(/^leaves$/, 50);
  member.disk.write('leaves', member.disk.size('leaves'), new Uint8Array(7));
  member.start();
  await verify(await coveredAt(pruning, 1, 22, old.range), old);
});

test('with 100 000 segments, the checkpoint has under 400 bytes, and a proof grows by under 600', async () => {
  const large = await new Archives().run([0, 1, 2], 10);
  const member = large.members[0]!;
  const { head } = member.archivist.seals.proofOf({ commit: 1, position: 0 })!.seal;
  for (let i = 1; i < 100_000; i++)
    listSegment(kernels, member.disk, { ...head, first: 10 * i + 1, last: 10 * i + 10 });
  const made = await checkpointAt(large, 0);
  const proof = await coveredAt(large, 0, 1, '1-1000000');
  expect((await verify(proof, made)).checkpoint!.covers).toBe(true);
  expect(JSON.stringify(made).length).toBeLessThan(400);
  expect(proof.length - plainProof(member, 1).length).toBeLessThan(600);
});
