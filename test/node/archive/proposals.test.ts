import { expect, test } from 'vitest';
import { loadKernels } from '../../../src/kernels/load.ts';
import { ArchivedProposals, CLIENTS } from '../../../src/node/archive/proposals.ts';
import { identifyOldProposals, strippedProposal } from '../../../src/protocol/blocks/proposal.ts';
import { makeBlock, makeCommittee, makeProposals } from '../../support/chain.ts';
import { listOf } from '../../support/proposal-lists.ts';
import { ManualClock } from '../manual-clock.ts';
import { Archives, rowsOf } from './archives.ts';

const kernels = loadKernels();
const committee = makeCommittee(kernels);
const proposals = makeProposals(kernels, 1000);
const blocks = [0, 1].map((author) =>
  makeBlock(kernels, committee, 1, author, { payload: author === 1 ? proposals : [] }),
);

function setUp() {
  const clock = new ManualClock();
  const store = { blocksFrom: () => blocks.map(({ bytes }) => bytes).values() as never };
  const decision = { decided: proposals[7], epoch: 0, note: { round: 1 }, entry: { proposalKind: 2, proposer: 1 } };
  const found = new ArchivedProposals({ kernels, store, clock });
  return { clock, find: (asker: number) => found.of(decision as never, asker) };
}

test('a proposal that is no record is read from the block of its proposer', () => {
  expect(setUp().find(CLIENTS)).toMatchObject({ id: proposals[7]!.id });
});

test('a member that asks for many old blocks must wait, and others need not', () => {
  const { clock, find } = setUp();
  expect(Array.from({ length: 10 }, () => find(0)).at(-1)).toBe('busy');
  expect(find(1)).not.toBe('busy');
  clock.advance(1000);
  expect(find(0)).not.toBe('busy');
});

test('a record that was open at a snapshot is archived with its body and kind', () => {
  const member = new Archives().members[0]!.start();
  const rows = rowsOf(1);
  member.blocks.push(makeBlock(kernels, committee, 1, 1, { payload: [rows.proposals.at(0)] }).bytes);
  const restored = listOf(identifyOldProposals(kernels, Array.from(rows.proposals, strippedProposal)));
  member.archivist.executed({ ...rows, proposals: restored });
  const [found, withoutBlock] = Array.from(rows.proposals, ({ id }) => member.reader.byId(id)!);
  expect([found!.kind, found!.record()?.key]).toEqual(['loan', 'a-1']);
  expect(() => withoutBlock!.record()).toThrow('lacks a record of commit 1');
  expect(member.wanted).toEqual(['records 1-1', 'details 1-1']);
});
