import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { POLL, ROOT, run } from './processes.ts';
import { installed } from './programs.ts';

const UNITS = ['pq.service', 'pq-signer.service'];
/** The highest exposure that `systemd-analyze security` may find, of 100. */
const MAX_EXPOSURE = 25;
const unit = (name: string) => readFileSync(join(ROOT, 'deploy/systemd', name), 'utf8');

test('systemd-analyze finds no fault in the units, and little exposure', async (context) => {
  const analyze = installed(context, 'systemd-analyze', 'systemd');
  const folder = temporaryDirectory();
  const files = UNITS.map((name) => join(folder, name));
  // The check wants the program to exist.
  for (const [i, name] of UNITS.entries()) writeFileSync(files[i], unit(name).replace(/^(Exec\w+)=pq .*/gm, '$1=true'));
  // A misspelled line is only a warning on standard error.
  const verified = await run('sh', ['-c', '"$@" 2>&1', 'sh', analyze, 'verify', '--man=no', ...files]);
  expect(verified).not.toContain('pq');
  for (const file of files) await run(analyze, ['security', '--offline=true', `--threshold=${MAX_EXPOSURE}`, file]);
});

test('the health unit kills a validator only when its port takes a call and gives no answer', async (context) => {
  installed(context, 'curl', 'curl');
  const folder = temporaryDirectory();
  const calls = join(folder, 'calls');
  // The test must not reach the systemd of this machine.
  writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\necho "$@" > ${calls}\n`, { mode: 0o755 });
  const wasKilled = [];
  const server = createServer((request, response) => {
    const count = wasKilled.push(existsSync(calls));
    if (count === 1) request.socket.destroy();
    if (count === 2) response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const env = {
    PATH: `${folder}:${process.env.PATH}`,
    HEALTH_URL: `http://127.0.0.1:${server.address().port}/healthz`,
    WAIT_SECONDS: '5',
    PAUSE_SECONDS: '0.1',
  };
  const script = /^ExecStart=sh -c '(.+)'$/m.exec(unit('pq-health.service'))[1].replace('$$', '$');
  const loop = spawn('sh', ['-c', script], { env, detached: true });
  onTestFinished(() => {
    process.kill(-loop.pid);
    server.close();
  });
  await expect.poll(() => readFileSync(calls, 'utf8'), POLL).toBe('kill --signal=KILL pq\n');
  expect(wasKilled.slice(0, 3)).toEqual([false, false, false]);
});

test('sysusers.conf puts the signer into the group of the validator', async (context) => {
  const sysusers = installed(context, 'systemd-sysusers', 'systemd');
  const root = temporaryDirectory();
  mkdirSync(join(root, 'etc'));
  await run(sysusers, [`--root=${root}`, '-'], unit('sysusers.conf'));
  const users = readFileSync(join(root, 'etc/passwd'), 'utf8').trim().split('\n');
  const [validator, signer] = users.map((line) => line.split(':'));
  expect([validator[0], signer[0], signer[3]]).toEqual(['pq', 'pq-signer', validator[3]]);
});

test('the commands of the two units make a validator that is ready', async () => {
  const folder = temporaryDirectory();
  for (const name of ['pq', 'pq-signer']) mkdirSync(join(folder, name));
  for (const name of ['password', 'secret']) writeFileSync(join(folder, name), `a long ${name}\n`);
  const pq = (command: string) => {
    const running = new Running(command.replace(/%[SEt]|\$\{CREDENTIALS_DIRECTORY\}/g, '.').split(' '), folder);
    onTestFinished(() => running.stop('SIGKILL'));
    return running;
  };
  const succeeds = async (command: string) => {
    const running = pq(command);
    expect(await running.code(), running.output).toBe(0);
  };
  const commandOf = (name: string) => /^ExecStart=pq (.+)$/m.exec(unit(name))[1];
  const [port, metrics] = await freePorts(2);
  await succeeds('signer init --home pq-signer --password-file secret');
  await pq(commandOf('pq-signer.service')).says(/STARTED/);
  await succeeds(
    `init --home pq --name a --address 127.0.0.1:${port} --password-file password --signer unix:pq-signer/signer.sock`,
  );
  await succeeds('genesis create pq/validator.json --chain one --out pq/genesis.json');
  // This machine lacks the address, as it does before a VPN is up.
  const early = pq(`${commandOf('pq.service')} --listen 192.0.2.1:${port}`);
  expect([await early.code(), early.output]).toEqual([1, expect.stringContaining('QZMQ_BAD_ADDRESS')]);
  writeFileSync(join(folder, 'pq/config.yaml'), 'rules: {loan: [{otherwise: approve}]}\n', { flag: 'a' });
  pq(`${commandOf('pq.service')} --listen 127.0.0.1:${port} --metrics-listen ${metrics}`);
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${metrics}/readyz`)).status, POLL).toBe(200);
});
