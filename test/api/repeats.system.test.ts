import { setTimeout as delay } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { AnswerVerifier } from '../../src/client/http/answer-verifier.ts';
import { toHex } from '../../src/common/bytes.ts';
import { connect } from '../../src/connect.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { isArchiveProof } from '../../src/protocol/proofs/seal.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';
import { call as post, SOON, testApi } from './calls.ts';
import { judged, recordsNetwork } from './records-network.ts';

const loan = (verdict: 'approve' | 'reject', key?: string) => ({
  kind: 'loan',
  ...(key && { key }),
  data: judged(verdict),
});

test('a repeated call gets the first result at any node, also at one that was down', async () => {
  const network = await recordsNetwork(4);
  const nodes = [];
  for (const index of [0, 1, 2, 3]) nodes.push(await network.start(index));
  const [first, second, , fourth] = nodes.map(({ service }) => service);
  await expect.poll(() => [first, second, fourth].every((each) => each!.status().ready), SOON).toBe(true);

  const rejected = await first!.records.propose(loan('reject', 'bad'), SOON);
  expect(rejected).toMatchObject({ state: 'FINAL', decision: 'REJECTED' });
  await second!.records.get(rejected.id, SOON);
  // Only the member that took the record knows its cause.
  expect(await second!.records.propose(loan('reject', 'bad'), SOON)).toEqual({ ...rejected, cause: undefined });
  const api = await testApi();
  api.attach(second!);
  const client = await connect(api.url, { genesis: network.genesis });
  const { id, salt, expiryMs } = rejected;
  expect(await client.propose(loan('reject', 'bad'))).toMatchObject({ id, salt, expiryMs, verified: true });
  const again = await client.propose(loan('reject', 'bad'), { reconsider: true });
  const label = { id, label: 'APPROVE', record: loan('reject', 'bad'), expireTime: new Date(expiryMs!).toISOString() };
  const codeOf = async (bytes: Uint8Array) =>
    (await post(api, 'Report', { ...label, salt: Buffer.from(bytes).toString('base64') })).headers['pq-code'];
  // This network has no shared model, so even the right record is of no use.
  expect([await codeOf(salt!), await codeOf(again.salt!)]).toEqual(['REPORT_UNUSED', 'REPORT_RECORD']);
  expect([again.id === rejected.id, again.decision]).toEqual([false, 'REJECTED']);

  const atOnce = await Promise.all(
    [first, second].map((each) => each!.records.propose(loan('approve', 'twice'), SOON)),
  );
  expect(atOnce[0]).toMatchObject({ accepted: true });
  expect(atOnce[1]).toEqual(atOnce[0]);
  const firstApi = await testApi();
  firstApi.attach(first!);
  const batch = { records: [loan('approve', 'twice in a batch')], wait: '30s' };
  const batches = await Promise.all([firstApi, api].map(async (at) => (await post(at, 'ProposeMany', batch)).json));
  const [{ proposal, ...made }] = batches[0].results;
  expect(proposal).toMatchObject({ id: made.id, accepted: true });
  expect(batches[1].results).toEqual([{ ...made, proposal }]);

  await nodes[3]!.node.stop();
  const call = { salt: new Uint8Array(16).fill(7), expiryMs: Date.now() + 8000 };
  const approved = await first!.records.propose(loan('approve'), { ...call, ...SOON });
  const missed = await first!.records.propose(loan('reject', 'missed'), SOON);
  expect(approved.accepted).toBe(true);
  await delay(call.expiryMs - Date.now() + 1);
  const { service } = await network.start(3);
  const patiently = async (...args: Parameters<typeof service.records.propose>) => {
    for (;;) {
      const outcome = await service.records.propose(...args).catch((error) => {
        if (error.code !== 'NODE_STARTING') throw error;
      });
      if (outcome) return outcome;
    }
  };
  const repeated = [patiently(loan('approve'), { ...call, ...SOON }), patiently(loan('reject', 'missed'), SOON)];
  expect((await Promise.all(repeated)).map(({ id }) => id)).toEqual([approved.id, missed.id]);
  const late = patiently(loan('approve'), { expiryMs: Date.now() - 1 });
  await expect(late).rejects.toMatchObject({
    code: 'PROPOSAL_EXPIRED',
    message: expect.stringContaining('a later one'),
  });

  // The three others could approve a rejected key now, and this node would not know.
  expect((await service.list({}, 1, '')).warning).toBeUndefined();
  await Promise.all(nodes.slice(0, 3).map(({ node }) => node.stop()));
  await expect.poll(() => service.networkStatus().connected, SOON).toBe(1);
  const behind = { code: 'NODE_STARTING' };
  await expect(service.records.propose(loan('reject', 'missed'))).rejects.toMatchObject(behind);
  await expect(service.records.get({ kind: 'loan', key: 'missed' })).rejects.toMatchObject(behind);
  expect(await service.records.propose(loan('approve', 'twice'))).toEqual(atOnce[0]);
  const lone = await testApi();
  lone.attach(service);
  const onWarning = vi.fn();
  expect(await Array.fromAsync((await connect(lone.url)).list({ key: 'missed', onWarning }))).toHaveLength(1);
  expect(onWarning.mock.calls).toEqual([[expect.stringContaining('may lack the newest')]]);
});

