import { expect, onTestFinished, test } from 'vitest';
import { connectQzmq } from '../../src/client.ts';
import { connect } from '../../src/connect.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { makeUpgrade } from '../support/upgrades.ts';

test('a client with nothing but the genesis document checks decisions of later epochs', async () => {
  const network = await startTestNetwork({ consensus: 3, validators: 2, api: true });
  onTestFinished(() => network.stop());
  const { genesis } = network;
  const far = await connect(network.urls, { genesis });
  expect(await far.propose({ kind: 'order', data: { amount: 1 } })).toMatchObject({ accepted: true, verified: true });

  const kernels = loadKernels();
  const parameters = { ...genesis.parameters, openMs: genesis.parameters.openMs + 100 };
  const expiryMs = Date.now() + 25_000;
  const upgrade = makeUpgrade(kernels, committeeOf(kernels, genesis), { parameters }, { expiryMs });
  const client = await connectQzmq(network.node(0).address, genesis);
  const [followed] = client.submit([upgrade.bytes]);
  expect((await followed!.certified).decision.decision).toBe('APPROVED');
  await expect.poll(async () => (await client.status()).epoch, { timeout: 20_000 }).toBe(1);
  await client.close();

  const orders = [2, 3].map((amount) => far.propose({ kind: 'order', data: { amount } }));
  for (const outcome of await Promise.all(orders)) expect(outcome).toMatchObject({ accepted: true, verified: true });
});
