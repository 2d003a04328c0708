import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ml_dsa65 } from '@noble/post-quantum/ml-dsa.js';
import * as fc from 'fast-check';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { loadSigner } from '../../src/kernels/load.ts';
import { CoreSigner } from '../../src/kernels/signer.ts';
import { WasmInstance } from '../../src/kernels/wasm/instance.ts';
import { WasmVerifier } from '../../src/kernels/wasm/mldsa.ts';
import { wasm } from '../../src/kernels/wasm/webassembly.ts';
import { describeVectors, hex } from '../crypto/shared-vectors.ts';
import { codeOf } from './codes.ts';
import { twin } from './variants.ts';

const KINDS = ['wasm', 'wasm-scalar', 'wasm-debug', 'twin'] as const;
/** Signatures per property: the debug build and the twin are slow. */
const RUNS = { wasm: 60, 'wasm-scalar': 30, 'wasm-debug': 5, twin: 5 } as const;
const NO_RANDOM = new Uint8Array(32);

const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });

/** µ = H(tr ‖ M′, 64). */
function hashOf(secretKey: Uint8Array, ...message: readonly Uint8Array[]): Uint8Array {
  return twin.shake256(64, secretKey.subarray(64, 128), ...message);
}

afterEach(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});

describe.each(KINDS)('ML-DSA-65 signing of %s', (kind) => {
  test('makes the same bytes as noble from the same key, message hash and randomness', {
    timeout: 60_000,
  }, async () => {
    const isSame = (seed: Uint8Array, messageHash: Uint8Array, random: Uint8Array): void => {
      const { secretKey } = ml_dsa65.keygen(seed);
      const expected = ml_dsa65.internal.sign(messageHash, secretKey, { externalMu: true, extraEntropy: random });
      const signer = loadSigner(secretKey, { kind });
      expect(signer.sign(messageHash, random)).toEqual(expected);
    };
    await fc.assert(fc.property(bytes(32), bytes(64), bytes(32), isSame), { numRuns: RUNS[kind] });
    isSame(randomBytes(32), randomBytes(64), NO_RANDOM);
  });

  test('signs again after other signatures as it did before them', () => {
    const { secretKey } = ml_dsa65.keygen(randomBytes(32));
    const signer = loadSigner(secretKey, { kind });
    const [first, second] = [randomBytes(64), randomBytes(64)];
    const before = signer.sign(first, NO_RANDOM);
    expect(signer.sign(second, NO_RANDOM)).not.toEqual(before);
    expect(signer.sign(first, NO_RANDOM)).toEqual(before);
  });

  test('refuses wrong lengths, and every signature once it is closed', () => {
    const { secretKey } = ml_dsa65.keygen(randomBytes(32));
    expect(codeOf(() => loadSigner(secretKey.subarray(1), { kind }))).toBe('KERNEL_ARGUMENT');
    const signer = loadSigner(secretKey, { kind });
    expect(codeOf(() => signer.sign(new Uint8Array(63), NO_RANDOM))).toBe('KERNEL_ARGUMENT');
    expect(codeOf(() => signer.sign(new Uint8Array(64), new Uint8Array(33)))).toBe('KERNEL_ARGUMENT');
    signer.close();
    signer.close();
    expect(codeOf(() => signer.sign(new Uint8Array(64), NO_RANDOM))).toBe('SIGNER_CLOSED');
  });
});

describe('the memory of a signing core', () => {
  const module = new wasm.Module(Uint8Array.from(readFileSync(new URL('../../build/core.wasm', import.meta.url))));
  const { secretKey, publicKey } = ml_dsa65.keygen(randomBytes(32));
  const message = randomBytes(10);
  const signature = ml_dsa65.sign(message, secretKey);

  /** All bytes, after a verification of public data has overwritten the last signature and its challenge. */
  function rest(core: WasmInstance): Uint8Array {
    const verifier = new WasmVerifier(core, { maxKeys: 1 });
    expect(verifier.verify(publicKey, message, new Uint8Array(0), signature)).toBe(true);
    return core.u8;
  }

  test('is after a signature as if it had never been made', () => {
    const [idle, signing] = [new WasmInstance(module), new WasmInstance(module)];
    new CoreSigner(idle, secretKey);
    new CoreSigner(signing, secretKey).sign(randomBytes(64), randomBytes(32));
    expect(Buffer.compare(rest(idle), rest(signing))).toBe(0);
  });

  test('is after close the same whatever the secret was', () => {
    const memories = [1, 2].map(() => {
      // Another key with the same ρ, which is public.
      const other = Uint8Array.of(
        ...secretKey.subarray(0, 32),
        ...ml_dsa65.keygen(randomBytes(32)).secretKey.subarray(32),
      );
      const core = new WasmInstance(module);
      const signer = new CoreSigner(core, other);
      signer.sign(randomBytes(64), randomBytes(32));
      signer.close();
      return rest(core);
    });
    expect(Buffer.compare(memories[0]!, memories[1]!)).toBe(0);
  });
});

