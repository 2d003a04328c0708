import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listenAddress } from '../../src/cli/operator/listen-address.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { mainFile } from './program.ts';
import { Running } from './running.ts';

const PQ = mainFile();
const POLL = { timeout: 60_000, interval: 100 };
/** Shifts the system time of one process by the variable SHIFT_MS. Each SIGUSR2 switches a step back by 90 s on or off. */
const SHIFTED_CLOCK = `const now = Date.now;
let stepMs = 0;
Date.now = () => now() + Number(process.env.SHIFT_MS ?? 0) + stepMs;
process.on('SIGUSR2', () => { stepMs = -90000 - stepMs; console.log('stepped to ' + stepMs); });`;

async function run(cwd: string, args: string[], env = {}) {
  const running = promisify(execFile)(process.execPath, args, { cwd, env: { ...process.env, NO_COLOR: '1', ...env } });
  return running.catch((error: { stdout: string; stderr: string; code: number }) => error);
}

test('as process 1, pq ends on a SIGTERM that comes before a command listens to it', async () => {
  const asFirst = `const { pid } = process;
    Object.defineProperty(process, 'pid', { value: 1 });
    process.on('newListener', (name) => name === 'SIGTERM' && setImmediate(() => process.kill(pid, 'SIGTERM')));`;
  const args = ['--import', `data:text/javascript,${encodeURIComponent(asFirst)}`, PQ, 'sim'];
  expect(await run(temporaryDirectory(), args)).toMatchObject({ code: 143 });
});

test('a network bears IPv6, a member that moves, a clock that steps, and a stop while calls wait', async () => {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'clock.mjs'), SHIFTED_CLOCK);
  writeFileSync(
    join(folder, 'loan.json'),
    JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias: -100 }),
  );
  vi.stubEnv('NODE_OPTIONS', `--import ${pathToFileURL(join(folder, 'clock.mjs'))}`);
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  vi.stubEnv('PQ_MODELS', 'loan.json');
  onTestFinished(() => void vi.unstubAllEnvs());
  const host = (await listenAddress(undefined, 'localhost:1')).host === '::' ? '[::1]' : '127.0.0.1';
  const [api, moved, ...ports] = await freePorts(5);
  const names = ['a', 'b', 'c'];
  await Promise.all(
    names.map((name, i) =>
      run(folder, [PQ, 'init', '--home', name, '--name', name, '--address', `${host}:${ports[i]}`]),
    ),
  );
  await run(folder, [PQ, 'genesis', 'create', ...names.map((name) => `${name}/validator.json`), '--chain', 'loans']);
  const start = (name: string, ...more: string[]) => {
    const node = new Running(['start', '--home', name, '--genesis', 'genesis.json', ...more], folder);
    onTestFinished(() => node.stop('SIGKILL'));
    return node;
  };
  const readiness = () => fetch(`http://127.0.0.1:${api}/readyz`).then((answer) => answer.text(), String);
  const propose = async () => {
    const body = JSON.stringify({ record: { kind: 'loan', data: { amount: 5 } }, wait: '20s' });
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    return (await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, request)).json();
  };

  const [a, b] = [start('a', '--api', `${api}`), start('b')];
  await a.says(/"code":"QZMQ_UNREACHABLE","message":"Validator c: cannot reach \S+ nothing listens there/);
  start('c', '--listen', `${host}:${moved}`, '--advertise', `${host}:${moved}`);
  await expect.poll(readiness, POLL).toBe('ok\n');

  a.child.kill('SIGUSR2');
  await a.says(/stepped to -90000/);
  expect(await propose()).toMatchObject({ state: 'FINAL', accepted: true });
  await a.says(/"code":"CLOCK_LEAP"/);
  a.child.kill('SIGUSR2');
  await a.says(/stepped to 0/);
  expect(await propose()).toMatchObject({ state: 'FINAL', accepted: true });

  const doctor = async (env = {}) => (await run(folder, [PQ, 'doctor', '--home', 'a'], env)).stdout;
  expect(await doctor()).toMatch(/^well {3}validator b\nwell {3}validator c$/m);
  expect(await doctor({ SHIFT_MS: '600000' })).toMatch(/^wrong {2}validator b: .* The clocks must agree/m);

  b.child.kill('SIGSTOP');
  const waiting = propose();
  const metrics = () => fetch(`http://127.0.0.1:${api}/metrics`).then((answer) => answer.text());
  await expect.poll(metrics, POLL).toMatch(/^pq_\w*waiting_calls\S* 1$/m);
  a.child.kill('SIGTERM');
  await expect.poll(readiness, POLL).toMatch(/^NODE_STOPPED: /);
  b.child.kill('SIGCONT');
  expect(await waiting).toMatchObject({ state: 'FINAL' });
  expect(await a.code()).toBe(0);
  expect(a.output.trim().split('\n').at(-1)).toContain('"code":"STOPPED"');
});
