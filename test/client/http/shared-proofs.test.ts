/** Answers of `ProposeMany`, whose proofs share their certificates, from a node that may lie. */
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { idOf } from '../../../src/client/http/answer-verifier.ts';
import { OutcomeChecker } from '../../../src/client/http/outcome-checker.ts';
import { concatBytes, fromHex } from '../../../src/common/bytes.ts';
import { connect } from '../../../src/connect.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { decisionLeaf, decisionsRootOf } from '../../../src/protocol/blocks/commit.ts';
import { encodeCertificate } from '../../../src/protocol/proofs/certificate.ts';
import { merklePath } from '../../../src/protocol/proofs/merkle-path.ts';
import { encodeProof, PROOF_FIXED_BYTES } from '../../../src/protocol/proofs/proof.ts';
import { openVerifier } from '../../../src/verify.ts';
import { certify, signedGenesis as genesis } from '../../support/signed.ts';

const kernels = loadKernels();
const verifier = await openVerifier(genesis);
const base64 = (bytes) => Buffer.from(bytes).toString('base64');
const same = { salt: new Uint8Array(16).fill(7), expiryMs: 4_000_000_000_123 };

/** Each decision and reason, and whether the quick check covers it. */
const CASES = [
  { decision: 'APPROVED', reason: 'QUORUM', act: 'YES', execution: 'OK', isQuick: true },
  { decision: 'REJECTED', reason: 'QUORUM', act: 'NO', isQuick: true },
  { decision: 'APPROVED', reason: 'POOLED', act: 'YES', execution: 'OK', isQuick: true },
  { decision: 'REJECTED', reason: 'POOLED', act: 'NO', isQuick: true },
  { decision: 'REJECTED', reason: 'MALFORMED', act: 'NO', isQuick: true },
  { decision: 'APPROVED', reason: 'QUORUM', act: 'NO', execution: 'KEY_EXISTS', receipt: 9, isQuick: false },
  { decision: 'CONFLICT', reason: 'CLAIMED', act: 'NO', isQuick: false },
  { decision: 'EXPIRED', reason: 'TIMEOUT', act: 'NO', isQuick: false },
  { decision: 'EXPIRED', reason: 'EPOCH', act: 'NO', isQuick: false },
  { decision: 'EXPIRED', reason: 'SPLIT', act: 'NO', isQuick: false },
];
const records = CASES.map((_, i) => ({ kind: 'loan', key: `key-${i}`, data: { amount: 5000 } }));
const ids = records.map((record) => idOf(kernels, {}, { record, ...same }));
const decisions = CASES.map(({ decision, reason, receipt = 0 }, i) => ({
  id: fromHex(ids[i]),
  decision,
  reason,
  confidence: 9860,
  receipt,
}));
const leaves = decisions.map((decided) => decisionLeaf(decided, decided.receipt));
const decisionsRoot = decisionsRootOf(kernels, concatBytes(...leaves));
const certificate = await certify([0, 1, 3], { decisionsRoot });
const encoded = encodeCertificate(certificate);
const OTHER_COMMIT = encodeCertificate(await certify([0, 1, 3]));
const FORGED = encodeCertificate({
  ...certificate,
  entries: certificate.entries.with(0, { ...certificate.entries[0], signature: certificate.entries[1].signature }),
});

function pathOf(i, signed = certificate) {
  const proof = encodeProof({ certificate: signed, decided: decisions[i], path: merklePath(kernels, leaves, i) });
  const end = PROOF_FIXED_BYTES + encodeCertificate(signed).length;
  return concatBytes(proof.subarray(0, PROOF_FIXED_BYTES), proof.subarray(end));
}

const answers = CASES.map(({ decision, reason, act, execution }, i) => ({
  id: ids[i],
  state: 'FINAL',
  act,
  accepted: act === 'YES',
  decision,
  reason,
  confidence: 0.986,
  commit: '7',
  decideTime: new Date(certificate.commits[0].timestampMs).toISOString(),
  cursor: `000000000007-0000000${i}`,
  kind: 'loan',
  key: records[i].key,
  proposer: 'a',
  ...(execution && { execution }),
}));
const [GOOD, BAD] = answers;

