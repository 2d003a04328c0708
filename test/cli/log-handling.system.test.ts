import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';
import { Running } from './running.ts';

const ENVIRONMENT = { PQ_PASSWORD: 'correct horse', NODE_OPTIONS: '--inspect-port=0' };

test('a validator and its signer open no debugger on SIGUSR1, and outlive the reader of their logs', async () => {
  const folder = temporaryDirectory();
  const pq = async (line) => expect(await runPq(folder, line, undefined, ENVIRONMENT)).toMatchObject({ code: 0 });
  const startUnread = async (line) => {
    const running = new Running(line.split(' '), folder, undefined, ENVIRONMENT);
    onTestFinished(() => running.stop('SIGKILL'));
    await running.says(/"STARTED"/);
    running.child.kill('SIGUSR1');
    running.child.stdout.destroy();
    return running;
  };
  const [port] = await freePorts(1);
  await pq('signer init --home signer');
  const signer = await startUnread('signer start --home signer --listen unix:signer.sock');
  await pq(`init --home a --name a --address 127.0.0.1:${port} --signer unix:signer.sock`);
  await pq('genesis create --chain logs a/validator.json');
  const writeModel = (bias) =>
    writeFileSync(join(folder, 'loan.json'), JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias }));
  writeModel(-100);
  const validator = await startUnread('start --home a --genesis genesis.json --models loan.json');

  // The reload writes to the log.
  writeModel(-50);
  await pq('model reload --home a');
  await pq('status --home a');
  for (const running of [validator, signer]) {
    await running.stop();
    expect(await running.code()).toBe(0);
    expect(running.output).not.toMatch(/debugger|inspector/i);
    expect(running.output.match(/LOG_FAILED/g)).toHaveLength(1);
  }
});
