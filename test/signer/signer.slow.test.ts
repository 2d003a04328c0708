import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { LEARNING_CONTEXT } from '../../src/app/learning/learning-format.ts';
import { TRANSFER_CONTEXT } from '../../src/app/payments-format.ts';
import { toHex, utf8 } from '../../src/common/bytes.ts';
import { PqError } from '../../src/common/errors.ts';
import { verifySync } from '../../src/crypto/verify.ts';
import { draftOf } from '../../src/disk/replace-file.ts';
import { HEADER_CONTEXT } from '../../src/protocol/blocks/block.ts';
import { UPGRADE_CONTEXT } from '../../src/protocol/committee/upgrade.ts';
import { WAITING_MAX } from '../../src/signer/calls.ts';
import { initSigner, openSigner, signerPaths } from '../../src/signer/home.ts';
import { tryPin } from '../../src/signer/pkcs11/pin.ts';
import { parseKeyUri } from '../../src/signer/pkcs11/uri.ts';
import { remoteSigner, unusedKeyOf } from '../../src/signer/remote-signer.ts';
import { serve } from '../../src/signer/server.ts';
import { readKeys, readKeystore } from '../../src/store/keystore.ts';
import { openIdentity, signerSetting } from '../../src/validator/signer.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { service } from './fixtures/plugin.mjs';
import { headerOf } from './headers.ts';
import { PLUGIN, serveHome } from './serving.ts';

const MESSAGE = new Uint8Array(32);
const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => 'none',
    ({ code }) => code,
  );

async function newSigner() {
  const home = temporaryDirectory();
  await initSigner(home, PLUGIN, true);
  return { home, ...(await serveHome(home)) };
}

afterEach(() => void Object.assign(service, { before: async () => undefined, spoils: false }));

test('a signer repeats its last header, and refuses others of that round or earlier, also after a restart', async () => {
  const { home, signer, stop } = await newSigner();
  const { preimage, digest } = headerOf(7, { epoch: 1 });
  expect(verifySync(signer.publicKey, digest, HEADER_CONTEXT, await signer.signHeader(preimage))).toBe(true);
  await stop();
  expect(await codeOf(signer.signHeader(preimage))).toBe('SIGNER_UNREACHABLE');
  await serveHome(home);
  const others = [
    headerOf(7, { epoch: 1, timestampMs: 2 }),
    headerOf(6, { epoch: 1 }),
    headerOf(9),
    headerOf(8, { epoch: 1, chain: 2 }),
  ];
  for (const other of others) expect(await codeOf(signer.signHeader(other.preimage))).toBe('SIGNER_REFUSED');
  expect(await codeOf(signer.signHeader(preimage))).toBe('none');
  expect(await codeOf(signer.signHeader(headerOf(1, { epoch: 2 }).preimage))).toBe('none');
});

test('one of many headers of a round that arrive together is signed', async () => {
  const { signer } = await newSigner();
  const asked = [1, 2, 3, 4, 5].map((timestampMs) => codeOf(signer.signHeader(headerOf(1, { timestampMs }).preimage)));
  expect((await Promise.all(asked)).sort()).toEqual([...Array(4).fill('SIGNER_REFUSED'), 'none']);
});

test('a round is used up even if its signature fails, and an invalid signature is not handed out', async () => {
  const { signer } = await newSigner();
  service.spoils = true;
  await expect(signer.signHeader(headerOf(1).preimage)).rejects.toThrow(/not valid/);
  expect(await codeOf(signer.check())).toBe('SIGNER_UNREACHABLE');
  service.spoils = false;
  await signer.check();
  expect(await codeOf(signer.signHeader(headerOf(1, { timestampMs: 2 }).preimage))).toBe('SIGNER_REFUSED');
  expect(await codeOf(signer.signHeader(headerOf(1).preimage))).toBe('none');
});

