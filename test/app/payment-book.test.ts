import { describe, expect, test } from 'vitest';
import type { Unapproved } from '../../src/app/application.ts';
import { DOUBLE_SIGNERS } from '../../src/app/learning/evidence.ts';
import {
  LABEL_KIND,
  LEARNING_CONTEXT,
  learningDigest,
  learningProposal,
} from '../../src/app/learning/learning-format.ts';
import type { SharedModelSpec } from '../../src/app/learning/model-spec.ts';
import { PaymentBook } from '../../src/app/learning/payment-book.ts';
import { Modules } from '../../src/app/modules.ts';
import { toHex } from '../../src/common/bytes.ts';
import { mlDsa } from '../../src/crypto/mldsa.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { listOf } from '../support/proposal-lists.ts';
import { account, CHAIN_ID, changed, flipped, kernels, type TestAccount, transfer } from './accounts.ts';

const SPEC: SharedModelSpec = {
  name: 'accounts',
  kind: 'transaction',
  features: {
    type: 'bins',
    fields: [
      { name: 'behaviour.sent_count', edges: [0, 5, 10] },
      { name: 'behaviour.sent_sum', edges: [0, 100, 1000] },
    ],
  },
  intervalMs: 100,
  ratePerMille: 250,
  rejectPercent: 10,
};

/** Reads other values too. */
const MIXED: SharedModelSpec = {
  ...SPEC,
  name: 'mixed',
  features: {
    type: 'joined',
    parts: [
      { type: 'ngrams', field: 'origin', size: 16, lengths: [2, 3] },
      { type: 'bins', fields: [{ name: 'behaviour.sent_count', edges: [0, 5, 10] }] },
      { type: 'bins', fields: [{ name: 'recipient.received_count', edges: [0, 5, 10] }] },
      { type: 'bins', fields: [{ name: 'amount', edges: [0, 5, 10] }] },
    ],
  },
};

const member = mlDsa.keyPair(new Uint8Array(32).fill(9));
const [alice, bob, carol] = [account(0), account(1), account(2)];

function started() {
  const app = new Modules({ kernels, chainId: CHAIN_ID });
  const payments = [alice, bob, carol].map(({ signer }) => ({ publicKey: toHex(signer.publicKey), balance: 1000 }));
  app.initChain({ payments, learning: { models: [SPEC, MIXED] } });
  let index = 0;
  const run = (approved: readonly IdentifiedProposal[], conflicts: readonly IdentifiedProposal[] = []): number[] => {
    const unapproved = conflicts.map((proposal): Unapproved => ({ proposal, outcome: 'conflict' }));
    return app.finalizeBlock({ index: ++index, timestampMs: index, approved: listOf(approved), unapproved }).receipts;
  };
  return { app, run, examples: () => app.sharedModels[0]!.examples };
}

describe('an account that signs two payments with one nonce', () => {
  test('becomes one agreed example, which tells nothing about anybody else', async () => {
    const { app, run, examples } = started();
    run([await transfer(alice, bob, { nonce: 0, amount: 20 })]);
    const first = await transfer(alice, bob, { nonce: 1, amount: 30, origin: 'shop.example' });
    run([first], [await transfer(alice, carol, { nonce: 1, amount: 30, origin: 'shop.example' })]);
    const example = { author: DOUBLE_SIGNERS, proposal: alice.id, reject: true };
    expect(examples()).toEqual([{ ...example, source: [1, 20] }]);
    expect(app.sharedModels[1]!.examples).toEqual([{ ...example, source: [null, 1, null, null] }]);
    run([], [await transfer(alice, carol, { nonce: 1, amount: 31 })]);
    expect(examples()).toEqual([{ ...example, source: [2, 50] }]);
  });

  test.each<[string, (first: IdentifiedProposal) => Promise<IdentifiedProposal>]>([
    ['pays the same again, because it got no answer', () => transfer(alice, bob, { nonce: 0, amount: 20, fee: 3 })],
    ['uses a nonce of another account', () => transfer(bob, carol, { nonce: 0, amount: 5 })],
    [
      'has not signed the second payment',
      async () => {
        const forged = await transfer(alice, carol, { nonce: 0, amount: 5 });
        return changed(forged, { signature: flipped(forged.proposal.signature) });
      },
    ],
  ])('is no example if it %s', async (_, second) => {
    const { run, examples } = started();
    const first = await transfer(alice, bob, { nonce: 0, amount: 20 });
    expect(run([first], [await second(first)])).toEqual([0]);
    expect(examples()).toEqual([]);
  });

  test('is no example if the first payment failed', async () => {
    const { run, examples } = started();
    const tooMuch = await transfer(alice, bob, { nonce: 0, amount: 2000 });
    expect(run([tooMuch], [await transfer(alice, bob, { nonce: 0, amount: 900 })])).not.toEqual([0]);
    expect(examples()).toEqual([]);
  });
});

