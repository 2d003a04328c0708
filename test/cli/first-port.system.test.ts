import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { freeRange } from './free-range.ts';
import { Running } from './running.ts';

const RECORDS = fileURLToPath(new URL('../../data/origins.csv', import.meta.url));
const refusal = (code) => ({ code: 2, output: expect.stringContaining(code) });

async function occupy(port: number): Promise<void> {
  const server = createServer().listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
}

function answers(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(() => true)
    .catch(() => false)
    .finally(() => socket.destroy());
}

function pqIn(folder: string) {
  return async (...args: (string | number)[]) => {
    const running = new Running(args.map(String), folder);
    return { code: await running.code(), output: running.output };
  };
}

test('a test network takes its APIs and validators from --first-port on, and never other ports', async () => {
  const pq = pqIn(temporaryDirectory());
  const first = await freeRange(4);
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  const started = await pq('testnet', 'start', '--validators', 2, '--first-port', first);
  expect(started).toEqual({ code: 0, output: expect.stringContaining(`on ports ${first + 2} ${first + 3};`) });
  for (const port of [first, first + 1]) expect((await fetch(`http://127.0.0.1:${port}/healthz`)).status).toBe(200);
  expect(await answers(first + 3)).toBe(true);
  expect(await pq('testnet', 'start', '--first-port', first + 1)).toEqual(refusal('TESTNET_EXISTS'));

  expect((await pq('testnet', 'init', '--force', '--validators', 2, '--first-port', first)).code).toBe(0);
  await occupy(first + 1);
  expect(await pq('testnet', 'start')).toEqual(refusal(`USAGE_PORT: Port ${first + 1} `));
});

test('test networks that start at the same moment get different ports', async () => {
  const apis = [1, 2, 3].map(async () => {
    const pq = pqIn(temporaryDirectory());
    onTestFinished(async () => void (await pq('testnet', 'stop')));
    const { code, output } = await pq('testnet', 'start', '--validators', 1);
    expect(code, output).toBe(0);
    return /http:\/\/localhost:(\d+)/.exec(output)[1];
  });
  expect(new Set(await Promise.all(apis)).size).toBe(3);
});

test('a first port that cannot be used is refused, and --force then keeps the old network', async () => {
  const folder = temporaryDirectory();
  const pq = pqIn(folder);
  const first = await freeRange(8);
  await occupy(first + 3);
  expect(await pq('testnet', 'init', '--first-port', 80)).toEqual(refusal('USAGE_NUMBER'));
  expect(await pq('testnet', 'init', '--first-port', 65_530)).toEqual(refusal('at most 65528'));
  expect(await pq('learn', RECORDS, '--first-port', first)).toEqual(refusal(`USAGE_PORT: Port ${first + 3} `));
  expect((await pq('testnet', 'init')).code).toBe(0);
  expect(await pq('testnet', 'init', '--force', '--first-port', first)).toEqual(refusal('USAGE_PORT'));
  expect(existsSync(join(folder, '.pq', 'testnet', 'genesis.json'))).toBe(true);
});

test('of two test networks that start at once with the same ports, one fails', async () => {
  const both = [pqIn(temporaryDirectory()), pqIn(temporaryDirectory())];
  const first = await freeRange(2);
  onTestFinished(async () => void (await Promise.all(both.map((pq) => pq('testnet', 'stop')))));
  const results = await Promise.all(both.map((pq) => pq('testnet', 'start', '--validators', 1, '--first-port', first)));
  const failures = results.filter(({ code }) => code !== 0).map(({ output }) => output);
  // A command that is late finds the port in use before it starts its node.
  expect(failures).toEqual([expect.stringMatching(/NODE_EXITED.*API_PORT|USAGE_PORT/s)]);
  expect(failures[0]).not.toContain('http://');
});

