import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { enterNetwork, initKeys } from '../../src/home/home.ts';
import { entryOf } from '../../src/home/new-genesis.ts';
import { initSigner } from '../../src/signer/home.ts';
import { SealRecord } from '../../src/signer/seal-record.ts';
import { openIdentity } from '../../src/validator/signer.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seedOf, startTestValidator, testGenesis } from '../node/test-validator.ts';
import { work } from '../node/worked-home.ts';
import { sealOf } from './seals.ts';
import { PLUGIN, serveHome } from './serving.ts';

test('a validator seals its archive through the signer, which then refuses another seal of that segment', async () => {
  const [signerHome, home] = [temporaryDirectory(), join(temporaryDirectory(), 'home')];
  const keys = { seed: seedOf(0), signerKey: await initSigner(signerHome, PLUGIN, true) };
  const identity = openIdentity(keys, (await serveHome(signerHome)).address);
  const genesis = { ...testGenesis(1), validators: [entryOf(identity, { name: 'alice' })] };
  await initKeys(home, keys.seed, 'password', keys.signerKey);
  await enterNetwork(home, genesis);
  const node = await startTestValidator({
    index: 0,
    genesis,
    home,
    peers: [],
    identity,
    application: null,
    history: { segmentCommits: 5 },
  });
  onTestFinished(() => node.stop());
  await work(node, 8);
  await vi.waitFor(() => node.service.checkpoints.of('1-5'), { timeout: 60_000 });
  await expect((await SealRecord.open(signerHome)).add(sealOf(1, 5).head)).rejects.toMatchObject({
    code: 'SIGNER_SEAL_REFUSED',
  });
});
