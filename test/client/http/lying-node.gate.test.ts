import { createServer } from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import { printReport } from '../../../src/cli/commands/verify.ts';
import { Terminal } from '../../../src/cli/ui/terminal.ts';
import { encodeNodeMessage } from '../../../src/client/answers.ts';
import { Client } from '../../../src/client/client.ts';
import { idOf } from '../../../src/client/http/answer-verifier.ts';
import { DecisionProver } from '../../../src/client/http/decision-prover.ts';
import { decodeClientMessage } from '../../../src/client/messages.ts';
import { encodeRecord } from '../../../src/client.ts';
import { concatBytes, fromHex, toHex } from '../../../src/common/bytes.ts';
import { connect } from '../../../src/connect.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { decisionLeaf, decisionsRootOf } from '../../../src/protocol/blocks/commit.ts';
import { identifyProposals } from '../../../src/protocol/blocks/proposal.ts';
import { encodeCertificate } from '../../../src/protocol/proofs/certificate.ts';
import { merklePath } from '../../../src/protocol/proofs/merkle-path.ts';
import { encodeProof } from '../../../src/protocol/proofs/proof.ts';
import { openVerifier } from '../../../src/verify.ts';
import { certify, signedGenesis as genesis } from '../../support/signed.ts';
import { verifyWithGenesis } from '../../support/verify-file.ts';

const kernels = loadKernels();
const verifier = await openVerifier(genesis);
const base64 = (bytes) => Buffer.from(bytes).toString('base64');
const leafOf = (decided) => decisionLeaf(decided, decided.receipt);
const decisionOn = (id, decision, receipt = 0) => ({ id, decision, reason: 'QUORUM', confidence: 9860, receipt });

/** Commit 7 with these decisions, really signed. */
async function commitOf(decisions) {
  const leaves = decisions.map(leafOf);
  const certificate = await certify([0, 1, 3], { decisionsRoot: decisionsRootOf(kernels, concatBytes(...leaves)) });
  const proofOf = (i) => encodeProof({ certificate, decided: decisions[i], path: merklePath(kernels, leaves, i) });
  return { certificate, proofOf };
}

const same = { salt: new Uint8Array(16).fill(7), expiryMs: 1_800_000_000_123 };
const records = ['good', 'bad', 'second'].map((key) => ({ kind: 'loan', key, data: { amount: 5000 } }));
const ids = records.map((record) => idOf(kernels, {}, { record, ...same }));
const commit = await commitOf([
  decisionOn(fromHex(ids[0]), 'APPROVED'),
  decisionOn(fromHex(ids[1]), 'REJECTED'),
  decisionOn(fromHex(ids[2]), 'APPROVED', 9),
]);
const [GOOD, BAD, SECOND] = [
  { accepted: true, decision: 'APPROVED', execution: 'OK' },
  { accepted: false, decision: 'REJECTED' },
  { accepted: false, decision: 'APPROVED', execution: 'KEY_EXISTS', winner: ids[0] },
].map((fields, i) => ({
  id: ids[i],
  state: 'FINAL',
  reason: 'QUORUM',
  confidence: 0.986,
  commit: '7',
  votes: [{ validator: 'a', verdict: 'APPROVE' }],
  proof: base64(commit.proofOf(i)),
  record: records[i],
  salt: base64(same.salt),
  expireTime: new Date(same.expiryMs).toISOString(),
  ...fields,
}));