/** Starts a test network whose nodes 3 and 4 run `code` at their first start. Without them, the others have no quorum. */
function startWithTwoFailing(code) {
  const folder = temporaryDirectory();
  const pq = pqIn(folder);
  const plugin = `
    import { once } from 'node:events';
    import { existsSync, writeFileSync } from 'node:fs';
    import { createServer } from 'node:net';
    const flag = (name) => Number(process.argv[process.argv.indexOf(name) + 1]);
    const mark = 'started-' + flag('--node');
    if (flag('--node') >= 3 && !existsSync(mark)) {
      writeFileSync(mark, '');
      ${code};
    }
    export default () => {};`;
  writeFileSync(join(folder, 'plugin.mjs'), plugin);
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  return pq('testnet', 'start', '--plugin', 'plugin.mjs');
}

test('testnet start names a node that has ended, although the first one still waits for its quorum', async () => {
  const { code, output } = await startWithTwoFailing("throw new Error('No licence')");
  expect(output).toMatch(/NODE_EXITED: Node [34] ended.*No licence/s);
  expect(code).not.toBe(0);
});

test('testnet start starts every node again that has lost the port of its API', async () => {
  const { code, output } = await startWithTwoFailing(
    "await once(createServer().listen(flag('--api'), '127.0.0.1').unref(), 'listening')",
  );
  for (const node of [3, 4]) expect(output.split(`node ${node} starts`).length - 1).toBeGreaterThan(1);
  expect(code, output).toBe(0);
});

test('the members of pq learn listen from --first-port on', async () => {
  const first = await freeRange(2);
  const options = ['--members', '2', '--rounds', '10000', '--first-port', String(first)];
  const learn = new Running(['learn', RECORDS, ...options], temporaryDirectory());
  onTestFinished(() => learn.stop('SIGINT'));
  await learn.says(/^\W*round +\d/m);
  expect([await answers(first), await answers(first + 1)]).toEqual([true, true]);
});

test('a test network that has switched its consensus rules says so', async () => {
  const pq = pqIn(temporaryDirectory());
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  expect((await pq('testnet', 'start', '--validators', 1, '--consensus', 2)).output).not.toContain('switched');
  expect((await pq('testnet', 'start', '--consensus', 3)).output).toContain('pq committee propose --consensus');
  expect(await pq('committee', 'propose', '--consensus', 3, '--dry-run')).toMatchObject({ code: 0 });
  expect(await pq('committee', 'propose', '--consensus', 3)).toMatchObject({ code: 0 });
  expect((await pq('testnet', 'start', '--consensus', 2)).output).toContain('switched to consensus rules 3');
});

test('a new test network has rules 3, takes a switch to them, and measures a member on its own records', async () => {
  const folder = temporaryDirectory();
  const pq = pqIn(folder);
  writeFileSync(
    join(folder, 'rules.yaml'),
    'rules: {pay: [{when: amount > 100, verdict: reject}, {otherwise: approve}]}',
  );
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  expect(await pq('testnet', 'start', '--rules', 'rules.yaml')).toMatchObject({ code: 0 });
  const { ports, apiPorts } = JSON.parse(readFileSync(join(folder, '.pq/testnet/testnet.json'), 'utf8'));

  const elsewhere = pqIn(temporaryDirectory());
  const endpoint = `127.0.0.1:${ports[0]}`;
  const switched = await elsewhere('committee', 'propose', '--endpoint', endpoint, '--consensus', 3, '--json');
  expect(switched).toMatchObject({ code: 0 });
  expect(JSON.parse(switched.output)).toMatchObject({ consensus: 3, changed: false });

  const node = new HttpNode(`http://127.0.0.1:${apiPorts[0]}`, undefined);
  const keys = ['a', 'b', 'c', 'd', 'e'];
  for (const key of keys)
    await node.call('Propose', { record: { kind: 'pay', key, data: { amount: 500 } }, wait: '30s' }, 30_000);
  await node.call('ReportMany', { labels: keys.map((key) => ({ kind: 'pay', key, label: 'REJECT' })) }, 30_000);
  const { votes } = await node.call('Status', { votes: true }, 30_000);
  expect(votes[0]).toMatchObject({ validator: 'node-1', bad: '5', caught: '5' });
});
