import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes } from '../../../src/common/bytes.ts';
import { decisionLeaf, type ExecutedDecision, splitLeaves } from '../../../src/protocol/blocks/commit.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { DECISION, type DecisionName, type ProposalId, REASON, type ReasonName } from '../../../src/protocol/types.ts';

const decisions: fc.Arbitrary<ExecutedDecision[]> = fc.array(
  fc.record({
    id: fc.uint8Array({ minLength: 32, maxLength: 32 }) as unknown as fc.Arbitrary<ProposalId>,
    decision: fc.constantFrom(...(Object.keys(DECISION) as DecisionName[])),
    reason: fc.constantFrom(...(Object.keys(REASON) as ReasonName[])),
    confidence: fc.nat(10_000),
    receipt: fc.oneof(fc.constant(0), fc.nat(2 ** 31)),
  }),
  { maxLength: 20 },
);

test('a list has the leaves of its decisions, and gives the decisions back', async () => {
  await fc.assert(
    fc.property(decisions, (given) => {
      const receipts = given.map(({ receipt }) => receipt);
      const list = DecisionList.of(given, receipts);
      expect(list.leaves).toEqual(concatBytes(...given.map((each) => decisionLeaf(each, each.receipt))));
      expect([...list]).toEqual(given);
      expect(given.map((_, i) => [list.decisionOf(i), list.reasonOf(i)])).toEqual(
        given.map(({ decision, reason }) => [decision, reason]),
      );
    }),
  );
});

test('receipts go into a copy, because others may read the list without them', () => {
  const id = new Uint8Array(32).fill(5);
  const list = DecisionList.of(
    [1, 2, 3].map((confidence) => ({ id, decision: 'APPROVED', reason: 'QUORUM', confidence })),
  );
  expect(list.withReceipts([0, 0, 0])).toBe(list);
  expect(Array.from(list.withReceipts([0, 7, 0]), ({ receipt }) => receipt)).toEqual([0, 7, 0]);
  expect(Array.from(list, ({ receipt }) => receipt)).toEqual([0, 0, 0]);
});

test('some of the decisions are a list of their own', async () => {
  await fc.assert(
    fc.property(decisions, fc.iterator(fc.boolean()), (given, picks) => {
      const list = DecisionList.of(given);
      const positions = [...given.keys()].filter(() => picks.next().value);
      const leaves = splitLeaves(list.leaves);
      expect(splitLeaves(list.pick(positions).leaves)).toEqual(positions.map((i) => leaves[i]));
    }),
  );
});
