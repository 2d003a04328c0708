import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { SimpleModel, type SimpleModelFile } from '../../src/agent/simple-model.ts';
import { DOUBLE_SIGNERS } from '../../src/app/learning/evidence.ts';
import { buildRegister, buildTransfer } from '../../src/app/payments-client.ts';
import { accountId } from '../../src/app/payments-format.ts';
import { fromHex } from '../../src/common/bytes.ts';
import { initHome } from '../../src/home/home.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { decodeProposal, encodeProposal } from '../../src/protocol/blocks/proposal.ts';
import { chainIdOf } from '../../src/protocol/committee/genesis.ts';
import type { ProposalId } from '../../src/protocol/types.ts';
import { PROTOCOL_DATA } from '../../src/records/proposals.ts';
import { devnetAccount, devnetGenesis, devnetIdentity, devnetSeed } from '../../src/validator/devnet.ts';
import { openNode } from '../../src/validator/node.ts';
import { certified, submit } from './network.ts';
import { temporaryDirectory } from './temporary.ts';

const kernels = loadKernels();
const guide = readFileSync(new URL('../../docs/reference/cards.md', import.meta.url), 'utf8');

/** Rejects payments of accounts that have sent more than twice, and payments to accounts that have received 1000 together. */
const CARD = {
  kind: 'transaction',
  input: ['behaviour.sent_count', 'recipient.received_sum'],
  weights: [10, 0.1],
  bias: -25,
};

async function startedWith(card: SimpleModelFile, genesis = devnetGenesis(1)) {
  const home = temporaryDirectory();
  await initHome(home, { genesis, seed: devnetSeed(0) });
  const agent = new Agent();
  agent.addModel(SimpleModel.of(card));
  agent.addModule('registrations', async ({ kind }) => ({
    verdict: kind === PROTOCOL_DATA.OTHER ? 'approve' : 'abstain',
    weight: 1,
  }));
  const listen = { host: '127.0.0.1', port: 0 };
  const node = await openNode({ home, genesis, identity: devnetIdentity(0), listen, agent, log: () => {} });
  onTestFinished(() => node.stop());
  const chainId = chainIdOf(kernels, genesis);
  let nonce = 0;
  const context = () => ({ kernels, chainId, expiryMs: Date.now() + 20_000 });
  const sign = (from: number, to: number, amount: number, nonce: number, origin = '') => {
    const recipient = accountId(kernels, devnetAccount(to).publicKey);
    return buildTransfer(context(), devnetAccount(from), { nonce, to: recipient, amount, fee: 1, origin });
  };
  const pay = async (from: number, to: number, amount: number, origin = '') => {
    const proposal = await sign(from, to, amount, nonce++, origin);
    const [decided] = await certified(node, await submit(node, [proposal]));
    return decided!;
  };
  return { node, pay, sign, context };
}

test('a model votes on payments by how the sender and the recipient behave', async () => {
  const { node, pay } = await startedWith(CARD);
  const said: string[] = [];
  for (let i = 0; i < 4; i++) said.push((await pay(1, 2, 1)).decision);
  expect(said).toEqual(['APPROVED', 'APPROVED', 'APPROVED', 'REJECTED']);
  expect((await pay(3, 4, 1000)).decision).toBe('APPROVED');
  expect((await pay(5, 4, 1)).decision).toBe('REJECTED');
  expect((await pay(5, 6, 1)).decision).toBe('APPROVED');
  expect(node.status().modelProblems).toEqual([]);
  expect(node.status().memberVotes).toMatchObject([{ validator: 'node-1', disagreed: 0, brier: null }]);
});

test('the card in docs/reference/cards.md that reads behaviour makes a validator that votes', async () => {
  const { input } = JSON.parse(/^\{.*behaviour.*\}$/m.exec(guide)![0]) as { input: string[] };
  const { node, pay } = await startedWith({ kind: 'transaction', input, weights: input.map(() => 0), bias: -5 });
  expect((await pay(1, 2, 5)).decision).toBe('APPROVED');
  expect(node.status().modelProblems).toEqual([]);
});

/** A network of one whose shared model reads the origin of a payment and how often its account has paid. */
async function startedLearning() {
  const genesis = devnetGenesis(1);
  const features = {
    type: 'joined',
    parts: [
      { type: 'ngrams', field: 'origin', size: 16, lengths: [2, 3] },
      { type: 'bins', fields: [{ name: 'behaviour.sent_count', edges: [0, 1, 2] }] },
    ],
  };
  const model = {
    name: 'payments',
    kind: 'transaction',
    features,
    intervalMs: 100,
    ratePerMille: 1,
    rejectPercent: 50,
  };
  const state = { ...(genesis.application.state as object), learning: { models: [model] } };
  const application = { ...genesis.application, state };
  return startedWith({ ...CARD, weights: [0, 0] }, { ...genesis, application });
}

test('a published label of a payment teaches how its account had behaved when it paid', async () => {
  const { node, pay } = await startedLearning();
  await pay(1, 2, 1, 'first.example');
  const { id } = await pay(1, 2, 1, 'shop.example');
  await pay(1, 2, 1, 'last.example');
  const { published } = await node.service.report(Buffer.from(id).toString('hex'), true, true);
  const [label] = await certified(
    node,
    published.map((each) => fromHex(each) as ProposalId),
  );
  expect(label).toMatchObject({ decision: 'APPROVED' });
  expect(node.service.learning.models[0]!.examples).toMatchObject([
    { author: 0, reject: true, source: ['shop.example', 1] },
  ]);
});

test('an account that signs two payments with one nonce becomes an agreed example of bad behaviour', async () => {
  const { node, pay, sign } = await startedLearning();
  await pay(1, 2, 1);
  const [one, other] = [await sign(1, 3, 5, 7), await sign(1, 4, 5, 7)];
  const decided = await certified(node, await submit(node, [one, other]));
  expect(decided.map(({ decision }) => decision).sort()).toEqual(['APPROVED', 'CONFLICT']);
  const account = accountId(kernels, devnetAccount(1).publicKey);
  expect(node.service.learning.models[0]!.examples).toEqual([
    { author: DOUBLE_SIGNERS, proposal: account, reject: true, source: [null, 1] },
  ]);
});

test('nobody can use up the nonces of an account that is not registered yet', async () => {
  const genesis = devnetGenesis(1);
  const { payments } = genesis.application.state as { payments: unknown[] };
  const newcomer = payments.length - 1;
  const state = { ...(genesis.application.state as object), payments: payments.slice(0, -1) };
  const { node, pay, sign, context } = await startedWith(
    { kind: 'transaction', input: ['amount'], weights: [0], bias: -25 },
    { ...genesis, application: { ...genesis.application, state } },
  );
  const forged = decodeProposal(await sign(newcomer, 1, 1, 0));
  const unsigned = encodeProposal({ ...forged, signature: new Uint8Array(forged.signature.length) });
  expect(await node.service.proposals.submit([unsigned])).toMatchObject([
    { taken: false, code: 'PROPOSAL_UNKNOWN_ACCOUNT' },
  ]);
  const registration = await buildRegister(context(), devnetAccount(newcomer));
  await certified(node, await submit(node, [registration]));
  await pay(1, newcomer, 100);
  const [paid] = await certified(node, await submit(node, [await sign(newcomer, 1, 1, 0)]));
  expect(paid).toMatchObject({ decision: 'APPROVED', receipt: 0 });
});
