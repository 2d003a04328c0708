import { expect, it } from 'vitest';
import { decodeRows, encodeRow } from '../../../src/node/archive/messages.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { checkBlock } from '../../../src/protocol/blocks/validity.ts';
import { committeeAfter } from '../../../src/protocol/committee/committee.ts';
import { recordBytesOf, withRecordBytes } from '../../../src/protocol/committee/record-limit.ts';
import { RECORD_KIND } from '../../../src/protocol/constants.ts';
import { entryBytes } from '../../../src/protocol/proofs/archive-entry.ts';
import { makeBlock, makeCommittee, makeGenesis, ownFirst } from '../../support/chain.ts';
import { driver } from '../../support/consensus-bench.ts';
import { hashing } from '../../support/hashing.ts';
import { codeOf } from '../../support/hostile.ts';

const usual = makeCommittee(hashing, { validators: 10 });
const roomy = committeeAfter(hashing, { ...usual, statedRecordBytes: 1_000_000 }, usual, usual.origin);

function payloadOf(kind: number, bytes: number) {
  const head = { version: 1, kind, expiryMs: 1, sender: new Uint8Array(32), signature: new Uint8Array(0) };
  return [identifyProposal(hashing, encodeProposal({ ...head, body: new Uint8Array(bytes) }))];
}

function check(committee: typeof usual, kind: number, bytes: number) {
  checkBlock(
    makeBlock(hashing, committee, 1, 0, { parents: [...committee.genesisRefs], payload: payloadOf(kind, bytes) }),
    committee,
  );
}

it.each([
  ['a record in a network that states no limit', usual, RECORD_KIND, 8192],
  ['a proposal that is no record', roomy, 1, 8192],
  ['a record among ten validators', roomy, RECORD_KIND, 16 + recordBytesOf(roomy)],
])('a block is invalid if %s has one byte too many', (_, committee, kind, bytes) => {
  expect(() => check(committee, kind, bytes)).not.toThrow();
  expect(codeOf(() => check(committee, kind, bytes + 1))).toBe('BLOCK_PAYLOAD_LIMIT');
});

it('rows of the archive carry bodies on both sides of 64 KiB to a peer', () => {
  const lengths = [65_534, 65_535, 65_536, 1_000_016, 20];
  const row = {
    entry: new Uint8Array(entryBytes(1)),
    note: { round: 1, kind: 'a', client: '', models: [''], logits: [0] },
  };
  const bytes = Buffer.concat(lengths.map((length) => encodeRow({ ...row, body: new Uint8Array(length) })));
  expect(decodeRows(bytes, 1).map(({ body }) => body?.length)).toEqual(lengths);
});

it('the default limit leaves a genesis document as it is', () => {
  const genesis = makeGenesis();
  expect(withRecordBytes(genesis, 8176)).toEqual(genesis);
});

it.each([8175, 1_000_001, 9000.5, '9000', null])('the limit %j is refused', (limit) => {
  expect(codeOf(() => withRecordBytes(makeGenesis(), limit))).toBe('GENESIS_FIELD');
});

it('a later committee inherits the limit, as far as its blocks have room', () => {
  expect(recordBytesOf(roomy)).toBe(838_732);
  expect(recordBytesOf(committeeAfter(hashing, roomy, makeCommittee(hashing), roomy.origin))).toBe(1_000_000);
});

it('peers read a block with the largest record in every round', () => {
  const committee = { ...makeCommittee(hashing), statedRecordBytes: 300_000 };
  const consensus = driver({}, committee);
  consensus.start();
  let below = committee.genesisRefs;
  for (const round of [1, 2]) {
    const blocks = [1, 2, 3].map((author) =>
      makeBlock(hashing, committee, round, author, {
        parents: ownFirst(below, author),
        payload: author === 3 ? payloadOf(RECORD_KIND, 300_016) : [],
      }),
    );
    for (const block of blocks) consensus.deliver(block);
    below = blocks.map(({ ref }) => ref);
  }
  expect(consensus.events('refused')).toEqual([]);
  expect(consensus.events('accepted').filter(({ block }) => block.ref.author === 3)).toHaveLength(2);
});