test('a label must have the values from the time of the payment, also after a restart from a snapshot', async () => {
  const { app, run } = started();
  run([await transfer(alice, bob, { nonce: 0, amount: 20 })]);
  const paid = await transfer(alice, bob, { nonce: 1, amount: 30 });
  run([paid]);
  run([await transfer(alice, bob, { nonce: 2, amount: 40 })]);
  expect(app.paymentSources(paid.id)).toEqual({ accounts: [1, 20], mixed: [null, 1, 1, 30] });
  const restored = started().app;
  const pieces = [...app.snapshot().pieces];
  restored.restore(pieces, app.info());
  for (const each of [app, restored]) {
    const codeOf = async (source: readonly number[]) => {
      const body = {
        kind: LABEL_KIND,
        model: 0,
        proposal: paid.id,
        reject: true,
        source: JSON.stringify(source),
      } as const;
      const label = learningProposal(body, 0, 1000);
      const signature = await member.sign(learningDigest(kernels, CHAIN_ID, label), LEARNING_CONTEXT);
      const context = { publicKeyOf: () => member.publicKey, dataOf: () => undefined };
      const result = await each.checkTx({ ...paid, proposal: { ...label, signature } }, context);
      return result.ok ? 'OK' : result.code;
    };
    expect([await codeOf([1, 20]), await codeOf([3, 90])]).toEqual(['OK', 'MALFORMED']);
  }
});

/** Payment number `i` of an account. */
function payment(from: TestAccount, i: number) {
  const behaviour = { sent_count: i, sent_sum: 10 * i };
  const data = { from: toHex(from.id), to: toHex(carol.id), amount: i, behaviour };
  return { id: new Uint8Array(32).fill(i + 1), data, nonce: i, isExecuted: true, isConflict: false };
}

test('the book of payments forgets the oldest, and a restored one goes on alike', () => {
  const book = new PaymentBook(kernels, [SPEC], 4);
  for (let i = 0; i < 6; i++) book.add(payment(alice, i));
  const known = (of: PaymentBook) => [0, 1, 2, 3, 4, 5].filter((i) => of.source(payment(alice, i).id, 0) !== null);
  expect(known(book)).toEqual([2, 3, 4, 5]);
  const snapshot = book.snapshot();
  const root = book.root();
  book.add(payment(bob, 7));
  const pieces = [...snapshot.pieces];
  const restored = book.fresh();
  restored.restore(pieces);
  expect(toHex(restored.root())).toBe(toHex(root));
  restored.add(payment(bob, 7));
  expect(toHex(restored.root())).toBe(toHex(book.root()));
  expect(known(restored)).toEqual([3, 4, 5]);
  for (const each of [book, restored]) {
    const other = { ...payment(alice, 5), data: { ...payment(alice, 5).data, amount: 99 } };
    expect([each.contradicts(other), each.contradicts(payment(alice, 5))]).toEqual([true, false]);
    expect(each.contradicts({ ...other, nonce: 2 })).toBe(false);
  }
  const miscounted = book.fresh();
  miscounted.restore([flipped(pieces[0]!), pieces[1]!]);
  expect(toHex(miscounted.root())).not.toBe(toHex(root));
  const invalid = expect.objectContaining({ code: 'APP_SNAPSHOT_INVALID' });
  for (const bent of [[], pieces.slice(0, 1), [pieces[0]!, flipped(pieces[1]!, 5)]])
    expect(() => book.fresh().restore(bent)).toThrow(invalid);
});
