import { expect, test } from 'vitest';
import { LABELS_KIND, labelsDigest, labelsRecord, type MemberLabels } from '../../../src/app/labels-format.ts';
import { recordProposal } from '../../../src/app/record-format.ts';
import { fromHex, toHex } from '../../../src/common/bytes.ts';
import { LABELS_CONTEXT, labelsIn } from '../../../src/member/labels/published.ts';
import { POOLED_RECORD_KIND } from '../../../src/protocol/constants.ts';
import { cheapSignature } from '../../../src/sim/edges/signatures.ts';
import { LIAR, loan, reviewNetwork } from '../review/network.ts';

/** Four simulated validators without a shared model, and the ids of `count` approved records. */
async function started(count = 1, options = {}) {
  const net = await reviewNetwork({ terms: () => null, ...options });
  const ids: string[] = await net.submit(
    0,
    Array.from({ length: count }, (_, i) => net.proposalOf(loan(`key-${i}`, 'aaaa'))),
  );
  await net.run(5000);
  const service = (index: number) => net.validators[index].node.service;
  const names: string[] = net.world.committee.validators.map(({ name }) => name);
  const decisions = (index = 1) => [...net.archive(index).after({ commit: 0, position: 0 })];
  const published = (index = 1): MemberLabels[] => decisions(index).flatMap((decision) => labelsIn(decision) ?? []);
  const report = (reject: boolean, which = ids, index = 0) =>
    net.wait(
      service(index).labels.reportMany(
        which.map((id) => ({ which: id, reject })),
        { by: '', publish: true },
        false,
      ),
    );
  /** The label of validator 0 on the first record that counts. */
  const counting = (): boolean | undefined =>
    published()
      .filter(({ member }) => member === names[0])
      .toSorted((a, b) => a.order - b.order)
      .flatMap(({ labels }) => labels)
      .findLast(({ id }) => toHex(id) === ids[0])?.reject;
  /** A record of labels in the name of `member`, signed with the key of `signer`. */
  const signed = (member: number, signer: number, aheadMs = 0) => {
    const { kernels, committee, clock } = net.world;
    const order = Math.floor(clock.nowMs) + aheadMs;
    const content = { member: names[member]!, order, labels: [{ id: fromHex(ids[0]!), reject: true }] };
    const expiryMs = Math.floor(clock.nowMs) + 20_000;
    const made = (signature: Uint8Array) =>
      recordProposal(kernels, labelsRecord(content, signature), new Uint8Array(16), expiryMs);
    const digest = labelsDigest(committee.chainId, made(new Uint8Array(0)), content);
    return made(cheapSignature(kernels, committee.validators[signer].publicKey, digest, LABELS_CONTEXT));
  };
  return { net, ids, names, service, decisions, published, report, counting, signed };
}

test('1000 labels go out in 13 records that no model judges and no list shows, and only once', async () => {
  const { net, ids, names, service, published, report } = await started(1000);
  const results = await report(true);
  expect(results.filter(({ published, problem }) => published.length === 1 && !problem)).toHaveLength(1000);
  await net.restart(0);
  await net.run(3000);
  expect(await report(true)).toEqual(results.map((result) => ({ ...result, change: 'SAME' })));
  await net.run(2000);
  expect(published().map(({ member }) => member)).toEqual(Array(13).fill(names[0]));
  const labelled = published().flatMap(({ labels }) => labels.map(({ id, reject }) => reject && toHex(id)));
  expect(labelled.toSorted()).toEqual(ids.toSorted());
  expect(net.judged.filter(({ kind }) => kind !== 'loan')).toEqual([]);
  const newest = (query: object, visibility?: unknown) =>
    service(0).finder.page(query, 1, '', visibility).outcomes[0]?.kind;
  expect([{}, { attempts: true }, { kind: LABELS_KIND }].map((query) => newest(query))).toEqual([
    'loan',
    LABELS_KIND,
    LABELS_KIND,
  ]);
  for (const limits of [{ scope: 'own' }, { scope: 'member' }, { scope: 'all', kinds: ['loan'] }]) {
    const visibility = service(0).visibilityOf({ session: 1, host: '', client: 'shop', owner: 'shop', ...limits });
    expect(visibility.seesId(fromHex(results[0].published[0]))).toBe(false);
    expect(newest({ kind: LABELS_KIND }, visibility)).toBeUndefined();
  }
});

