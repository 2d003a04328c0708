import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { verifySync } from '../../src/crypto/verify.ts';
import { SEAL_CONTEXT } from '../../src/protocol/proofs/seal.ts';
import { initSigner } from '../../src/signer/home.ts';
import { SealRecord } from '../../src/signer/seal-record.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { headerOf } from './headers.ts';
import { sealOf } from './seals.ts';
import { PLUGIN, serveHome } from './serving.ts';

const REFUSED = { code: 'SIGNER_SEAL_REFUSED' };
const OTHER = new Uint8Array(32).fill(9);

async function newSigner() {
  const home = temporaryDirectory();
  await initSigner(home, PLUGIN, true);
  return { home, ...(await serveHome(home)) };
}

test('a signer seals a segment again in a later epoch, and refuses any other seal of its commits, also after a restart', async () => {
  const { home, signer, stop } = await newSigner();
  const sign = ({ digest, bytes }: ReturnType<typeof sealOf>) => signer.signSeal(digest, bytes);
  const first = sealOf(11, 20);
  expect(verifySync(signer.publicKey, first.digest, SEAL_CONTEXT, await sign(first))).toBe(true);
  await stop();
  await serveHome(home);
  const changes = [
    { root: OTHER },
    { root: OTHER, signingEpoch: 1 },
    { lastDigest: OTHER },
    { chainId: OTHER },
    { entries: 8 },
    { epoch: 1 },
    { lastTimeMs: 2 },
  ];
  const ranges = [sealOf(11, 19), sealOf(20, 30), sealOf(5, 11), sealOf(1, 40), sealOf(12, 13), sealOf(50, 41)];
  for (const other of [...changes.map((change) => sealOf(11, 20, change)), ...ranges])
    await expect(sign(other)).rejects.toMatchObject(REFUSED);
  for (const seal of [first, sealOf(11, 20, { signingEpoch: 3 }), sealOf(21, 30), sealOf(1, 10)]) {
    expect(verifySync(signer.publicKey, seal.digest, SEAL_CONTEXT, await sign(seal))).toBe(true);
  }
});

test('one of two seals that arrive together is signed, and a known head does not get another hash signed', async () => {
  const { signer } = await newSigner();
  const seals = [sealOf(1, 10), sealOf(1, 10, { root: OTHER })];
  const results = await Promise.allSettled(seals.map(({ digest, bytes }) => signer.signSeal(digest, bytes)));
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(verifySync(signer.publicKey, OTHER, SEAL_CONTEXT, await signer.signSeal(OTHER, sealOf(11, 20).bytes))).toBe(
    false,
  );
});

test('the bare hash of a seal is never signed', async () => {
  const { signer } = await newSigner();
  await expect(signer.sign(OTHER, SEAL_CONTEXT)).rejects.toMatchObject({ code: 'SIGNER_REQUEST' });
});

test('a damaged record of seals ends sealing, and the signer still signs headers', async () => {
  const { home, signer, stop } = await newSigner();
  const { head, digest, bytes } = sealOf(1, 10);
  await signer.signSeal(digest, bytes);
  await stop();
  const file = join(home, 'sealed');
  const whole = readFileSync(file);
  for (const damaged of [...Array.from(whole, (byte, at) => whole.with(at, byte ^ 1)), whole.subarray(0, -1), '']) {
    writeFileSync(file, damaged);
    await expect((await SealRecord.open(home)).add(head)).rejects.toMatchObject(REFUSED);
  }
  await serveHome(home);
  expect(await signer.signHeader(headerOf(1).preimage)).toHaveLength(3309);
  await expect(signer.signSeal(digest, bytes)).rejects.toMatchObject(REFUSED);
});

test('a full record drops its oldest segments, and refuses all seals of their commits', async () => {
  const home = temporaryDirectory();
  const record = await SealRecord.open(home, 2);
  for (const first of [21, 1, 11, 31]) await record.add(sealOf(first, first + 9).head);
  expect(readFileSync(join(home, 'sealed'))).toHaveLength(16 + 2 * 48);
  const reopened = await SealRecord.open(home, 2);
  for (const first of [1, 11]) await expect(reopened.add(sealOf(first, first + 9).head)).rejects.toMatchObject(REFUSED);
  await reopened.add(sealOf(21, 30).head);
});

test('a record of seals of version 1 opens', async () => {
  const home = temporaryDirectory();
  cpSync(new URL('fixtures/sealed-1', import.meta.url), join(home, 'sealed'));
  const record = await SealRecord.open(home);
  for (const { head } of [sealOf(1, 10), sealOf(11, 20, { root: OTHER })])
    await expect(record.add(head)).rejects.toMatchObject(REFUSED);
  for (const { head } of [sealOf(11, 20), sealOf(21, 30)]) await record.add(head);
});