const CHANGED = [
  ['the amount', { ...GOOD, record: { ...GOOD.record, data: { amount: 5_000_000 } } }],
  ['the kind', { ...GOOD, record: { ...GOOD.record, kind: 'order' } }],
  ['the key', { ...GOOD, record: { ...GOOD.record, key: 'other' } }],
  ['a field beside the data', { ...GOOD, record: { ...GOOD.record, amount: 1 } }],
  ['the form of the record', { ...GOOD, record: 'a loan of 5000000' }],
  ['the salt', { ...GOOD, salt: base64(new Uint8Array(16)) }],
  ['the salt, which is removed', { ...GOOD, salt: undefined }],
  ['the expiry', { ...GOOD, expireTime: '2030-01-01T00:00:00Z' }],
  ['the expiry, beside the true one', { ...GOOD, expiryMs: same.expiryMs, expireTime: '2030-01-01T00:00:00Z' }],
  ['the decision', { ...BAD, decision: 'APPROVED' }],
  ['accepted', { ...BAD, accepted: true }],
  ['accepted, as a text', { ...BAD, accepted: 'false' }],
  ['accepted, after a failed execution', { ...SECOND, accepted: true }],
  ['the execution', { ...SECOND, execution: 'OK' }],
  ['the execution of a rejected record', { ...BAD, execution: 'OK' }],
  ['the reason', { ...GOOD, reason: 'POOLED' }],
  ['the confidence', { ...GOOD, confidence: 1 }],
  ['the commit', { ...GOOD, commit: '8' }],
  ['the cursor, to that of the next decision', { ...GOOD, cursor: '000000000007-00000001' }],
  ['the cursor, to the end of its commit', { ...GOOD, cursor: '000000000007-16777215' }],
  ['accepted, in another spelling beside the true one', { ...BAD, Accepted: true }],
  ['accepted, in another spelling alone', { ...BAD, accepted: undefined, ACCEPTED: true }],
  ['the decision, with a long s', { ...BAD, 'deci\u017fion': 'APPROVED' }],
  ['the record, in another spelling', { ...GOOD, Record: { ...GOOD.record, data: { amount: 5_000_000 } } }],
  ['the expiry, in another spelling', { ...GOOD, expire_time: '2030-01-01T00:00:00Z' }],
];

describe('pq verify', () => {
  const verify = (answer) => verifyWithGenesis(Buffer.from(JSON.stringify(answer)), genesis);

  it('prints the record that it checked, and names the fields that it could not check', async () => {
    const report = await verify({ ...SECOND, note: 'paid', problem: '' });
    expect(report).toMatchObject({ verified: true, accepted: false, unchecked: ['votes', 'winner', 'note'] });
    let text = '';
    printReport(new Terminal({ write: (part) => (text += part) }, {}), report);
    expect(text).toContain('record      {"data":{"amount":5000},"key":"second","kind":"loan"}');
    expect(text).toContain('not checked votes, winner, note');
  });

  it.each([8176, 8177])('shortens a record of %i bytes only if it is above the default limit', async (bytes) => {
    const record = { kind: 'loan', data: { note: 'é'.repeat(4000) + 'x'.repeat(bytes - 8034) } };
    let text = '';
    printReport(new Terminal({ write: (part) => (text += part) }, {}), { ...(await verify(GOOD)), record });
    expect(text.includes(record.data.note)).toBe(bytes === 8176);
    expect(text.includes('"kind":"loan"} (8177 bytes: --json')).toBe(bytes === 8177);
  });

  it.each([
    ...CHANGED,
    ['the id', { ...GOOD, id: BAD.id }],
    ['the state', { ...GOOD, state: 'PENDING' }],
    ['the proof, for that of another record', { ...BAD, proof: GOOD.proof }],
    ['the proof, for a certificate', { ...GOOD, proof: base64(encodeCertificate(commit.certificate)) }],
    ['a certificate, beside a decision', { Decision: 'APPROVED', proof: toHex(encodeCertificate(commit.certificate)) }],
    ['the commit of a certificate', { commit: 8, certificate: toHex(encodeCertificate(commit.certificate)) }],
  ])('refuses an answer after a change of %s', async (_, answer) => {
    expect(await verify(answer)).toMatchObject({ verified: false, code: 'PROOF_MISMATCH' });
  });

  it('refuses a field that is there twice, also in another spelling', async () => {
    const text = JSON.stringify(GOOD).replace('"amount"', '"\\u0061mount":5000000,"amount"');
    expect(await verifyWithGenesis(Buffer.from(text), genesis)).toMatchObject({ code: 'CERTIFICATE_FILE' });
  });

  it.each(['5000.0000000000000001', '4999.99999999999999999', '5.0000000000000000001e3'])(
    'refuses the amount %s, which parsing turns into the decided one',
    async (amount) => {
      const text = JSON.stringify(GOOD).replace('"amount":5000', `"amount":${amount}`);
      expect(await verifyWithGenesis(Buffer.from(text), genesis)).toMatchObject({ code: 'PROOF_MISMATCH' });
    },
  );

  it.each(['5000.0', '5e3', '5.000000000000000000E+03', '0.5e4'])('takes the amount 5000 as %s', async (amount) => {
    const own = `"amount":${amount}}},"ns":12345678901234567891`;
    const text = JSON.stringify(GOOD).replace('"amount":5000}}', own);
    expect(await verifyWithGenesis(Buffer.from(text), genesis)).toMatchObject({ verified: true });
  });

  it('takes the field names of the schema, as gRPC tools can print them', async () => {
    const report = await verify({ ...GOOD, expireTime: undefined, expire_time: GOOD.expireTime });
    expect(report).toMatchObject({ verified: true, record: GOOD.record, unchecked: ['votes'] });
  });

  it.each([undefined, ''])('says how to get the proof if it is %j', async (proof) => {
    expect((await verify({ ...GOOD, proof })).reason).toContain('"proof": true');
  });

  it('reads an answer with a byte order mark, and says how to save one in UTF-16', async () => {
    const verifyAs = (encoding) =>
      verifyWithGenesis(Buffer.from(`\ufeff${JSON.stringify(GOOD, null, 2)}\r\n`, encoding), genesis);
    expect(await verifyAs('utf8')).toMatchObject({ verified: true, record: GOOD.record });
    expect(await verifyAs('utf16le')).toMatchObject({ verified: false, code: 'FILE_TEXT' });
  });
});

