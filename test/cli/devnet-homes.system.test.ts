import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { initHome, readGenesis } from '../../src/home/home.ts';
import { withConsensus } from '../../src/home/new-genesis.ts';
import { devnetGenesis, devnetSeed, withOpenMs } from '../../src/validator/devnet.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { Running } from './running.ts';

async function start(folder, ...args) {
  const [port] = await freePorts(1);
  const node = new Running(['node', '--model', 'none', '--port', port, ...args].map(String), folder);
  onTestFinished(() => node.stop('SIGKILL'));
  await node.says(/listens at/);
  const [, home] = /its home is (.*)/.exec(node.output);
  return { node, home, genesis: await readGenesis(join(folder, home)), endpoint: `localhost:${port}` };
}

test("a new home has its node's number and consensus rules 3, and opens again", async () => {
  const folder = temporaryDirectory();
  const expected = { home: '.pq/devnet-of-4/node-2', genesis: withConsensus(devnetGenesis(4), 3) };
  const first = await start(folder, '--node', 2);
  expect(first).toMatchObject(expected);
  await first.node.stop();
  expect(await start(folder, '--node', 2)).toMatchObject(expected);
});

test('a network whose homes count from 0 keeps its numbers and rules, also for a node that never ran', async () => {
  const folder = temporaryDirectory();
  const genesis = devnetGenesis(4);
  await initHome(join(folder, '.pq/devnet-4/node-1'), { genesis, seed: devnetSeed(1) });
  expect(await start(folder, '--node', 4)).toMatchObject({ home: '.pq/devnet-4/node-3', genesis });
  expect(await start(folder, '--node', 2)).toMatchObject({ home: '.pq/devnet-4/node-1', genesis });
});

test('a new home in another folder takes the consensus rules of its peer', async () => {
  const network = ['--validators', 2, '--open-ms', 9000];
  const { endpoint } = await start(temporaryDirectory(), '--node', 1, ...network, '--consensus', 2);
  const { genesis } = await start(temporaryDirectory(), '--node', 2, ...network, '--peer', endpoint);
  expect(genesis).toEqual(withOpenMs(devnetGenesis(2), 9000));
});

test('a node stops in order if a signal comes at the moment when it says that it listens', async () => {
  const preload = `const write = process.stdout.write.bind(process.stdout);
    process.stdout.write = (text) => {
      if (text.includes("listens at")) process.kill(process.pid, "SIGTERM");
      return write(text);
    };`;
  const environment = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}` };
  const [port] = await freePorts(1);
  const args = ['node', '--node', '1', '--model', 'none', '--port', String(port)];
  const node = new Running(args, temporaryDirectory(), undefined, environment);
  onTestFinished(() => node.stop('SIGKILL'));
  expect(await node.code()).toBe(0);
  expect(node.output).toContain('node 1 has stopped');
});
