/** A member is not ready while it fills a window that its policy reads, although the others can decide without it. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { PqError } from '../../../src/common/errors.ts';
import { Agent } from '../../../src/index.ts';
import { Importer } from '../../../src/member/windows/importer.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { jsonFile } from '../../records/policy-node.ts';

const SOON = { timeout: 10_000 };
const APPROVE = { otherwise: 'approve' };
const LIMIT = { when: 'spent + amount > 1000', verdict: 'reject' };
const windowsOver = (over) => ({
  kind: 'card',
  time: 'time',
  late: '10min',
  windows: { spent: { by: 'card', over, value: 'sum(amount)', only: 'approved' } },
});

/** Restarts a member that has imported a row, with a longer window. `fill` gets the real filling, and runs in its place. */
async function restart(rules, fill) {
  const file = jsonFile(windowsOver('1d'));
  const policy = { windows: [file], rules: { card: [...rules, APPROVE], refund: [APPROVE] } };
  const network = await startTestNetwork({ agent: () => new Agent(), api: true, log: () => {}, ...policy });
  onTestFinished(() => network.stop());
  const call = (method, request = {}) => new HttpNode(network.urls[3]).call(method, request, 30_000);
  const record = { kind: 'card', key: 'old', data: { card: 'A', amount: 5, time: new Date().toISOString() } };
  await call('ImportWindows', { kind: 'card', rows: [{ record }] });
  await network.stop(3);
  writeFileSync(file, JSON.stringify(windowsOver('2d')));
  const real = Importer.prototype.fill;
  const spy = vi.spyOn(Importer.prototype, 'fill').mockImplementation(function (imports) {
    return fill(() => real.call(this, imports));
  });
  onTestFinished(() => spy.mockRestore());
  const restarted = network.restart(3);
  const status = () => call('Status').catch(() => ({}));
  await expect.poll(async () => JSON.stringify(await status()), SOON).toContain('now at part 0 of 1');
  await network.node(3).propose({ kind: 'refund', data: {} });
  return { call, restarted };
}

test('a member becomes ready only when a new window of its rules is filled, and shows the progress', async () => {
  const { promise, resolve } = Promise.withResolvers();
  const { call, restarted } = await restart([LIMIT], (fill) => promise.then(fill));
  expect(await call('Status')).toMatchObject({ ready: false, problem: 'WINDOWS_UNKNOWN' });
  resolve();
  await restarted;
  await expect.poll(() => call('Status'), SOON).toMatchObject({ ready: true });
  expect(await call('ShowWindows', { kind: 'card', data: { card: 'A' } })).toMatchObject({ windows: [{ value: 5 }] });
});

test.for([
  ['nothing reads the window that it fills', [], () => new Promise(() => {})],
  ['the filling cannot go on', [LIMIT], () => Promise.reject(new PqError('ARCHIVE_DAMAGED', 'A file is damaged.'))],
])('a member is ready if %s', async ([, rules, fill]) => {
  const { call, restarted } = await restart(rules, fill);
  await restarted;
  await expect.poll(() => call('Status'), SOON).toMatchObject({ ready: true });
});
