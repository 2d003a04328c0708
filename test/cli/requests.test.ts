import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sendRequest } from '../../src/cli/operator/requests.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { DirectoryLock } from '../../src/store/directory-lock.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('a command stops waiting when its validator dies at work', async () => {
  const home = temporaryDirectory();
  const { data, address, reloadRequest: request, reloadAnswer: answer } = homePaths(home);
  mkdirSync(data);
  writeFileSync(address, '127.0.0.1:1');
  const lock = DirectoryLock.acquire(data);
  const waiting = sendRequest(home, { request, answer }, '', 3_600_000);
  writeFileSync(answer, JSON.stringify({ request: readFileSync(request, 'utf8') }));
  lock.release();
  await expect(waiting).rejects.toMatchObject({ code: 'NODE_NOT_RUNNING' });
});
