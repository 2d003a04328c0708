import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { Running } from './running.ts';

test('a test network takes --timeout-phase and --pooled into its genesis, its client finds it, and --review leads to a ruling', async () => {
  const folder = temporaryDirectory();
  const pq = async (...args: string[]) => {
    const running = new Running(args, folder);
    return { code: await running.code(), output: running.output };
  };
  const refused = { code: 2, output: expect.stringContaining('CONFIG_TIMEOUT_PHASE') };
  expect(await pq('testnet', 'start', '--timeout-phase', '5s', '--open-ms', '4000')).toEqual(refused);
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  const started = await pq(...'testnet start --validators 1 --timeout-phase 5s --pooled loan --review'.split(' '));
  expect(started.code).toBe(0);
  expect((await pq('genesis', 'show', '.pq/testnet/genesis.json')).output).toContain('by pooled score: loan');
  expect((await pq('testnet', 'start', '--pooled', 'order')).output).toContain('TESTNET_EXISTS');
  const genesis = JSON.parse(readFileSync(join(folder, '.pq', 'testnet', 'genesis.json'), 'utf8'));
  expect(genesis.parameters.openMs).toBe(20_000);
  expect(await pq('client')).toEqual({ code: 0, output: expect.stringContaining('APPROVED') });
  const [, url, body] = /curl -s (\S+) .* -d '(.*)'/.exec(started.output);
  const headers = { 'content-type': 'application/json' };
  const { id, review } = await (await fetch(`http://${url}`, { method: 'POST', headers, body })).json();
  expect(review.state).toBe('OPEN');
  expect((await pq('review', 'approve', id)).code).toBe(0);
  await expect
    .poll(async () => (await pq('review', 'show', id)).output, { timeout: 240_000 })
    .toMatch(/ruling +APPROVE, verified/);
  await pq('testnet', 'stop');
  const model = fileURLToPath(new URL('../../examples/loan.json', import.meta.url));
  const { output } = await pq('testnet', 'start', '--model', model, '--review', 'loan');
  expect(output).toContain('pq propose FILE --kind loan');
});