test('a decision keeps its record, votes and proof when its blocks are deleted', async () => {
  const network = await recordsNetwork(1);
  const history = { retain: 10, snapshotEvery: 10, segmentCommits: 200 };
  const { node, service: before } = await network.start(0, history);
  const { id } = await before.records.propose(loan('approve', 'old'), SOON);
  const answer = await before.records.get(id, { votes: true, proof: true });
  const verifier = new AnswerVerifier(loadKernels(), network.genesis);
  // Old blocks go only when the commits after them span two seconds.
  while (before.proposals.certificate(answer.commit!).length > 0) {
    await before.records.propose(loan('approve'), SOON);
    await delay(250);
  }
  await node.stop();

  const { service } = await network.start(0, history);
  const kept = await service.records.get(id, { votes: true, proof: true });
  expect({ ...kept, proof: null }).toEqual({ ...answer, proof: null });
  expect(await verifier.verifyAnswer(kept, { id })).toMatchObject({ accepted: true });
  expect(await service.records.propose(loan('approve', 'old'))).toMatchObject({ id, accepted: true });
  const other = service.records.submit({ ...loan('approve', 'old'), data: judged('approve', { amount: 1 }) });
  await expect(other).rejects.toMatchObject({ code: 'KEY_TAKEN', data: { winner: id } });

  while (service.status().commitIndex < 200) await service.records.propose(loan('approve'), SOON);
  await expect
    .poll(async () => isArchiveProof((await service.records.get(id, { proof: true })).proof!), SOON)
    .toBe(true);
  const api = await testApi();
  api.attach(service);
  const client = await connect(api.url, { genesis: network.genesis });
  const sealed = await service.records.get(id, { votes: true, proof: true });
  expect(await client.get(id, { votes: true, sealed: true })).toMatchObject({
    verified: true,
    proof: sealed.proof,
    unchecked: ['votes.model', 'votes.confidence', 'recordConfidence'],
  });
  const fileOf = (fields: object) =>
    Buffer.from(
      JSON.stringify({
        ...sealed,
        proof: toHex(sealed.proof!),
        salt: Buffer.from(sealed.salt!).toString('base64'),
        ...fields,
      }),
    );
  expect(await verifyWithGenesis(fileOf({}), network.genesis)).toMatchObject({
    verified: true,
    record: { key: 'old' },
    unchecked: ['recordConfidence', 'votes.model', 'votes.confidence'],
    archived: { votes: [{ validator: 'validator-0', verdict: 'APPROVE' }] },
  });
  const [vote] = sealed.votes!;
  for (const votes of [
    [{ ...vote, verdict: 'REJECT' }],
    [vote, vote],
    [{ ...vote, Verdict: 'REJECT' }],
    'none',
    [null],
  ]) {
    expect(await verifyWithGenesis(fileOf({ votes }), network.genesis)).toMatchObject({ code: 'PROOF_MISMATCH' });
  }
});
