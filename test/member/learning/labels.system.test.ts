import { expect, test } from 'vitest';
import { loan, reviewNetwork } from '../review/network.ts';

const DAY_MS = 86_400_000;

async function network(options = {}) {
  const net = await reviewNetwork(options);
  net.lie = undefined;
  const serviceOf = (at: number) => net.validators[at].node.service;
  const approve = (key: string) => net.propose(0, loan(key, 'aaaa'), 15_000);
  const report = async (at: number, keys: readonly string[], publish = false, anyMember = false) => {
    const labels = keys.map((key) => ({ which: { kind: 'loan', key }, reject: true }));
    return net.wait(serviceOf(at).labels.reportMany(labels, { by: '', publish, anyMember }, false));
  };
  const labelled = (at: number) =>
    serviceOf(at)
      .status()
      .memberVotes.reduce((sum, { bad }) => sum + bad, 0);
  return { net, approve, report, labelled };
}

test('the label of a deleted record is kept, measures the members once, and cannot be published', async () => {
  const { net, approve, report, labelled } = await network({ settings: { keepBodiesMs: DAY_MS } });
  const { votes } = await net.get(await approve('old'), 0, { votes: true });
  expect(votes.length).toBeGreaterThanOrEqual(3);
  await net.run(2 * DAY_MS);
  await approve('new');
  expect(await report(0, ['old', 'none'])).toMatchObject([{ change: 'NEW' }, { code: 'PROPOSAL_UNKNOWN' }]);
  net.validators[0].crash('kill');
  await net.wait(net.validators[0].start());
  await approve('later');
  expect(await report(0, ['old'], true)).toMatchObject([{ change: 'SAME', problem: { code: 'REPORT_PRIVATE' } }]);
  expect(labelled(0)).toBe(votes.length);
});

test("a key names the member's own record, and another member's record only on request", async () => {
  const { net, report } = await network();
  const refused = [{ code: 'REPORT_OTHER_MEMBER' }];
  const rejected = await net.call(1, loan('1001', 'rrrr'));
  const approved = await net.call(0, loan('1001', 'aaaa'));
  expect(await report(0, ['1001'])).toMatchObject([{ id: approved.id }]);
  expect(await report(1, ['1001'])).toMatchObject([{ id: rejected.id }]);
  expect(await report(1, ['1001'], false, true)).toMatchObject([{ id: rejected.id, isOfOtherMember: false }]);
  expect(await report(2, ['1001'], true)).toMatchObject(refused);
  expect(await report(2, ['1001'], false, true)).toMatchObject([
    { id: approved.id, change: 'NEW', isOfOtherMember: true },
  ]);
  // A client that repeats its record at another node may report it there.
  await net.call(3, loan('1001', 'aaaa'));
  expect(await report(3, ['1001'])).toMatchObject([{ id: approved.id }]);

  for (const proposer of [0, 1]) {
    const key = `reviewed-${proposer}`;
    const undecided = await net.call(proposer, loan(key));
    await net.answer(undecided.id, 'APPROVE');
    await net.run(20_000);
    const { id, act } = await net.get({ kind: 'loan', key });
    expect([act, id === undecided.id]).toEqual(['YES', false]);
    for (const at of [0, 1, 2, 3]) expect(await report(at, [key])).toMatchObject(at === proposer ? [{ id }] : refused);
  }
});

test('a node that was down calls no key unknown before it has caught up', async () => {
  const { net, approve, report } = await network();
  await approve('first');
  net.validators[3].crash('kill');
  await approve('missed');
  for (const at of [0, 1, 2]) net.validators[at].crash('kill');
  await net.wait(net.validators[3].start());
  await expect(report(3, ['missed'])).rejects.toMatchObject({ code: 'NODE_STARTING' });
  for (const at of [0, 1, 2]) await net.wait(net.validators[at].start());
  await net.run(10_000);
  expect(await report(3, ['missed'], false, true)).toMatchObject([{ change: 'NEW' }]);
});
