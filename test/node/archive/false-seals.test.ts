import { expect, test } from 'vitest';
import { decodeOffer, encodeOffer, HOLDING } from '../../../src/node/archive/messages.ts';
import { committeeAfter } from '../../../src/protocol/committee/committee.ts';
import { encodeSeal, SEAL_CONTEXT, type SealHead, sealDigest } from '../../../src/protocol/proofs/seal.ts';
import { cheapSigner } from '../../../src/sim/edges/signatures.ts';
import { Archives, COMMIT_MS, committee, idsOf, kernels, type Member, rowsOf } from './archives.ts';

const end = rowsOf(20);
const next = committeeAfter(kernels, committee, committee, { ...end.commit, digest: end.digest as never });
const IN_EPOCH_1 = { committee: () => next, committeeOf: (epoch: number) => [committee, next][epoch] };

/** A seal with the keys of epoch 0, which says that commits 1 to 10 decided nothing. */
async function forgedSeal() {
  const head: SealHead = {
    ...{ chainId: committee.chainId, signingEpoch: 0, epoch: 0, first: 1, last: 10, lastTimeMs: 10 * COMMIT_MS },
    ...{ entries: 0, lastDigest: rowsOf(10).digest, root: kernels.merkleRoot([]) },
  };
  const signatures = committee.validators.map(async ({ index, publicKey }) => {
    const signature = await cheapSigner(kernels, publicKey).sign(sealDigest(kernels, head), SEAL_CONTEXT);
    return { author: index, signature };
  });
  return { head, signatures: await Promise.all(signatures) };
}

/** Member 0 answers every question about commits 1 to 10 with the forged seal. */
async function withThief(network: Archives): Promise<void> {
  const seal = await forgedSeal();
  network.members[0]!.tamper = ({ type, first }, answer) => {
    if (first !== 1) return answer;
    if (type === 'seal') return encodeSeal(seal);
    return type === 'offer' ? encodeOffer({ holding: HOLDING.HELD, summary: seal.head, seal }) : answer;
  };
}

function join(network: Archives, commit: number, options = {}): Member {
  const member = network.members[3]!;
  member.meta.set('archive', Uint8Array.of(1));
  member.options = options;
  return member.start(commit);
}

test('a member with the keys of an ended epoch cannot give a newcomer a false segment', async () => {
  const network = await new Archives().run([0, 1, 2], 20);
  await withThief(network);
  const newcomer = join(network, 20, IN_EPOCH_1);
  await network.wait(30_000);
  expect(newcomer.ids).toEqual(idsOf(1, 20));
});

test('a member with the keys of an ended epoch cannot make a validator replace its own segment', async () => {
  const network = await new Archives().run([0, 1, 2, 3], 20);
  await withThief(network);
  const member = network.members[3]!;
  member.crash();
  member.disk.remove('000000000001.seal');
  member.options = IN_EPOCH_1;
  member.start();
  await network.wait(30_000);
  expect(member.ids).toEqual(idsOf(1, 20));
  expect(member.codes).not.toContain('ARCHIVE_DAMAGED');
  expect(member.archivist.seals.proofOf({ commit: 1, position: 0 })).toBeDefined();
});

/** Only member 0 keeps the first segments. */
function withOneKeeper(last: number): Promise<Archives> {
  const network = new Archives();
  for (const member of network.members.slice(1)) member.options = { keepDecisions: 5 * COMMIT_MS };
  return network.run([0, 1, 2], last - 1).then(() => network.run([0, 1, 2], last));
}

test('a newcomer takes a segment of an ended epoch from the only member that keeps it', async () => {
  const network = await withOneKeeper(20);
  expect(network.members[1]!.ids).toEqual(idsOf(11, 20));
  const newcomer = join(network, 20, IN_EPOCH_1);
  await network.wait(30_000);
  expect(newcomer.ids).toEqual(idsOf(1, 20));
});

test.each(['a false seal', 'a true seal'])(
  'a member that offers %s and never delivers does not hold up new records, and the segment stays wanted',
  async (kind) => {
    const network = await withOneKeeper(20);
    network.members[0]!.tamper = ({ type }, answer) => {
      if (type === 'rows') return new Uint8Array(0);
      const offer = type === 'offer' && kind === 'a false seal' && answer ? decodeOffer(answer) : undefined;
      if (offer?.holding !== HOLDING.HELD || offer.seal === undefined) return answer;
      return encodeOffer({ ...offer, seal: { ...offer.seal, signatures: [] } });
    };
    const newcomer = join(network, 20);
    await network.wait(20 * 60_000);
    expect([newcomer.archivist.knowsKeys, newcomer.reader.isComplete]).toEqual([true, false]);
    network.members[0]!.tamper = (_, answer) => answer;
    await network.wait(61_000);
    expect(newcomer.ids).toEqual(idsOf(1, 20));
  },
);
