import { describe, expect, it, vi } from 'vitest';
import { publicIdentity } from '../../src/crypto/identity.ts';
import { verifySync } from '../../src/crypto/verify.ts';
import type { LogLine } from '../../src/node/log.ts';
import { openIdentity, SIGNERS, type SignerName } from '../../src/validator/signer.ts';

const SEED = new Uint8Array(32).fill(9);
const MESSAGE = new Uint8Array(32).fill(1);

describe('the signer that the operator chose', () => {
  it('changes nothing that others see: the same keys, and signatures that verify', async () => {
    const [openssl, wasm] = SIGNERS.map((name) => openIdentity(SEED, name));
    expect(publicIdentity(wasm!)).toEqual(publicIdentity(openssl!));
    for (const { signing } of [openssl!, wasm!]) {
      expect(verifySync(signing.publicKey, MESSAGE, 'c', await signing.sign(MESSAGE, 'c'))).toBe(true);
    }
  });

  it('is the one that was named: only the kernel can wipe its key', () => {
    expect(openIdentity(SEED, 'openssl').signing.close).toBeUndefined();
    expect(openIdentity(SEED, 'wasm').signing.close).toBeDefined();
  });

  it('is refused with a code when there is none of that name', () => {
    const open = () => openIdentity(SEED, 'hardware' as SignerName);
    expect(open).toThrow(expect.objectContaining({ code: 'CONFIG_SIGNER' }));
  });
});

describe('a Node.js whose OpenSSL cannot sign with ML-DSA', () => {
  it('signs in JavaScript, and the log warns of it', async () => {
    const lines: LogLine[] = [];
    openIdentity(SEED, 'openssl', (line) => lines.push(line));
    expect(lines).toEqual([]);

    vi.resetModules();
    vi.doMock('../../src/crypto/mldsa.ts', async (original) => {
      const real = await original<typeof import('../../src/crypto/mldsa.ts')>();
      return { ...real, mlDsa: real.nobleMlDsa };
    });
    const { openIdentity: open } = await import('../../src/validator/signer.ts');
    vi.doUnmock('../../src/crypto/mldsa.ts');
    const { signing } = open(SEED, 'openssl', (line) => lines.push(line));
    expect(lines.map(({ level, code }) => [level, code])).toEqual([['warn', 'SIGNER_FALLBACK']]);
    expect(verifySync(signing.publicKey, MESSAGE, 'c', await signing.sign(MESSAGE, 'c'))).toBe(true);
  });
});

describe('an engine without WebAssembly', () => {
  it('signs with OpenSSL, and the log says so', async () => {
    vi.stubGlobal('WebAssembly', undefined);
    vi.resetModules();
    const { openIdentity: open } = await import('../../src/validator/signer.ts');
    const lines: LogLine[] = [];
    const { signing } = open(SEED, 'wasm', (line) => lines.push(line));
    vi.unstubAllGlobals();
    expect(lines.map(({ level, code }) => [level, code])).toEqual([['warn', 'SIGNER_UNAVAILABLE']]);
    expect(verifySync(signing.publicKey, MESSAGE, 'c', await signing.sign(MESSAGE, 'c'))).toBe(true);
  });
});
