import { cpSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freeRange } from '../cli/free-range.ts';
import { runPq } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';

/** Starts a stored test network in a new place. `folder` is where it was written, and `gone` names files that its user has deleted. `edited`: the files after the upgrade steps. */
export async function expectTestnet({ files, gone = [], edited = {}, network, folder: written, chainId, policies }) {
  const folder = realpathSync(folderWith({}));
  cpSync(files, folder, { recursive: true });
  cpSync(join(network, 'genesis.json'), join(folder, '.pq/testnet/genesis.json'));
  folderWith(edited, folder);
  for (const file of gone) rmSync(join(folder, file));
  const text = readFileSync(join(network, 'testnet.json'), 'utf8').replaceAll(written, folder);
  const firstPort = await freeRange(2 * policies.length);
  const ports = policies.map((_, i) => firstPort + policies.length + i);
  folderWith({ '.pq/testnet/testnet.json': JSON.stringify({ ...JSON.parse(text), firstPort, ports }) }, folder);
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));

  expect(await runPq(folder, 'testnet start')).toMatchObject({ code: 0 });
  for (const [i, id] of policies.entries()) {
    const answerOf = async (words) =>
      JSON.parse((await runPq(folder, `${words} --json --home .pq/testnet/node-${i + 1}`)).stdout);
    expect(await answerOf('status')).toMatchObject({ chainId });
    expect(await answerOf('policy show')).toMatchObject({ id });
  }
}
