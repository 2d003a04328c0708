import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findTarget } from '../../src/cli/propose/target.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test('each --api gets the token of its own --api-token-file', async () => {
  const server = createServer((request, response) => response.end(JSON.stringify(request.headers)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${server.address().port}`;
  const tokens = ['a'.repeat(32), 'b'.repeat(32)];
  const apiTokenFile = tokens.map((token) => {
    const file = join(temporaryDirectory(), 'token');
    writeFileSync(file, token, { mode: 0o600 });
    return file;
  });
  const { nodes } = await findTarget({ api: [url, url], apiTokenFile });
  const seen = await Promise.all(nodes.map((node) => node.call('Status', {}, 0)));
  expect(seen).toMatchObject(tokens.map((token) => ({ authorization: `Bearer ${token}` })));
  await expect(findTarget({ api: [url, url, url], apiTokenFile })).rejects.toMatchObject({ code: 'USAGE_API' });
});
