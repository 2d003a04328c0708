import { expect, it } from 'vitest';
import { decodeRows, encodeRow } from '../../../src/node/archive/messages.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { checkBlock } from '../../../src/protocol/blocks/validity.ts';
import { committeeAfter } from '../../../src/protocol/committee/committee.ts';
import { recordBytesOf } from '../../../src/protocol/committee/record-limit.ts';
import { RECORD_KIND } from '../../../src/protocol/constants.ts';
import { entryBytes } from '../../../src/protocol/proofs/archive-entry.ts';
import { makeBlock, makeCommittee } from '../../support/chain.ts';
import { hashing } from '../../support/hashing.ts';
import { codeOf } from '../../support/hostile.ts';

const usual = makeCommittee(hashing, { validators: 10 });
const roomy = committeeAfter(hashing, { ...usual, statedRecordBytes: 1_000_000 }, usual, usual.origin);

function check(committee: typeof usual, kind: number, bytes: number) {
  const head = { version: 1, kind, expiryMs: 1, sender: new Uint8Array(32), signature: new Uint8Array(0) };
  const proposals = [identifyProposal(hashing, encodeProposal({ ...head, body: new Uint8Array(bytes) }))];
  checkBlock(
    makeBlock(hashing, committee, 1, 0, { parents: [...committee.genesisRefs], payload: proposals }),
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
