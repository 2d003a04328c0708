import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startMembers } from './members.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `payment-with-a-long-key-${i}`);
const WINDOWS = {
  kind: 'loan',
  time: 'time',
  late: 'any',
  windows: { seen: { by: 'shop', over: '1d', value: 'count' } },
};

/** `statusOf` gives the status with which the proxy turns a body away. `calls` has the method and the status of each call. */
async function startProxy(api, statusOf) {
  const calls = [];
  const server = createServer(async (request, response) => {
    const { url, method, headers } = request;
    const body = await buffer(request);
    const status = statusOf(body);
    calls.push(`${url.split('/').at(-1)} ${status ?? 'passed'}`);
    if (status !== undefined) return response.writeHead(status).end('<html>no</html>');
    forward(api + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
    ).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { calls, address: `127.0.0.1:${server.address().port}` };
}

test("commands halve a batch after a proxy's 413, and pq propose stops at a lasting 429 of its first node", async () => {
  const configOf = (name, folder) => {
    writeFileSync(join(folder, name, 'windows.json'), JSON.stringify(WINDOWS));
    return 'rules: {loan: [{otherwise: approve}]}\nwindows: ["home:windows.json"]';
  };
  const members = await startMembers({ a: {} }, { configOf });
  const { folder, pq } = members;
  const api = members.apiOf('a');
  const time = new Date(Date.now() - 60_000).toISOString();
  const writeTable = (file, prefix) =>
    writeFileSync(
      join(folder, file),
      `key,time,shop,label\n${KEYS.map((key) => `${prefix}${key},${time},bar,0\n`).join('')}`,
    );
  writeTable('new.csv', '');
  writeTable('old.csv', 'old-');
  writeFileSync(join(folder, 'keys.txt'), KEYS.join('\n'));
  const small = await startProxy(api, (body) => (body.length > 600 ? 413 : undefined));
  const halves = async (method, words) => {
    const { code, stdout, stderr } = await pq(words);
    expect(code, stdout + stderr).toBe(0);
    expect(small.calls).toContain(`${method} 413`);
    return stdout + stderr;
  };

  const limited = await startProxy(api, () => 429);
  const second = await startProxy(api, () => undefined);
  const stopped = await pq(
    `propose new.csv --kind loan --key key --failover --api ${limited.address} --api ${second.address}`,
  );
  expect(stopped.code).not.toBe(0);
  expect(stopped.stderr).toMatch(/API_UNREACHABLE.*HTTP 429/);
  expect(second.calls.join()).not.toContain('Propose');

  expect(await pq('propose new.csv --kind loan --key key --home a')).toMatchObject({ code: 0 });
  const reported = await halves('ReportMany', `report new.csv --kind loan --label label --api ${small.address}`);
  expect(reported).toContain('has 40 of the labels');
  expect(await halves('ImportWindows', `windows import old.csv --key key --api ${small.address}`)).toContain(
    'Counted: 40 rows',
  );
  expect((await pq('windows show shop=bar --home a')).stdout).toMatch(/seen +80/);

  // This command takes the address of the API from the home.
  expect(await pq('clients add north --role propose,read --scope own --home a')).toMatchObject({ code: 0 });
  const noted = join(folder, 'a/data/api.json');
  writeFileSync(noted, readFileSync(noted, 'utf8').replaceAll(new URL(api).port, small.address.split(':')[1]));
  const assigned = await halves('AssignRecords', 'clients assign north --kind loan --file keys.txt --force --home a');
  expect(assigned).toContain('Assigned 40 of 40 records');
});
