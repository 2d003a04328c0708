import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { encodeOffer, HOLDING, type Request } from '../../../src/node/archive/messages.ts';
import { decodeArchiveProof, encodeArchiveProof } from '../../../src/protocol/proofs/seal.ts';
import { Verifier } from '../../../src/protocol/proofs/verifier.ts';
import { ArchiveDirectory } from '../../../src/store/archive-disk.ts';
import { placeOf } from '../../support/proposal-lists.ts';
import { temporaryDirectory } from '../temporary.ts';
import { Archives, COMMIT_MS, genesis, idsOf, kernels, keyOf, type Member, proposalOf } from './archives.ts';

const verifier = new Verifier(kernels, genesis);
const code = (name: string) => expect.objectContaining({ code: name });

function proofAt(member: Member, key: string): Uint8Array | undefined {
  const proof = member.archivist.seals.proofOf(member.reader.byId(proposalOf(key).id)!.cursor);
  return proof && encodeArchiveProof(proof);
}

/** Member 3 starts from a snapshot of this commit, as a node does whose archive has begun. */
function install(network: Archives, commit: number): Member {
  const member = network.members[3]!;
  member.meta.set('archive', Uint8Array.of(1));
  return member.start(commit);
}

const flipped = (bytes: Uint8Array, at: number) => bytes.with(at, bytes.at(at)! ^ 1);

test('a quorum seals a closed segment, and its proof shows the decision with the votes', async () => {
  const { members } = await new Archives().run([0, 1, 2], 23);
  const shown = await verifier.verifyProof(proofAt(members[1]!, 'r-12')!, toHex(proposalOf('r-12').id));
  expect(shown).toMatchObject({
    decision: { decision: 'REJECTED' },
    commit: { index: 12, timestampMs: 12 * COMMIT_MS },
  });
  expect(shown.archived).toMatchObject({
    position: 1,
    keyHash: toHex(keyOf('r-12')),
    segment: { first: 11, last: 20 },
  });
  expect(shown.archived!.votes.map(({ verdict }) => verdict)).toEqual(['REJECT', 'APPROVE', 'REJECT']);
  expect(proofAt(members[1]!, 'a-21')).toBeUndefined();
});

test('an archive proof is refused if anything in it is changed, or if a signature is missing or repeated', async () => {
  const { members } = await new Archives().run([0, 1, 2], 10);
  const bytes = proofAt(members[0]!, 'a-2')!;
  const { seal, ...paths } = decodeArchiveProof(bytes);
  // The cheap signatures of this test have 32 bytes that count, and then zeros.
  const unused = seal.signatures.map(({ signature }) => [
    signature.byteOffset + 32,
    signature.byteOffset + signature.length,
  ]);
  for (let at = 0; at < bytes.length; at++) {
    if (unused.some(([from, to]) => at >= from! && at < to!)) continue;
    await expect(verifier.verifyProof(flipped(bytes, at)), `byte ${at}`).rejects.toMatchObject({
      code: expect.any(String),
    });
  }
  const [first, second] = seal.signatures;
  const signedBy = (...signatures: (typeof first)[]) =>
    verifier.verifyProof(encodeArchiveProof({ ...paths, seal: { ...seal, signatures: signatures as never } }));
  await expect(signedBy(first, second)).rejects.toEqual(code('PROOF_SEAL_STAKE'));
  await expect(signedBy(first, second, second)).rejects.toEqual(code('PROOF_SEAL_SIGNER'));
});

test('two members cannot seal, and do so when a third one returns', async () => {
  const network = await new Archives().run([0, 1], 12);
  expect(proofAt(network.members[0]!, 'a-1')).toBeUndefined();
  await network.run([2], 12);
  for (const member of network.members.slice(0, 3)) expect(proofAt(member, 'a-1')).toBeDefined();
});

test('a false signature does not get into a seal', async () => {
  const network = new Archives();
  network.members[1]!.tamper = (_, answer) => answer && flipped(answer, 150);
  await network.run([0, 1, 2, 3], 10);
  const { signers } = await verifier.verifyProof(proofAt(network.members[0]!, 'a-1')!);
  expect(signers.map(({ index }) => index)).toEqual([0, 2, 3]);
});

test('a newcomer fetches sealed and open segments, and helps to seal while one member is silent', async () => {
  const network = await new Archives().run([0, 1, 2], 24);
  network.members[2]!.crash();
  const newcomer = install(network, 24);
  expect(() => newcomer.ids).toThrow(code('NODE_STARTING'));
  await network.run([0, 1, 3], 31);
  expect(newcomer.ids).toEqual(idsOf(1, 31));
  expect(newcomer.reader.byId(proposalOf('r-22').id)!.record()).toMatchObject({ key: 'r-22' });
  for (const key of ['a-1', 'a-22', 'a-27']) await verifier.verifyProof(proofAt(newcomer, key)!);
  expect(newcomer.disk.names().filter((name) => name.endsWith('.segment'))).toHaveLength(3);
});

