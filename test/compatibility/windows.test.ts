import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http-node.ts';
import { Agent, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

test('windows of format 1 keep their imported history, and know its records again', async () => {
  // The windows are a week long, so the test runs on the day after the fixture was written.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2026-12-27'), shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const folder = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-1').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', folder], { input });
  const options = { home: join(folder, 'home'), windows: [join(folder, 'windows.json')], api: 0, log: () => {} };
  const node = await startNode({ agent: new Agent(), ...options });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, { kind: 'card', ...request }, 30_000);
  const record = { key: 'k2', data: { customer: 7, amount: 20, shop: 's0', at: '2020-01-02T00:00:00Z' } };
  expect(await call('ImportWindows', { rows: [{ record, label: 'REJECT' }] })).toEqual({ known: 1 });
  const keyless = { data: { customer: 8, amount: 5, at: '2019-12-01T00:00:00Z' } };
  expect(await call('ImportWindows', { rows: [{ record: keyless }] })).toEqual({ known: 1 });
  const { windows } = await call('ShowWindows', { data: { customer: 7 }, time: '2020-01-05T00:00:00Z' });
  expect(windows.map(({ value }) => value)).toEqual([4, 25, 2, 86_400, 1]);
});