test('a signer signs for the contexts of a validator only, and never a bare digest as a header', async () => {
  const { signer } = await newSigner();
  for (const context of [UPGRADE_CONTEXT, LEARNING_CONTEXT]) {
    expect(verifySync(signer.publicKey, MESSAGE, context, await signer.sign(MESSAGE, context))).toBe(true);
  }
  for (const context of [HEADER_CONTEXT, TRANSFER_CONTEXT, '']) {
    expect(await codeOf(signer.sign(MESSAGE, context))).toBe('SIGNER_REQUEST');
  }
  expect(await codeOf(signer.signHeader(MESSAGE))).toBe('SIGNER_REQUEST');
  expect(await codeOf(signer.sign(new Uint8Array(100_000), 'QZMQ/1'))).toMatch(/^SIGNER_/);
  await signer.check();
});

test('a header goes before waiting handshakes, whose number is limited', async () => {
  const { guard } = await newSigner();
  const order: string[] = [];
  const handshake = () => guard.sign(MESSAGE, utf8('QZMQ/1'));
  service.before = () => Promise.reject(new Error('busy'));
  const done = Array.from({ length: 1 + WAITING_MAX }, () => handshake().catch(() => order.push('handshake')));
  const tooMany = codeOf(handshake());
  done.push(guard.signHeader(headerOf(1).preimage).catch(() => order.push('header')) as never);
  await Promise.all(done);
  expect([order.indexOf('header'), await tooMany]).toEqual([1, 'SIGNER_BUSY']);
});

test('a validator with another key does not move the record, and a used key is not handed to a new validator', async () => {
  const { address, signer } = await newSigner();
  const stranger = remoteSigner(address, undefined, new Uint8Array(1952));
  expect(await codeOf(stranger.signHeader(headerOf(9).preimage).finally(stranger.close))).toBe('SIGNER_OTHER_KEY');
  expect(await unusedKeyOf(address, undefined)).toEqual(signer.publicKey);
  await signer.signHeader(headerOf(1).preimage);
  expect(await codeOf(unusedKeyOf(address, undefined))).toBe('SIGNER_KEY_USED');
});

test('a signer does not start twice, with another key, or without its record', async () => {
  const { home, address, guard, signer, stop } = await newSigner();
  const open = (source: object = PLUGIN) => codeOf(openSigner(home, async () => source as never));
  await signer.signHeader(headerOf(1).preimage);
  expect(await open()).toBe('STORE_LOCKED');
  expect(await codeOf(serve(guard, { listen: address, onFailure: () => undefined }))).toBe('SIGNER_ADDRESS');
  expect(statSync(join(home, 'socket')).mode & 0o777).toBe(0o660);
  await stop();
  expect(await open({ seed: MESSAGE })).toBe('SIGNER_OTHER_KEY');
  expect(await open({ plugin: join(home, 'none.mjs') })).toBe('SIGNER_PLUGIN');
  writeFileSync(join(home, 'last-signed'), 'damaged');
  expect(await open()).toBe('SIGNED_RECORD_CORRUPT');
  rmSync(join(home, 'last-signed'));
  expect(await open()).toBe('SIGNER_RECORD_MISSING');
  expect(await codeOf(initSigner(home, PLUGIN, true))).toBe('HOME_EXISTS');
  expect(await codeOf(initSigner(temporaryDirectory(), PLUGIN))).toBe('SIGNER_KEY_EXISTS');
});

test('a key signs its first header after the disk has failed to take its record', async () => {
  const { home, signer, stop } = await newSigner();
  const unfinished = join(home, 'last-signed');
  mkdirSync(unfinished);
  await expect(signer.signHeader(headerOf(1).preimage)).rejects.toThrow(/Could not create/);
  await stop();
  rmSync(unfinished, { recursive: true });
  writeFileSync(draftOf(unfinished), 'cut off');
  await serveHome(home);
  expect(await codeOf(signer.signHeader(headerOf(1).preimage))).toBe('none');
  expect(await codeOf(signer.signHeader(headerOf(1, { timestampMs: 2 }).preimage))).toBe('SIGNER_REFUSED');
});

