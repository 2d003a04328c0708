import { expect, onTestFinished, test } from 'vitest';
import { freeRange } from './free-range.ts';
import { runPq, SOON } from './members.ts';
import { folderWith } from './plugins/files.ts';

const ROWS = Array.from({ length: 400 }, (_, i) => `O-${i},${(i % 20) / 10},${Number(i % 20 > 14)}`);
const FILES = {
  'orders.csv': `ref,risk,label\n${ROWS.join('\n')}\n`,
  'history.csv': `risk,label\n${ROWS.map((row) => row.replace(/^.*?,/, '')).join('\n')}\n`,
  'fixed.json': JSON.stringify({ kind: 'order', input: ['risk'], weights: [8], bias: -12 }),
};

test('a report says that no model learns, and its advice gives a test network that learns', async () => {
  const folder = folderWith(FILES);
  const succeed = async (command) => {
    const result = await runPq(folder, command);
    expect({ command, ...result }).toMatchObject({ code: 0 });
    return `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ');
  };
  const report = async () => {
    await runPq(folder, 'propose orders.csv --key ref');
    return succeed('report orders.csv --key ref --publish');
  };
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));
  const network = `--validators 1 --first-port ${await freeRange(2)}`;
  await succeed(`testnet start ${network} --model fixed.json`);
  expect(await report()).toMatch(/No model of this member learns from 400 of the labels\..*--shared-model/);

  await succeed('learn history.csv --kind order --members 1 --name orders --out learned.json');
  const refused = await runPq(folder, 'testnet start --shared-model learned.json');
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('TESTNET_EXISTS') });
  await succeed(`testnet init --force ${network} --shared-model learned.json`);
  await succeed('testnet start');
  expect(await succeed('policy show --home .pq/testnet/node-1')).toContain('learned.json');
  expect(await report()).not.toContain('No model');
  const rounds = async () => JSON.stringify(JSON.parse((await runPq(folder, 'hallucinations --json')).stdout));
  await expect.poll(rounds, SOON).toMatch(/"model":"orders"[^}]*"round":[1-9]/);
});