const never = new Promise<undefined>(() => undefined);
const LIES: Record<string, (request: Request, answer: Uint8Array) => Uint8Array | undefined | Promise<undefined>> = {
  'changes a decision': ({ type }, answer) => (type === 'rows' ? answer.with(32, 4) : answer),
  'changes a vote': ({ type }, answer) => (type === 'rows' ? flipped(answer, 104) : answer),
  'offers another root': ({ type }, answer) => (type === 'offer' ? flipped(answer, 60) : answer),
  'offers a false seal': ({ type }, answer) =>
    type === 'offer' && answer.length > 200 ? flipped(flipped(answer, 60), 190) : answer,
  'stalls after its offer': ({ type }, answer) => (type === 'rows' ? never : answer),
  'sends no rows': ({ type }, answer) => (type === 'rows' ? new Uint8Array(0) : answer),
  'answers nothing': () => never,
  'answers with noise': (_, answer) => answer.toReversed(),
  'says that nobody has the entries': () => encodeOffer({ holding: HOLDING.REFUSED, next: 1000 }),
};

test.each(Object.entries(LIES))('a newcomer ends with the right archive although a peer %s', async (_, lie) => {
  const network = await new Archives().run([0, 1, 2], 24);
  network.members[0]!.tamper = (request, answer) => answer && lie(request, answer);
  const newcomer = install(network, 24);
  await network.wait(30_000);
  const all = (member: Member) => Array.from(member.reader.after({ commit: 0, position: 0 }), ({ entry }) => entry);
  expect(all(newcomer)).toEqual(all(network.members[1]!));
  await verifier.verifyProof(proofAt(newcomer, 'a-11')!);
});

test('a false body from a peer is left out, and is wanted until one peer sends the right one', async () => {
  const network = await new Archives().run([0, 1, 2], 4);
  for (const member of network.members) {
    member.tamper = ({ type }, answer) => (type === 'rows' ? flipped(answer!, -30) : answer);
  }
  const newcomer = install(network, 4);
  await network.wait(1000);
  const [last, other] = newcomer.reader.before();
  expect(() => last!.record()).toThrow(code('ARCHIVE_DAMAGED'));
  expect(other!.record()?.key).toBe('a-4');
  network.members[2]!.tamper = (_, answer) => answer;
  await network.wait(5000);
  expect(newcomer.reader.before().next().value!.record()?.key).toBe('r-4');
});

test.each([0, 1, 2])('a newcomer gets all records although member %i has lost some', async (index) => {
  const network = await new Archives().run([0, 1, 2], 14);
  const { disk } = network.members[index]!;
  for (const name of disk.names()) if (name.endsWith('.bodies')) disk.truncate(name, 200);
  const newcomer = install(network, 14);
  await network.wait(1000);
  const withRecord = newcomer.reader.after({ commit: 0, position: 0 }).filter((each) => each.record() !== undefined);
  expect(Array.from(withRecord, ({ decided }) => toHex(decided.id))).toEqual(idsOf(1, 14));
});

test('a deleted record of a fetched segment without a seal still shows its head', async () => {
  const network = await new Archives().run([0, 1, 2], 4);
  network.members[3]!.options = { keepBodiesMs: 2 * COMMIT_MS };
  const newcomer = install(network, 4);
  await network.wait(1000);
  await network.run([0, 1, 2, 3], 9);
  await network.run([0, 1, 2, 3], 9);
  await network.wait(120_000);
  newcomer.archivist.certified(9);
  await network.wait(1000);
  const deleted = newcomer.reader.byId(proposalOf('a-4').id)!;
  expect([deleted.record(), deleted.stripped()?.length > 0]).toEqual([undefined, true]);
});

test('one peer alone is not believed about a segment without a seal', async () => {
  const network = await new Archives().run([0], 12);
  const newcomer = install(network, 12);
  await network.wait(30_000);
  expect(newcomer.reader.isComplete).toBe(false);
  await network.run([1], 12);
  await network.wait(60_000);
  expect(newcomer.ids).toEqual(idsOf(1, 12));
});

test('a crash at any moment of the fetch ends with the right archive', async () => {
  const network = await new Archives().run([0, 1, 2], 34);
  const newcomer = install(network, 34);
  for (let ms = 1; !newcomer.reader.isComplete; ms += 2) {
    await network.wait(ms);
    newcomer.crash(() => ms % 3 === 0);
    newcomer.start();
  }
  await network.run([0, 1, 2, 3], 41);
  expect(newcomer.ids).toEqual(idsOf(1, 41));
  expect(newcomer.ids.filter((id) => newcomer.reader.byId(Buffer.from(id, 'hex')) === undefined)).toEqual([]);
  for (const key of ['a-1', 'a-33']) await verifier.verifyProof(proofAt(newcomer, key)!);
});

