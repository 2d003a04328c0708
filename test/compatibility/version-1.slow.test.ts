import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, expect, test } from 'vitest';
import { exportStore } from '../../src/cli/commands/store-export.ts';
import { enterNetwork, initHome, initKeys, readGenesis } from '../../src/home/home.ts';
import { parseGenesisToRead } from '../../src/protocol/version-1.ts';
import { readKeystore } from '../../src/store/keystore.ts';
import { devnetSeed } from '../../src/validator/devnet.ts';
import { openVerifier } from '../../src/verify.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';
import { releasedJson } from './release.ts';

const pathOf = (name: string) => fileURLToPath(new URL(`fixtures/03e62a6/${name}`, import.meta.url));
const bytesOf = (name: string) => new Uint8Array(readFileSync(pathOf(name)));
let home = '';
let genesis: ReturnType<typeof JSON.parse>;

beforeEach(() => {
  const folder = temporaryDirectory();
  execFileSync('tar', ['-xzf', pathOf('home.tar.gz'), '-C', folder]);
  home = join(folder, 'home');
  genesis = JSON.parse(readFileSync(join(home, 'config/genesis.json'), 'utf8'));
});

test('proofs of release 0.1.0-a verify in both epochs, with the reports that they had then', async () => {
  for (const name of ['proof', 'next-epoch']) {
    const report = await verifyWithGenesis(bytesOf(`${name}.bin`), genesis, { chain: bytesOf('epochs.bin') });
    expect(report).toMatchObject(JSON.parse(readFileSync(pathOf(`${name}.json`), 'utf8')));
  }
});

test('a changed proof of release 0.1.0-a is refused, and so is a proof of the other protocol version', async () => {
  const [old, later] = await Promise.all([openVerifier(genesis), openVerifier(releasedJson('genesis.json'))]);
  for (let at = 0; at < bytesOf('proof.bin').length; at += 97) {
    const changed = bytesOf('proof.bin').with(at, bytesOf('proof.bin')[at] ^ 1);
    await expect(old.verifyProof(changed), `byte ${at}`).rejects.toMatchObject({ code: expect.any(String) });
  }
  const refusal = { code: 'CERTIFICATE_VERSION' };
  await expect(later.verifyProof(bytesOf('proof.bin'))).rejects.toMatchObject(refusal);
  const newer = Buffer.from(releasedJson('approved.json').proof, 'base64');
  await expect(old.verifyProof(newer)).rejects.toMatchObject(refusal);
});

test('a genesis document of version 1 may have the names and leaders of its time, but no malformed field', () => {
  const [first, second] = genesis.validators;
  const odd = { ...genesis, chainName: 'a\u200bb', parameters: { ...genesis.parameters, leadersPerRound: 13 } };
  expect(parseGenesisToRead(odd)).toBe(odd);
  const changes = [{ validators: 7 }, { validators: [null] }, { parameters: null }, { application: 'payments' }];
  for (const change of [...changes, { validators: [first, { ...second, stake: 0 }] }, { chainName: 1 }]) {
    expect(() => parseGenesisToRead({ ...genesis, ...change })).toThrow(
      expect.objectContaining({ code: 'GENESIS_FIELD' }),
    );
  }
});

test('the store of a killed validator of release 0.1.0-a exports the bytes that it exported then', async () => {
  const out = join(home, 'export.ndjson');
  const only = ['commit', 'block', 'decision', 'certificate'];
  await exportStore({ home, genesis, only, out });
  expect(readFileSync(pathOf('export.sha256'), 'utf8')).toContain(hash('sha256', readFileSync(out)));
  const other = exportStore({ home, genesis: releasedJson('genesis.json'), only, out });
  await expect(other).rejects.toMatchObject({ code: 'NODE_OTHER_CHAIN' });
});

test('a home of release 0.1.0-a is never written to, and the refusal names pq store export', async () => {
  const [seed, later] = [devnetSeed(0), releasedJson('genesis.json')];
  const refusal = { code: 'HOME_VERSION', message: expect.stringContaining(`pq store export --home ${home}`) };
  await expect(readGenesis(home)).rejects.toMatchObject(refusal);
  await expect(enterNetwork(home, later)).rejects.toMatchObject(refusal);
  await expect(initHome(home, { genesis: later, seed, joining: true })).rejects.toMatchObject(refusal);
  await expect(initKeys(home, seed, 'password')).rejects.toMatchObject(refusal);
  expect(existsSync(join(home, 'genesis.json'))).toBe(false);
});

test('the keystore of release 0.1.0-a opens', async () => {
  expect(await readKeystore(join(home, 'config/keystore.json'), 'fixture password')).toEqual(devnetSeed(0));
});
