import { describe, expect, test } from 'vitest';
import { equalBytes } from '../../../src/common/bytes.ts';
import { decodeBlock, decodeOldBlock } from '../../../src/protocol/blocks/block.ts';
import { encodeProposal, identifyProposals, strippedProposal } from '../../../src/protocol/blocks/proposal.ts';
import { isStripped, stripBlock } from '../../../src/protocol/blocks/stripped-block.ts';
import { POOLED_RECORD_KIND, RECORD_KIND } from '../../../src/protocol/constants.ts';
import type { IdentifiedProposal } from '../../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeProposals, makeRecords } from '../../support/chain.ts';
import { hashing } from '../../support/hashing.ts';
import { codeOf } from '../../support/hostile.ts';

const committee = makeCommittee(hashing);
const blockOf = (payload: readonly IdentifiedProposal[]) => makeBlock(hashing, committee, 1, 2, { payload });
const decode = (bytes: Uint8Array) => decodeOldBlock(hashing, bytes);
const payloadStart = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset).getUint32(3313, true);

describe('a block whose records lost their bodies', () => {
  const payload = [...makeProposals(hashing, 3), ...makeRecords(hashing, 4)];
  const whole = blockOf(payload);
  const stripped = stripBlock(hashing, whole.bytes);

  test('keeps its digest, its signature, the ids of its proposals, and everything that is no record', () => {
    const old = decode(stripped);
    expect(old.header).toEqual(whole.header);
    expect([old.ref, old.signature]).toEqual([whole.ref, whole.signature]);
    expect(old.payload.all().map(({ id }) => id)).toEqual(payload.map(({ id }) => id));
    expect(old.payload.all().slice(0, 3)).toEqual(payload.slice(0, 3));
    for (const [i, { bodyHash, proposal }] of old.payload.all().slice(3).entries()) {
      const before = payload[3 + i]!;
      expect(bodyHash).toEqual(hashing.sha3_256(before.proposal.body));
      const deletedBytes = before.proposal.body.length;
      expect(proposal).toEqual({ ...before.proposal, body: new Uint8Array(0), deletedBytes });
      expect(Buffer.from(stripped).includes(before.proposal.body)).toBe(false);
    }
  });

  test('is told from a whole one by its size, and is refused where a whole one is needed', () => {
    expect([isStripped(whole.bytes), isStripped(stripped), isStripped(stripped.subarray(0, 3400))]).toEqual([
      false,
      true,
      false,
    ]);
    expect(codeOf(() => decodeBlock(hashing, stripped))).toBe('SSZ_OFFSET');
    expect(decode(whole.bytes)).toEqual(whole);
  });

  test('has nothing more to lose, and neither has a block without records', () => {
    expect(stripBlock(hashing, stripped)).toBe(stripped);
    for (const { bytes } of [blockOf([]), blockOf(makeProposals(hashing, 3))]) {
      expect(stripBlock(hashing, bytes)).toBe(bytes);
    }
  });

  test('has one form: another hash, length or kind is refused', () => {
    const at = payloadStart(stripped);
    const last = stripped.length - 1;
    const changed = (position: number) => {
      const bytes = stripped.slice();
      bytes[position]! ^= 1;
      return codeOf(() => decode(bytes));
    };
    expect(changed(last)).toBe('BLOCK_PAYLOAD_ROOT');
    // The last record has a sender, and behind its fixed part of 23 bytes come 32 of the sender and 32 of the hash.
    const record = stripped.length - 23 - 32 - 32;
    expect(record).toBeGreaterThan(at);
    expect(changed(record + 19)).toBe('BLOCK_PAYLOAD_BYTES');
    expect(changed(record + 2)).toBe('PROPOSAL_STRIPPED');
    expect(changed(record + 22)).toBe('PROPOSAL_STRIPPED');
  });
});

test('records that are decided by pooled score lose their bodies too', () => {
  const block = blockOf(makeRecords(hashing, 3, POOLED_RECORD_KIND));
  const stripped = stripBlock(hashing, block.bytes);
  expect(isStripped(stripped)).toBe(true);
  expect(
    decodeOldBlock(hashing, stripped)
      .payload.all()
      .map(({ id }) => id),
  ).toEqual(block.payload.all().map(({ id }) => id));
});

test('only records lose their bodies, and only where the hash is shorter', () => {
  const [payment] = makeRecords(hashing, 1, 0);
  expect(strippedProposal(payment!)).toBe(payment!.bytes);
  const rest = { version: 1, kind: RECORD_KIND, expiryMs: 1, sender: new Uint8Array(0) };
  const [short, signed] = identifyProposals(hashing, [
    encodeProposal({ ...rest, body: new Uint8Array(32), signature: new Uint8Array(0) }),
    encodeProposal({ ...rest, body: new Uint8Array(99), signature: new Uint8Array(1) }),
  ]);
  expect([strippedProposal(short!), strippedProposal(signed!)]).toEqual([short!.bytes, signed!.bytes]);
  // Somebody deletes the body of a payment by hand: its id would still fit, but nobody could execute it.
  const block = blockOf([payment!]);
  const at = payloadStart(block.bytes);
  const forged = Buffer.concat([block.bytes.subarray(0, at + 8 + 23), payment!.bodyHash]);
  expect(equalBytes(forged.subarray(0, at), block.bytes.subarray(0, at))).toBe(true);
  expect(codeOf(() => decode(forged))).toBe('PROPOSAL_STRIPPED');
});