test('a damaged segment is noticed by a reader, and fetched again', async () => {
  const network = await new Archives().run([0, 1, 2], 24);
  const member = network.members[0]!;
  member.damage(/^0+11-20-/, 33);
  expect(() => member.ids).toThrow(code('ARCHIVE_DAMAGED'));
  await network.wait(1000);
  expect(member.ids).toEqual(idsOf(1, 24));
  await verifier.verifyProof(proofAt(member, 'a-11')!);
});

test('damage that nobody reads, a deleted segment and a damaged seal are repaired too', async () => {
  const network = await new Archives().run([0, 1, 2], 31);
  const member = network.members[0]!;
  member.crash();
  member.damage(/^0+1-10-/, 200);
  member.damage(/^0+21\.seal/, 200);
  member.disk.remove(member.disk.names().find((name) => /^0+11-20-/.test(name))!);
  member.start();
  for (let last = 32; last < 39; last++) await network.run([0, 1, 2], last);
  expect(member.ids).toEqual(idsOf(1, 38));
  for (const key of ['a-1', 'a-11', 'a-21']) await verifier.verifyProof(proofAt(member, key)!);
});

test.each(['.segment', '.seal'])('a %s file that is deleted while it is open comes back', async (ending) => {
  const [network, directory] = [new Archives(), temporaryDirectory()];
  // The virtual clock does not wait for a real disk.
  const disk = Object.assign(new ArchiveDirectory(directory), { sync: async () => undefined });
  onTestFinished(() => disk.close());
  network.members[0]!.options = { disk };
  await network.run([0, 1, 2], 12);
  expect(proofAt(network.members[0]!, 'a-1')).toBeDefined();
  const name = readdirSync(directory).find((each) => each.endsWith(ending))!;
  rmSync(join(directory, name));
  await network.run([0, 1, 2], 13);
  expect(readdirSync(directory)).toContain(name);
});

test.each([/\.open$/, /^0+11\.bodies$/])('the file %s is deleted before its sync, and comes back', async (name) => {
  const [network, directory] = [new Archives(), temporaryDirectory()];
  const disk = new ArchiveDirectory(directory);
  onTestFinished(() => disk.close());
  // The virtual clock does not wait for a real disk, so the test makes the one real sync.
  const sync = disk.sync.bind(disk);
  network.members[0]!.options = { disk: Object.assign(disk, { sync: async () => undefined }) };
  await network.run([0, 1, 2], 13);
  rmSync(join(directory, readdirSync(directory).find((each) => name.test(each))!));
  await sync();
  await network.run([0, 1, 2], 24);
  await network.wait(20_000);
  expect([network.members[0]!.wanted, network.members[0]!.ids]).toEqual([[], idsOf(1, 24)]);
  expect(network.members[0]!.reader.byId(proposalOf('a-12').id).record().key).toBe('a-12');
});

test('a newcomer gets the forgotten keys of segments that its peers have deleted, and no key that one peer invents', async () => {
  const network = new Archives();
  for (const member of network.members) member.options = { keepDecisions: 10 * COMMIT_MS };
  await network.run([0, 1, 2], 45);
  const invented = Buffer.concat([keyOf('invented'), keyOf('id')]);
  network.members[0]!.tamper = ({ type }, answer) =>
    type === 'keys' ? Buffer.concat([Buffer.of(0), invented]) : answer;
  const newcomer = install(network, 45);
  const problemOf = (key: string) => newcomer.archivist.keys.problemOf(...placeOf(proposalOf(key, 2)));
  expect([problemOf('a-1'), problemOf('new')]).toEqual(['unknown', 'unknown']);
  await network.wait(5000);
  expect(newcomer.ids).toEqual(idsOf(31, 45));
  expect([problemOf('a-1'), problemOf('new'), problemOf('invented')]).toEqual(['taken', undefined, undefined]);
});

test('a segment that gets its certificate only after a restart is sealed', async () => {
  const network = await new Archives().run([0, 1, 2], 10);
  const member = network.members[3]!;
  const certificates = { of: () => undefined, newestIndex: 9 };
  member.options = { certificates };
  await network.run([3], 10);
  member.crash();
  member.start(0, 10);
  await network.wait(15_000);
  expect(proofAt(member, 'r-2')).toBeUndefined();
  certificates.newestIndex = 10;
  member.archivist.certified(10);
  await network.wait(15_000);
  expect(proofAt(member, 'r-2')).toBeDefined();
});
