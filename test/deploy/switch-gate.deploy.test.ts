import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { mainFile } from '../../src/cli/devnet/launch.ts';
import { freePorts } from '../../src/cli/devnet/ports.ts';
import { Client } from '../../src/client/client.ts';
import { linkTo } from '../../src/client/qzmq-link.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { gateOf } from '../../src/protocol/committee/switch-gate.ts';
import { emptyUpgrade } from '../../src/protocol/committee/upgrade.ts';
import { upgradeProposal } from '../../src/sim/clients.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { SOON } from '../cli/members.ts';
import { Running } from '../cli/running.ts';
import { released } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';

const LIAR = { NODE_OPTIONS: `--import=${new URL('unchecked-validator.ts', import.meta.url)}` };

// The validators of `pq node` have a rule that approves every upgrade.
test("every release before 0.3.0 votes against a liar's gate, and decides its switch as malformed", async ({
  skip,
}) => {
  const programs = [...['5bab973', '4606d6c0', '6a719d6f'].map((commit) => releasedProgram(commit, skip)), mainFile()];
  const [folder, ports] = [temporaryDirectory(), await freePorts(4)];
  const devnet = devnetGenesis(4);
  // An approval needs all four votes. So the last upgrade shows that each release approves what it can.
  const genesis = { ...devnet, parameters: { ...devnet.parameters, requiredVotesPerMille: 1_000, openMs: 10_000 } };
  writeFileSync(join(folder, 'genesis.json'), JSON.stringify(genesis));
  const committee = committeeOf(loadKernels(), genesis);
  const nodes = programs.map((program, i) => {
    const peers = ports.filter((port) => port !== ports[i]).flatMap((port) => ['--peer', `127.0.0.1:${port}`]);
    const place = ['--validators', '4', '--node', `${i + 1}`, '--home', `home-${i}`, '--port', `${ports[i]}`, ...peers];
    const node = new Running(
      ['node', ...place, '--model', released('loan.json'), '--genesis', 'genesis.json', '--quiet'],
      folder,
      program,
      i === 3 ? LIAR : {},
    );
    onTestFinished(() => node.stop('SIGKILL'));
    return node;
  });
  for (const node of nodes) await node.says(/listens at/);
  const clients = await Promise.all(
    ports.map((port) => Client.connect({ connect: linkTo(`127.0.0.1:${port}`, committee) })),
  );
  onTestFinished(() => Promise.all(clients.map((client) => client.close())));
  const liar = clients[3];
  await expect
    .poll(() => liar.status(), SOON)
    .toMatchObject({ ready: true, peers: { length: 3 }, withoutRules3: [0, 1, 2] });
  const expiryMs = () => Date.now() + 25_000;
  /** Returns the decision once every member has certified its commit. */
  const decide = async (upgrade) => {
    const { index, decision } = await liar.submit([upgradeProposal(upgrade, expiryMs())])[0].certified;
    for (const client of clients)
      await expect.poll(async () => (await client.status()).certifiedIndex, SOON).toBeGreaterThanOrEqual(index);
    return `${decision.decision} ${decision.reason}`;
  };

  const upgrade = { ...emptyUpgrade(committee), parameters: { ...committee.parameters, leadersPerRound: 0 } };
  // A gate is decided by the first two rejections. So each release in turn is stopped, and the two others must reject.
  for (const [i, { child }] of nodes.slice(0, 3).entries()) {
    const gate = gateOf({ ...upgrade, parameters: { ...upgrade.parameters, openMs: 10_000 + i } });
    child.kill('SIGSTOP');
    const { decision } = await liar.submit([upgradeProposal(gate, expiryMs())])[0].certified;
    child.kill('SIGCONT');
    expect(decision).toMatchObject({ decision: 'REJECTED', reason: 'QUORUM' });
  }
  expect(await decide(upgrade)).toBe('REJECTED MALFORMED');
  // The same validators approve an ordinary upgrade.
  expect(await decide({ ...emptyUpgrade(committee), stakes: [{ author: 0, stake: 2 }] })).toBe('APPROVED QUORUM');
  expect(nodes.map(({ output }) => output).join()).not.toMatch(/DIVERGENT|MISMATCH/);
});
