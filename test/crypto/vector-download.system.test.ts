import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { fetchVectors } from '../../scripts/vectors.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { outsideFile, outsideFolders } from '../support/outside-files.ts';

const TEXT = '{"testGroups": []}';
const FILE = {
  name: 'set/a.json',
  repository: 'owner/name',
  commit: 'c0ffee',
  path: 'b.json',
  sha256: hash('sha256', TEXT),
};

async function serve(body, status = 200) {
  const requests = [];
  const server = createServer((request, response) => {
    requests.push(request.url);
    response.writeHead(status).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { host: `http://127.0.0.1:${server.address().port}`, folder: temporaryDirectory(), requests };
}

test.for(['set/a.json', 'set/a.json.gz'])('%s is fetched once, and again after damage', async (name) => {
  const server = await serve(TEXT);
  const fetchFile = () => fetchVectors({ ...FILE, name }, server);
  expect(await fetchFile()).toBe('fetched');
  expect(await fetchFile()).toBe('present');
  expect(server.requests).toEqual(['/owner/name/c0ffee/b.json']);
  const path = outsideFile(name, [temporaryDirectory(), ...outsideFolders(server.folder)]);
  writeFileSync(path, 'damaged');
  expect(await fetchFile()).toBe('fetched');
  expect(String(name.endsWith('.gz') ? gunzipSync(readFileSync(path)) : readFileSync(path))).toBe(TEXT);
});

test.for([
  ['changed', `${TEXT} `, 200, /SHA-256/],
  ['missing', TEXT, 404, /status 404/],
  ['huge', ' '.repeat(2 ** 24 + 1), 200, /more than/],
])('a %s file of vectors is not saved', async ([, body, status, message]) => {
  const server = await serve(body, status);
  await expect(fetchVectors(FILE, server)).rejects.toThrow(message);
  expect(readdirSync(server.folder)).toEqual([]);
});

test('npm run vectors fails if a mirror serves other files', async () => {
  const { host, folder } = await serve(TEXT);
  const script = join(import.meta.dirname, '../../scripts/vectors.ts');
  const run = promisify(execFile)(process.execPath, [script, host], { env: { OUTSIDE_FILES: folder } });
  await expect(run).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('SHA-256') });
  expect(readdirSync(folder)).toEqual([]);
});
