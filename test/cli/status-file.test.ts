import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keepStatusFile, statusInFile } from '../../src/cli/operator/status-file.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a home has a status only while its validator runs and the signer is down', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const home = temporaryDirectory();
  const [signer, exit, log] = [{ isReachable: false }, Promise.withResolvers(), vi.fn()];
  const status = { ready: false, problem: 'SIGNER_UNREACHABLE' };
  keepStatusFile(home, { status: () => status, stats: () => ({ signer }), exited: exit.promise }, log);
  const later = () => {
    vi.advanceTimersToNextTimer();
    return statusInFile(home);
  };
  // The folder data/ is missing, so the file cannot be written.
  expect([later(), later()]).toEqual([undefined, undefined]);
  expect(log.mock.calls).toMatchObject([[{ code: 'STATUS_FILE' }]]);
  mkdirSync(join(home, 'data'));
  expect(later()).toEqual(status);
  const file = join(home, 'data/status.json');
  utimesSync(file, 0, 0);
  expect(statusInFile(home)).toEqual(status);
  writeFileSync(file, JSON.stringify({ ...status, writtenMs: 0 }));
  expect(statusInFile(home)).toBeUndefined();
  signer.isReachable = true;
  expect(later()).toBeUndefined();
  signer.isReachable = false;
  expect(later()).toEqual(status);
  exit.resolve(0);
  await exit.promise;
  expect(readdirSync(join(home, 'data'))).toEqual([]);
});