it('verifyAnswer holds an answer to the id or the record that the caller expects', async () => {
  expect(await verifier.verifyAnswer(GOOD, { id: GOOD.id, record: GOOD.record })).toMatchObject({ accepted: true });
  for (const expected of [{ id: BAD.id }, { record: BAD.record }]) {
    await expect(verifier.verifyAnswer(GOOD, expected)).rejects.toMatchObject({ code: 'PROOF_ID' });
  }
  await expect(verifier.verifyAnswer({ ...GOOD, proof: '' })).rejects.toMatchObject({ code: 'PROOF_NONE' });
});

describe('connect with a genesis document', () => {
  /** A node that gives this answer to every call. */
  async function connectTo(answer) {
    const server = createServer((request, response) => {
      response.end(JSON.stringify(request.url.endsWith('Status') ? { chainId: verifier.chainId } : answer));
    });
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => {
      server.closeAllConnections();
      server.close();
    });
    return connect(`http://127.0.0.1:${server.address().port}`, { genesis });
  }

  it('reports a proved answer, also for an earlier proposal of the same record', async () => {
    const network = await connectTo(GOOD);
    const proved = { id: GOOD.id, accepted: true, verified: true, record: GOOD.record, unchecked: ['votes'] };
    expect(await network.get(GOOD.id)).toMatchObject(proved);
    expect(await network.propose(GOOD.record)).toMatchObject(proved);
    expect(await verifier.verifyAnswer(await network.get(GOOD.id))).toMatchObject({ accepted: true });
  });

  it.each(CHANGED)('refuses an answer after a change of %s', async (_, answer) => {
    await expect((await connectTo(answer)).get(answer.id)).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
  });

  it.each(['DECIDED', 'PENDING', 'final'])('reports no decision in the state %s', async (state) => {
    const network = await connectTo({ ...GOOD, state, proof: undefined });
    const open = {
      id: GOOD.id,
      act: 'NOT_YET',
      state: state === 'DECIDED' ? state : 'PENDING',
      accepted: false,
      verified: false,
    };
    expect(await network.get(GOOD.id)).toEqual(open);
    expect(await network.propose(GOOD.record, { ...same, timeout: 0 })).toEqual(open);
  });

  it('refuses an approval that names no commit and has no proof', async () => {
    const network = await connectTo({ ...GOOD, commit: undefined, proof: undefined });
    await expect(network.get(GOOD.id)).rejects.toMatchObject({ code: 'PROOF_NONE' });
  });

  it.each(['FINAL', 'PENDING'])('refuses the true answer about another record in the state %s', async (state) => {
    const network = await connectTo({ ...GOOD, state });
    await expect(network.get(BAD.id)).rejects.toMatchObject({ code: 'PROOF_ID' });
    await expect(network.submit(BAD.record)).rejects.toMatchObject({ code: 'PROOF_ID' });
    await expect(network.propose({ kind: 'loan', data: {} })).rejects.toMatchObject({ code: 'PROOF_ID' });
  });
});