test('a signer of version 1 and the keystore of its validator open', async () => {
  const folder = temporaryDirectory();
  cpSync(new URL('fixtures/version-1', import.meta.url), folder, { recursive: true });
  const [home, keystore] = [join(folder, 'signer'), join(folder, 'keystore.json')];
  for (const file of [keystore, signerPaths(home).keystore]) chmodSync(file, 0o600);
  const [seed, keys] = await Promise.all([
    readKeystore(signerPaths(home).keystore, 'fixture password'),
    readKeys(keystore, 'fixture password'),
  ]);
  const { address } = await serveHome(home, { seed });
  const { nodeId, signing } = openIdentity(keys, address);
  expect(toHex(nodeId)).toBe(JSON.parse(readFileSync(keystore, 'utf8')).pubkey);
  expect(await codeOf(signing.signHeader!(headerOf(7, { epoch: 2, timestampMs: 2 }).preimage))).toBe('SIGNER_REFUSED');
  expect(await codeOf(signing.signHeader!(headerOf(7, { epoch: 2 }).preimage))).toBe('none');
  signing.close!();
  expect(() => openIdentity(keys, 'openssl')).toThrow(expect.objectContaining({ code: 'CONFIG_SIGNER' }));
  expect(() => openIdentity(seed, address)).toThrow(expect.objectContaining({ code: 'CONFIG_SIGNER' }));
});

test('a refused PIN is tried once, and a failure of the device does not count as a refusal', async () => {
  const home = temporaryDirectory();
  const answer = (result: string) => vi.fn(() => Promise.reject(new PqError('PKCS11_FAILED', result, { result })));
  expect(await codeOf(tryPin(home, '1234', answer('CKR_DEVICE_ERROR')))).toBe('PKCS11_FAILED');
  expect(await codeOf(tryPin(home, '1234', answer('CKR_PIN_LOCKED')))).toBe('PKCS11_PIN_LOCKED');
  const logIn = answer('CKR_PIN_INCORRECT');
  for (const _ of [1, 2]) expect(await codeOf(tryPin(home, '1234', logIn))).toBe('PKCS11_PIN_WRONG');
  expect(logIn).toHaveBeenCalledTimes(1);
});

test('a PIN is not tried if its refusal could not be noted, and the right PIN leaves no trace', async () => {
  const home = temporaryDirectory();
  const logIn = vi.fn(async () => expect(readdirSync(home)).toEqual(['pin-attempt']));
  mkdirSync(join(home, 'pin-attempt'));
  expect(await codeOf(tryPin(home, '1234', logIn))).toBe('STORE_IO_FAILED');
  expect(logIn).not.toHaveBeenCalled();
  rmSync(join(home, 'pin-attempt'), { recursive: true });
  await tryPin(home, '1234', logIn);
  expect(readdirSync(home)).toEqual([]);
});

test('the URI of a key is decoded, and an error never shows a PIN in it', () => {
  expect(parseKeyUri('pkcs11:token=My%20HSM;id=%00%ff;type=private')).toMatchObject({
    token: Buffer.from('My HSM'),
    id: Buffer.of(0, 255),
  });
  for (const uri of [
    'token=a',
    'pkcs11:token=a',
    'pkcs11:object=a?pin-value=4711',
    'pkcs11:object=a;pin-value=4711',
    'pkcs11:object=a;object=b',
    'pkcs11:object=%4',
  ]) {
    expect(() => parseKeyUri(uri), uri).toThrow(
      expect.objectContaining({ code: 'PKCS11_URI', message: expect.not.stringContaining('4711') }),
    );
  }
});

test('the setting signer takes a name or an address', () => {
  for (const text of ['openssl', 'wasm', 'unix:signer.sock', 'tls:hsm.example:7000', 'tls:[::1]:7000'])
    expect(signerSetting(text)).toBe(text);
  for (const text of [
    'hsm.example:7000',
    'tcp://hsm:1',
    'unix:',
    'tls:hsm',
    'tls:hsm:70000',
    `unix:${'x'.repeat(200)}`,
  ]) {
    expect(() => signerSetting(text), text).toThrow(
      expect.objectContaining({ code: expect.stringMatching(/^(CONFIG_SIGNER|SIGNER_ADDRESS)$/) }),
    );
  }
});
