import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeTransfer, readPayment, TRANSFER_KIND, type Transfer } from '../../src/app/payments-format.ts';
import { SszReader } from '../../src/protocol/ssz.ts';
import { kernels } from './accounts.ts';

/** Reads a transfer with the general reader; null if that refuses it. */
function plainly(body: Uint8Array): Transfer | null {
  try {
    const reader = new SszReader(body);
    reader.enter(0, reader.length, 60);
    const [nonce, to, amount, fee] = [reader.u64(), reader.vector(32), reader.u64(), reader.u64()];
    const bytes = reader.byteList(reader.offset(), reader.length, 253);
    const origin = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    return Number.isSafeInteger(amount + fee) ? { nonce, to, amount, fee, origin } : null;
  } catch {
    return null;
  }
}

function quickly(body: Uint8Array): Transfer | null {
  const signature = new Uint8Array(3309);
  const proposal = { version: 1, kind: TRANSFER_KIND, expiryMs: 0, sender: new Uint8Array(32), body, signature };
  const payment = readPayment(kernels, proposal);
  if (payment?.kind !== TRANSFER_KIND) return null;
  const { nonce, to, amount, fee, origin } = payment.transfer;
  return { nonce, to, amount, fee, origin };
}

test('transfers are read and refused exactly as by the general SSZ reader', async () => {
  const number = fc.maxSafeNat();
  const to = fc.uint8Array({ minLength: 32, maxLength: 32 });
  const origin = fc.string({ unit: 'binary', maxLength: 90 });
  const transfer = fc.record({ nonce: number, to, amount: number, fee: fc.oneof(fc.nat(9), number), origin });
  const edit = fc.record({ at: fc.nat(400), byte: fc.nat(255) });
  let read = 0;
  await fc.assert(
    fc.property(transfer, fc.array(edit, { maxLength: 2 }), fc.nat(400), fc.boolean(), (wish, edits, end, isCut) => {
      const body = encodeTransfer(wish);
      for (const { at, byte } of edits) if (at < body.length) body[at] = byte;
      const given = isCut ? body.subarray(0, end) : body;
      expect(quickly(given)).toEqual(plainly(given));
      if (plainly(given) !== null) read++;
    }),
    { numRuns: 500 },
  );
  expect(read).toBeGreaterThan(50);
});