test.each(CASES.map((each, i) => [each.decision, each.reason, each.isQuick, i]))(
  'the quick check of %s by %s equals the whole check, or leaves the answer to it',
  async (_, __, isQuick, i) => {
    const checker = new OutcomeChecker(verifier);
    const proof = { path: pathOf(i), certificate: encoded };
    const whole = await checker.check({}, answers[i], ids[i], { known: { record: records[i], ...same }, proof });
    expect(await checker.checkQuickly({}, answers[i], records[i], proof)).toEqual(isQuick ? whole : undefined);
  },
);

/** Sends the first three records in one call. The node changes the result of record `i`. Gives each `act`, or the code of the error. */
async function actsAfter(i, change, certificates = [encoded]) {
  const results = answers.slice(0, 3).map((proposal, at) => ({ proposal, path: base64(pathOf(at)), certificate: 0 }));
  results[i] = { ...results[i], ...change };
  const server = createServer((request, response) => {
    const batch = { results, certificates: certificates.map(base64) };
    response.end(JSON.stringify(request.url.endsWith('Status') ? { chainId: verifier.chainId } : batch));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const network = await connect(`http://127.0.0.1:${server.address().port}`, { genesis });
  const outcomes = records.slice(0, 3).map((record) => network.propose(record, { ...same, timeout: 1000 }));
  return (await Promise.allSettled(outcomes)).map(({ value, reason }) => value?.act ?? reason.code);
}

test('true answers share one certificate', async () => {
  expect(await actsAfter(0, {})).toEqual(['YES', 'NO', 'YES']);
});

test.each([
  ['NO over an approval', 0, { ...GOOD, act: 'NO' }],
  ['a rejection over an approval', 0, { ...GOOD, act: 'NO', accepted: false, decision: 'REJECTED' }],
  ['YES over a rejection', 1, { ...BAD, act: 'YES' }],
  ['an approval over a rejection', 1, { ...BAD, act: 'YES', accepted: true, decision: 'APPROVED', execution: 'OK' }],
  ['accepted', 1, { ...BAD, accepted: true }],
  ['accepted, as a text', 1, { ...BAD, accepted: 'false' }],
  ['accepted, in another spelling', 1, { ...BAD, Accepted: true }],
  ['an execution of a rejected record', 1, { ...BAD, execution: 'OK' }],
  ['another kind', 1, { ...BAD, kind: 'order' }],
  ['another key', 0, { ...GOOD, key: 'other' }],
  ['another reason', 1, { ...BAD, reason: 'POOLED' }],
  ['another confidence', 0, { ...GOOD, confidence: 1 }],
  ['another commit', 1, { ...BAD, commit: '8' }],
  ['another time', 1, { ...BAD, decideTime: '2020-01-01T00:00:00Z' }],
  ['another cursor', 0, { ...GOOD, cursor: BAD.cursor }],
])('a shared answer with %s costs only its record', async (_, i, proposal) => {
  expect(await actsAfter(i, { proposal })).toEqual(['YES', 'NO', 'YES'].with(i, 'PROOF_MISMATCH'));
});

test.each([
  ['the path of another record', { path: base64(pathOf(2)) }, 'PROOF_ID'],
  ['the certificate of another commit', { certificate: 1 }, 'PROOF_ROOT'],
  ['a forged copy of the checked certificate', { certificate: 2 }, 'CERTIFICATE_SIGNATURE'],
  ['the offset of a longer certificate', { path: base64(pathOf(1, await certify([0, 1, 2, 3]))) }, 'SSZ_OFFSET'],
])('a shared proof with %s costs only its record', async (_, change, code) => {
  expect(await actsAfter(1, change, [encoded, OTHER_COMMIT, FORGED])).toEqual(['YES', code, 'YES']);
});

test('a forged certificate fails every record that shares it', async () => {
  expect(await actsAfter(0, {}, [FORGED])).toEqual(new Array(3).fill('CERTIFICATE_SIGNATURE'));
});
