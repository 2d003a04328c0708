import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { freshClone, openShell, testInShells } from '../docs/transcript.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { SOON } from './members.ts';

const cloneWithBlank = () => freshClone(join(realpathSync(temporaryDirectory()), 'my clone'));

testInShells('the example in the help can be pasted, however the launcher was called', async (shell) => {
  const clone = cloneWithBlank();
  mkdirSync(join(clone, '../bin'));
  symlinkSync('../my clone/pq', join(clone, '../bin/relative'));
  symlinkSync(join(clone, '../bin/relative'), join(clone, '../bin/linked'));
  const enter = openShell(clone, shell);
  for (const [call, name] of [
    ['./pq', './pq'],
    ['sh pq', './pq'],
    ['cd examples && ../pq', '../pq'],
    [`'${clone}/pq'`, `'${clone}/pq'`],
    ['../../bin/linked', '../../bin/linked'],
    [`export PATH="${clone}/../bin/:$PATH"; linked`, 'linked'],
    [`export PATH="${clone}:$PATH"; pq`, 'pq'],
  ]) {
    expect((await enter(`${call} --help`)).output, call).toContain(`Example:\n  ${name} testnet start`);
  }
});

test.each([
  ['./pq', './pq'],
  ['npx pq', 'npm_command=exec node_modules/.bin/node build/cli/pq.js'],
])('errors and next steps begin with %s if the user has called that', async (name, call) => {
  const enter = openShell(cloneWithBlank());
  const missing = await enter(`${call} testnet status`);
  expect(missing).toEqual({ code: 2, output: expect.stringContaining(`: run ${name} testnet start.`) });
  await enter(`${call} testnet init`);
  expect((await enter(`${call} testnet status`)).output).toContain(`$ ${name} testnet start\n`);
  const { output } = await enter(`${call} doctor --home 'my pq home'`);
  expect(output).toContain(`my pq home has no keystore. Make a home with: ${name} init --home 'my pq home' --name`);
});

test.each(['node_modules', 'build'])('the launcher says what to do in a clone without %s', (folder) => {
  const clone = cloneWithBlank();
  rmSync(join(clone, folder), { recursive: true });
  expect(spawnSync(join(clone, 'pq'), { encoding: 'utf8' })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(`Run "npm ci" in the folder ${clone},`),
  });
});

test('a signal to the launcher stops its node', async () => {
  const [port] = await freePorts(1);
  const words = `node --node 1 --validators 1 --port ${port} --model examples/loan.json`.split(' ');
  const clone = cloneWithBlank();
  const node = spawn(join(clone, 'pq'), words, { cwd: clone });
  onTestFinished(() => void node.kill('SIGKILL'));
  let output = '';
  node.stdout.on('data', (text) => {
    output += text;
  });
  await expect.poll(() => output, SOON).toContain('listens at');
  node.kill('SIGTERM');
  // A node that outlived the launcher would keep its output open.
  await expect.poll(() => node.stdout.closed, SOON).toBe(true);
});
