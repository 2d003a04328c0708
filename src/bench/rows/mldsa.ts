/** ML-DSA-65: verification with a key that was used before, verification with a new key, and signing. */
import { createPrivateKey, createPublicKey, type KeyObject, randomFillSync, sign, verify } from 'node:crypto';
import { ml_dsa65 } from '@noble/post-quantum/ml-dsa.js';
import { mlDsa } from '../../crypto/mldsa.ts';
import { loadSigner } from '../../kernels/load.ts';
import type { Column, RowSpec } from '../harness.ts';
import { bytesOf, KERNELS, perKernel } from './kernels.ts';

/** As long as the message that a block header's signature covers. */
const MESSAGE = bytesOf(32, 1);
const CONTEXT = new TextEncoder().encode('bench context');

interface Signed {
  readonly raw: Uint8Array;
  readonly signature: Uint8Array;
}

const SIGNED: Signed[] = [];

/** Signatures of different keys, made when a row first needs them. Every third one is broken, so that both answers are in the checksum. */
function signatures(count: number): Signed[] {
  for (let i = SIGNED.length; i < count; i++) {
    const { publicKey: raw, secretKey } = ml_dsa65.keygen(bytesOf(32, i));
    const signature = ml_dsa65.sign(MESSAGE, secretKey, { context: CONTEXT });
    if (i % 3 === 2) signature[20]! ^= 1;
    SIGNED.push({ raw, signature });
  }
  return SIGNED.slice(0, count);
}

function column<Item>(all: readonly Item[], isValid: (item: Item) => boolean): Column {
  return { run: () => all.map(isValid) };
}

/** A Node.js that is built with an older OpenSSL has no ML-DSA. */
function ifNative(make: () => Column): (() => Column) | null {
  return mlDsa.name === 'native' ? make : null;
}

function nodeWithHeldKeys(all: readonly Signed[]): Column {
  const held = all.map(({ raw, signature }) => ({ key: imported(raw), signature }));
  return column(held, ({ key, signature }) => verify(null, MESSAGE, { key, context: CONTEXT }, signature));
}

function nodeWithNewKeys(all: readonly Signed[]): Column {
  return column(all, ({ raw, signature }) =>
    verify(null, MESSAGE, { key: imported(raw), context: CONTEXT }, signature),
  );
}

function imported(raw: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.from(raw), format: 'raw-public', asymmetricKeyType: 'ml-dsa-65' });
}

function byNoble({ raw, signature }: Signed): boolean {
  return ml_dsa65.verify(signature, MESSAGE, raw, { context: CONTEXT });
}

function row(
  name: string,
  keys: number,
  maxKeys: number,
  byNode: (all: readonly Signed[]) => Column,
  targets: NonNullable<RowSpec['targets']>,
): RowSpec {
  return {
    name,
    params: { keys },
    operations: keys,
    operation: 'signature',
    columns: {
      ...perKernel((kernels) => {
        const verifier = kernels.createVerifier({ maxKeys });
        return column(signatures(keys), ({ raw, signature }) => verifier.verify(raw, MESSAGE, CONTEXT, signature));
      }),
    },
    libraries: {
      'node:crypto': ifNative(() => byNode(signatures(keys))),
      noble: () => column(signatures(keys), byNoble),
    },
    targets,
  };
}

/** Verifies all signatures in one call, and one by one with the same core. */
function batchRow(keys: number): RowSpec {
  return {
    name: 'ml-dsa-65 verify batch, held keys',
    params: { keys },
    operations: keys,
    operation: 'signature',
    columns: {
      ...perKernel((kernels) => {
        const verifier = kernels.createVerifier({ maxKeys: keys });
        const checks = signatures(keys).map(({ raw, signature }) => ({
          publicKey: raw,
          message: MESSAGE,
          context: CONTEXT,
          signature,
        }));
        return { run: () => verifier.verifyEach(checks) };
      }),
      'one by one': () => {
        const verifier = KERNELS.simd.createVerifier({ maxKeys: keys });
        return column(signatures(keys), ({ raw, signature }) => verifier.verify(raw, MESSAGE, CONTEXT, signature));
      },
    },
    libraries: {
      'node:crypto': ifNative(() => nodeWithHeldKeys(signatures(keys))),
    },
  };
}

/**
 * Signatures with fresh randomness, as a node makes them. The number of rejected attempts differs between signatures, so a run
 * makes several.
 */
function signRow(signatures: number): RowSpec {
  const seed = bytesOf(32, 2);
  const { secretKey, publicKey } = ml_dsa65.keygen(seed);
  const messageHash = KERNELS.simd.shake256(64, secretKey.subarray(64, 128), Uint8Array.of(0, 0), MESSAGE);
  const column = (signOne: () => Uint8Array): Column => ({ run: () => Array.from({ length: signatures }, signOne) });
  return {
    name: 'ml-dsa-65 sign',
    params: {},
    operations: signatures,
    operation: 'signature',
    columns: perKernel(({ name }) => {
      const signer = loadSigner(secretKey, name === 'native' ? {} : { kind: name });
      return column(() => signer.sign(messageHash, randomFillSync(new Uint8Array(32))));
    }),
    libraries: {
      'node:crypto': ifNative(() => {
        const key = createPrivateKey({ key: Buffer.from(seed), format: 'raw-seed', asymmetricKeyType: 'ml-dsa-65' });
        return column(() => sign(null, MESSAGE, key));
      }),
      noble: () => column(() => ml_dsa65.sign(MESSAGE, secretKey)),
    },
    summaryOf: (all: readonly Uint8Array[]) => Number(all.every((each) => ml_dsa65.verify(each, MESSAGE, publicKey))),
    targets: { 'node:crypto': 5 },
  };
}

export function mldsaRows(): RowSpec[] {
  const heldTargets = { 'node:crypto': 12 };
  return [
    row('ml-dsa-65 verify, held keys', 4, 4, nodeWithHeldKeys, heldTargets),
    row('ml-dsa-65 verify, held keys', 100, 100, nodeWithHeldKeys, heldTargets),
    row('ml-dsa-65 verify, new keys', 4, 1, nodeWithNewKeys, { 'node:crypto': 2.2 }),
    batchRow(4),
    batchRow(100),
    signRow(16),
  ];
}
