import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { recordProposal, SALT_BYTES } from '../../src/app/record-format.ts';
import type { NodeEvent } from '../../src/client/events.ts';
import { initHome } from '../../src/home/home.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal } from '../../src/protocol/blocks/proposal.ts';
import { devnetGenesis, devnetIdentity, devnetSeed } from '../../src/validator/devnet.ts';
import { openNode } from '../../src/validator/node.ts';
import { certified, submit } from './network.ts';
import { temporaryDirectory } from './temporary.ts';

const kernels = loadKernels();

test('a validator whose model misses a field in 20 records says which one, as an alarm and in its status, until a record has it', async () => {
  const genesis = devnetGenesis(1);
  const home = temporaryDirectory();
  await initHome(home, { genesis, seed: devnetSeed(0) });
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'loan', input: ['applicant.risk'], weights: [10], bias: -5 }, 'loans'));
  const identity = devnetIdentity(0);
  const node = await openNode({
    home,
    genesis,
    identity,
    listen: { host: '127.0.0.1', port: 0 },
    agent,
    log: () => {},
  });
  onTestFinished(() => node.stop());
  const alarms: NodeEvent[] = [];
  node.service.events.subscribe(['alarm'], (event) => alarms.push(event));
  const decide = async (risk: object): Promise<string> => {
    const record = { kind: 'loan', data: { applicant: { ...risk } } };
    const proposal = recordProposal(kernels, record, new Uint8Array(SALT_BYTES), Date.now() + 20_000);
    const [decided] = await certified(node, await submit(node, [encodeProposal(proposal)]));
    return decided!.decision;
  };

  expect(await decide({ rsik: 0.1 })).toBe('EXPIRED');
  expect(alarms).toEqual([]);
  await Promise.all(Array.from({ length: 19 }, (_, rsik) => decide({ rsik })));
  expect(alarms).toEqual([
    expect.objectContaining({
      code: 'MODEL_PROBLEM',
      fatal: false,
      message: expect.stringContaining('applicant.risk'),
    }),
  ]);
  expect(node.status().modelProblems).toEqual([expect.stringContaining('It needs applicant.risk (a number)')]);
  expect(await decide({ risk: 0.1 })).toBe('APPROVED');
  expect(await decide({ risk: 0.9 })).toBe('REJECTED');
  expect(node.status().modelProblems).toEqual([]);
});
