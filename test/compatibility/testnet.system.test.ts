import { cpSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freeRange } from '../cli/free-range.ts';
import { runPq } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';

const FIXTURE = join(import.meta.dirname, 'fixtures/testnet-1');
const IDS = JSON.parse(readFileSync(join(FIXTURE, 'ids.json'), 'utf8'));

test.each([
  ['flags', []],
  ['members', []],
  ['masks', []],
  ['masks', ['masks.yaml']],
  ['folder', []],
])('the layout %s of version 1 starts with its chain id and policy ids, without the files %j', async (name, gone) => {
  const { chainId, policies } = IDS[name];
  const folder = realpathSync(folderWith({}));
  cpSync(join(FIXTURE, 'files'), folder, { recursive: true });
  cpSync(join(FIXTURE, name), join(folder, '.pq/testnet'), { recursive: true });
  for (const file of gone) rmSync(join(folder, file));
  const text = readFileSync(join(FIXTURE, name, 'testnet.json'), 'utf8').replaceAll('/tmp/testnet-1/files', folder);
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
});
