import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodePayload, Payload, PROPOSAL_LIMITS } from '../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposals } from '../../src/protocol/blocks/proposal.ts';
import { hashing } from '../support/hashing.ts';
import { PayloadSsz } from '../support/ssz-types.ts';
import { cores, twin, variants } from './variants.ts';

const bytes = (maxLength: number) => fc.uint8Array({ maxLength });
const proposal = fc
  .record({
    version: fc.nat(255),
    kind: fc.nat(65_535),
    expiryMs: fc.maxSafeNat(),
    sender: bytes(PROPOSAL_LIMITS.sender),
    body: bytes(700),
    signature: bytes(300),
  })
  .map(encodeProposal);
const payload = fc.array(proposal, { maxLength: 20 });

describe.each(variants)('$name reads a payload', (kernels) => {
  test('as the decoder of single proposals does', async () => {
    await fc.assert(
      fc.property(payload, (proposals) => {
        const table = kernels.readPayload(encodePayload(proposals), PROPOSAL_LIMITS)!;
        const expected = identifyProposals(hashing, proposals);
        expect(table.count).toBe(proposals.length);
        expect([...table.expiriesMs]).toEqual(expected.map((each) => each.proposal.expiryMs));
        expect([...table.kinds]).toEqual(expected.map((each) => each.proposal.kind));
        expect(Buffer.from(table.ids)).toEqual(Buffer.concat(expected.map(({ id }) => id)));
        expect(Buffer.from(table.bodyHashes)).toEqual(Buffer.concat(expected.map(({ bodyHash }) => bodyHash)));
        expect(table.root).toEqual(hashing.merkleRootOfHashes(expected.map(({ id }) => id)));
        const encoded = encodePayload(proposals);
        const parts = proposals.map((_, i) => encoded.subarray(table.bounds[i], table.bounds[i + 1]));
        expect(parts.map((part) => Buffer.from(part))).toEqual(proposals.map((part) => Buffer.from(part)));
      }),
      { numRuns: 60 },
    );
  });

  test('up to each limit, and not beyond it', () => {
    const { sender, body, signature, proposals } = PROPOSAL_LIMITS;
    const of = (lengths: readonly [number, number, number]) => {
      const [a, b, c] = lengths.map((length) => new Uint8Array(length).fill(7)) as [Uint8Array, Uint8Array, Uint8Array];
      const fixed = new Uint8Array(23);
      const view = new DataView(fixed.buffer);
      for (const [at, offset] of [23, 23 + a.length, 23 + a.length + b.length].entries())
        view.setUint32(11 + 4 * at, offset, true);
      return kernels.readPayload(encodePayload([Buffer.concat([fixed, a, b, c])]), PROPOSAL_LIMITS);
    };
    expect(of([sender, body, signature])?.count).toBe(1);
    expect(of([sender + 1, body, signature])).toBeUndefined();
    expect(of([sender, body + 1, signature])).toBeUndefined();
    expect(of([sender, body, signature + 1])).toBeUndefined();
    const two = encodePayload([new Uint8Array(23), new Uint8Array(23)]);
    expect(kernels.readPayload(two, { ...PROPOSAL_LIMITS, proposals: 1 })).toBeUndefined();
    expect(proposals).toBeGreaterThan(1);
  });
});

const damaged = fc
  .tuple(payload.map(encodePayload), fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }), fc.nat(40))
  .map(([encoded, changes, cut]) => {
    const hostile = encoded.slice(0, Math.max(0, encoded.length - (cut > 20 ? cut : 0)));
    // Most changes hit the offsets, where they matter.
    for (const [at, value] of changes) if (hostile.length > 0) hostile[(at % 120) % hostile.length] = value;
    return hostile;
  });

function orUndefined<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

test('the kernels accept exactly the payloads that the reader of single proposals and an independent SSZ accept', async () => {
  // Without a table, every payload is read piece by piece.
  const pieceByPiece = Object.assign(Object.create(hashing), { readPayload: () => undefined }) as typeof hashing;
  await fc.assert(
    fc.property(damaged, (hostile) => {
      const isRead = twin.readPayload(hostile, PROPOSAL_LIMITS) !== undefined;
      expect(orUndefined(() => Payload.read(pieceByPiece, hostile)) !== undefined).toBe(isRead);
      const decoded = orUndefined(() => PayloadSsz.deserialize(hostile));
      expect(decoded?.proposals.every(({ expiryMs }) => Number.isSafeInteger(expiryMs)) ?? false).toBe(isRead);
    }),
    { numRuns: 400 },
  );
});

test('every core refuses what the twin refuses, and reads the same from everything else', async () => {
  await fc.assert(
    fc.property(damaged, (hostile) => {
      const expected = twin.readPayload(hostile, PROPOSAL_LIMITS);
      for (const core of cores) expect(core.readPayload(hostile, PROPOSAL_LIMITS)).toEqual(expected);
    }),
    { numRuns: 400 },
  );
});
