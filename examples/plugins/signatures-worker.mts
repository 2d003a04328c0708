/** Runs in the threads of signatures.ts. A voucher has a `text`, and its `signature` in Base64. */
import { type KeyObject, verify } from 'node:crypto';

export default function check({ key, vouchers }: { key: KeyObject; vouchers: unknown }): true | string {
  if (!Array.isArray(vouchers)) return 'The batch has no list of vouchers.';
  const forged = vouchers.findIndex((voucher) => {
    if (typeof voucher?.text !== 'string' || typeof voucher.signature !== 'string') return true;
    return !verify(null, Buffer.from(voucher.text), key, Buffer.from(voucher.signature, 'base64'));
  });
  return forged < 0 || `vouchers[${forged}] lacks the issuer's signature.`;
}