describe('the QZMQ client', async () => {
  const proposals = Array.from({ length: 100 }, (_, amount) => encodeRecord({ kind: 'loan', data: { amount } }));
  const own = identifyProposals(kernels, proposals).map(({ id }, i) => decisionOn(id, i % 2 ? 'REJECTED' : 'APPROVED'));
  const foreign = (byte) => decisionOn(new Uint8Array(32).fill(byte), 'APPROVED');
  const all = [foreign(1), ...own.slice(0, 37), foreign(2), foreign(3), ...own.slice(37)];
  const { proofOf } = await commitOf(all);

  /** A node that reports these decisions on the proposals, and has the true proofs. */
  async function clientOf({ reported = own, index = 7, losesSession = false } = {}) {
    const asked = { proofs: 0 };
    const connect = async ({ onMessage, onClose }) => {
      const push = (message) => encodeNodeMessage(message).map(onMessage);
      const answer = ({ kind, requestId, id }) => {
        if (kind === 'submit') {
          push({
            kind: 'submitted',
            requestId,
            ids: concatBytes(...reported.map((each) => each.id)),
            refusals: new Map(),
          });
          push({ kind: 'decided', index, leaves: concatBytes(...reported.map(leafOf)) });
          return push({ kind: 'certified', index });
        }
        const isAsked = (each) => toHex(each.id) === toHex(id);
        if (kind === 'queryDecision') {
          const decided = reported.find(isAsked) ?? reported[0];
          return push({ kind: 'decision', requestId, answer: { state: 'certified', index, decided } });
        }
        if (asked.proofs++ === 0 && losesSession) return onClose();
        push({ kind: 'proof', requestId, proof: proofOf(all.findIndex(isAsked)) });
      };
      const send = (bytes) => Boolean(setImmediate(answer, decodeClientMessage(bytes.slice())));
      return { send, close: async () => {} };
    };
    const client = await Client.connect({ connect, reconnect: true }, new DecisionProver(kernels, genesis));
    onTestFinished(() => client.close());
    const endOf = ({ certified }) =>
      certified.then(
        ({ decision }) => decision.decision,
        ({ code }) => code,
      );
    return { client, asked, ends: () => Promise.all(client.submit(proposals).map(endOf)) };
  }
  const truth = own.map(({ decision }) => decision);

  it('proves a hundred decisions with a few proofs', async () => {
    const { asked, ends } = await clientOf();
    expect(await ends()).toEqual(truth);
    expect(asked.proofs).toBeLessThan(20);
  });

  it('asks for the proof again after a lost session', async () => {
    expect(await (await clientOf({ losesSession: true })).ends()).toEqual(truth);
  });

  it.each([1, 36, 37, 64, 99])('refuses a changed decision at place %i, and only this one', async (place) => {
    const changed = { ...own[place], ...(place % 2 ? { decision: 'APPROVED' } : { confidence: 1 }) };
    const { client, ends } = await clientOf({ reported: own.with(place, changed) });
    expect(await ends()).toEqual(truth.with(place, 'PROOF_MISMATCH'));
    await expect(client.decision(changed.id)).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
  });

  it.each([0, 8])('refuses decisions that commit %i does not hold', async (index) => {
    expect(new Set(await (await clientOf({ index })).ends())).toEqual(new Set(['PROOF_MISMATCH']));
  });

  it('refuses the id of another proposal', async () => {
    const { client, ends } = await clientOf({ reported: own.with(1, own[0]) });
    expect(new Set(await ends())).toEqual(new Set(['PROOF_ID']));
    await expect(client.decision(own[1].id)).rejects.toMatchObject({ code: 'PROOF_ID' });
  });
});