describe('an engine without WebAssembly', () => {
  test('gives a code that says so', async () => {
    vi.stubGlobal('WebAssembly', undefined);
    vi.resetModules();
    const { loadSigner: load } = await import('../../src/kernels/load.ts');
    const { secretKey } = ml_dsa65.keygen(randomBytes(32));
    expect(() => load(secretKey)).toThrow(expect.objectContaining({ code: 'SIGNER_UNAVAILABLE' }));
  });
});

interface AcvpSigGen {
  readonly testGroups: readonly {
    readonly parameterSet: string;
    readonly tests: readonly {
      readonly tcId: number;
      readonly sk: string;
      readonly message: string;
      /** Absent: the deterministic variant. */
      readonly rnd?: string;
      readonly signature: string;
    }[];
  }[];
}

// The internal interface: these messages are M′ already. There are no vectors of the pre-hash variant, which nothing here uses.
describeVectors<AcvpSigGen>('acvp/ML-DSA-65-sigGen-FIPS204.json.gz', ({ testGroups }) => {
  const tests = testGroups.filter(({ parameterSet }) => parameterSet === 'ML-DSA-65').flatMap((group) => group.tests);

  test.each(KINDS)('%s makes the signature of every vector, deterministic and hedged', { timeout: 60_000 }, (kind) => {
    expect([tests.length, tests.filter(({ rnd }) => rnd !== undefined).length]).toEqual([20, 10]);
    for (const { sk, message, rnd, signature, tcId } of tests) {
      const messageHash = hashOf(hex(sk), hex(message));
      const random = rnd === undefined ? NO_RANDOM : hex(rnd);
      expect(loadSigner(hex(sk), { kind }).sign(messageHash, random), `tc ${tcId}`).toEqual(hex(signature));
    }
  });
});

interface WycheproofSign {
  readonly testGroups: readonly {
    readonly privateSeed: string;
    readonly tests: readonly {
      readonly tcId: number;
      readonly msg?: string;
      readonly ctx?: string;
      readonly mu?: string;
      readonly rnd?: string;
      readonly sig: string;
      readonly result: 'valid' | 'invalid';
    }[];
  }[];
}

// Many of these need long rejection loops. The invalid ones never get as far as a kernel: see test/crypto/kernel-signer.test.ts.
describeVectors<WycheproofSign>('wycheproof/mldsa_65_sign_seed_test.json', ({ testGroups }) => {
  test.each(KINDS)('%s makes the signature of every valid vector', { timeout: 120_000 }, (kind) => {
    let checked = 0;
    for (const { privateSeed, tests } of testGroups) {
      for (const { msg, ctx = '', mu, rnd, sig, tcId } of tests.filter(({ result }) => result === 'valid')) {
        const { secretKey } = ml_dsa65.keygen(hex(privateSeed));
        const context = hex(ctx);
        const ownHash =
          msg === undefined ? undefined : hashOf(secretKey, Uint8Array.of(0, context.length), context, hex(msg));
        if (ownHash !== undefined && mu !== undefined) expect(ownHash, `tc ${tcId}`).toEqual(hex(mu));
        const signer = loadSigner(secretKey, { kind });
        const made = signer.sign(ownHash ?? hex(mu!), rnd === undefined ? NO_RANDOM : hex(rnd));
        expect(made, `tc ${tcId}`).toEqual(hex(sig));
        checked++;
      }
    }
    expect(checked).toBe(101);
  });
});
