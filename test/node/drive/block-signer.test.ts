import { expect, test, vi } from 'vitest';
import { PqError } from '../../../src/common/errors.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { wallClock } from '../../../src/node/clock.ts';
import { BlockSigner } from '../../../src/node/drive/block-signer.ts';
import { headerOf } from '../../signer/headers.ts';

const { block, preimage } = headerOf(1);

function signerThatThrows(code: string) {
  const signHeader = vi.fn(() => Promise.reject(new PqError(code, 'No.')));
  const parts = { kernels: loadKernels(), clock: wallClock(), log: () => undefined };
  return { signHeader, signer: new BlockSigner({ ...parts, signer: { sign: vi.fn(), signHeader } }) };
}

test('a refused header is not asked for again', async () => {
  const { signer, signHeader } = signerThatThrows('SIGNER_REFUSED');
  await expect(signer.sign(block)).rejects.toMatchObject({ code: 'SIGNER_REFUSED' });
  expect(signHeader.mock.calls).toEqual([[preimage]]);
});

test('a stop ends the wait for a signer that stays away', async () => {
  const { signer, signHeader } = signerThatThrows('SIGNER_UNREACHABLE');
  const signed = signer.sign(block);
  await expect.poll(() => signHeader.mock.calls.length, { timeout: 30_000 }).toBeGreaterThan(1);
  signer.stop();
  await expect(signed).rejects.toMatchObject({ code: 'SEAL_STOPPED' });
  expect(signer.stats()).toMatchObject({ isReachable: false, signatures: 0 });
});