test('a correction wins, although a member proposes the former record again and the clock has gone back', async () => {
  const { net, decisions, published, report, counting } = await started();
  net.validators[0].clockStepMs = 900;
  await report(true);
  await net.run(200);
  const former = decisions()
    .findLast(({ kind }) => kind === LABELS_KIND)
    .proposal().proposal;
  net.validators[0].clockStepMs = 0;
  await report(false);
  const otherSalt = former.body.map((byte: number, i: number) => (i === 0 ? 1 : byte));
  await net.submit(LIAR, [former, { ...former, expiryMs: former.expiryMs + 1 }, { ...former, body: otherSalt }]);
  await net.run(5000);
  expect([published().length, counting()]).toEqual([2, false]);
  expect(decisions().filter(({ decided }) => decided.decision === 'REJECTED')).toHaveLength(2);
});

test('a record without a key has one label under all its ids', async () => {
  const { net, report } = await started();
  const salt = new Uint8Array(16).fill(7);
  const ids = await net.submit(
    0,
    [0, 1].map(() => net.proposalOf(loan(undefined, 'aaaa'), salt)),
  );
  await net.run(3000);
  const changes = [await report(true, ids), await report(false, [ids[1]]), await report(true, [ids[0]])].flat();
  expect(changes.map(({ change }) => change)).toEqual(['NEW', 'SAME', 'CORRECTED', 'CORRECTED']);
  expect(new Set(changes.map(({ published }) => published[0])).size).toBe(3);
});

test('clients cannot propose labels, and members reject those that are forged, malformed or ordered beyond their expiry', async () => {
  const { net, names, published, signed, report } = await started();
  const malformed = net.proposalOf({ kind: LABELS_KIND, data: { member: names[LIAR] } });
  expect(await net.submit(0, [signed(0, 0), malformed])).toEqual(['KIND_RESERVED', 'KIND_RESERVED']);
  const ids = await net.submit(LIAR, [signed(0, LIAR), malformed, signed(LIAR, LIAR, 30_000), signed(LIAR, LIAR)]);
  await net.run(5000);
  expect(ids.map((id: string) => net.decided(id).decision)).toEqual(['REJECTED', 'REJECTED', 'REJECTED', 'APPROVED']);
  expect(published().map(({ member }) => member)).toEqual([names[LIAR]]);
  expect(await report(true, [ids[3], 'ab'.repeat(32)])).toMatchObject([
    { code: 'REPORT_UNUSED' },
    { code: 'PROPOSAL_UNKNOWN' },
  ]);
});

test('where genesis pools scores, labels are published and forgeries are rejected all the same', async () => {
  const { net, report, counting, signed } = await started(1, { settings: { pooled: true } });
  const pooled = await net.propose(LIAR, { ...signed(LIAR, LIAR), kind: POOLED_RECORD_KIND });
  await report(false);
  await net.run(1000);
  expect([net.decided(pooled).decision, counting()]).toEqual(['REJECTED', false]);
});

test('a forged record does not count although validators that do not know the kind have approved it', async () => {
  const { net, published, signed } = await started();
  for (const { node } of net.validators) node.service.learning.labeller.publisher.ruleOn = () => undefined;
  const id = await net.propose(LIAR, signed(0, LIAR));
  expect([net.decided(id).decision, published()]).toEqual(['APPROVED', []]);
});

test('a second run publishes a label whose record has expired, or was lost in a power cut', async () => {
  const { net, service, ids, published, report, counting } = await started();
  for (const index of [2, 3]) net.validators[index].crash('kill');
  expect(await report(true)).toMatchObject([{ change: 'NEW', published: [], problem: { code: 'REPORT_PENDING' } }]);
  await net.run(40_000);
  for (const index of [2, 3]) await net.wait(net.validators[index].start());
  await net.run(10_000);
  expect(published()).toEqual([]);
  expect(await report(true)).toMatchObject([{ change: 'SAME', published: [expect.any(String)] }]);
  // A power cut at every moment of a correction, and then the return to the former label.
  for (let ms = 0; ms < 60; ms += 4) {
    void service(0)
      .report(ids[0], false, true)
      .catch(() => undefined);
    await net.run(ms);
    await net.restart(0);
    await net.run(3000);
    await report(ms % 8 === 0);
    await net.run(1000);
    expect(counting()).toBe(ms % 8 === 0);
    await report(true);
  }
});

test("a member that is down stops nobody's labels, also after a restart", async () => {
  const { net, report, counting } = await started();
  net.validators[2].crash('kill');
  await net.run(1000);
  await net.wait(net.validators[0].stop());
  await net.wait(net.validators[0].start());
  await net.run(5000);
  expect(await report(true)).toMatchObject([{ change: 'NEW', published: [expect.any(String)] }]);
  await net.run(1000);
  expect(counting()).toBe(true);
});
