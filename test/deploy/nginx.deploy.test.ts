/** Each sort of client calls a node through nginx, which limits the rate and the size of requests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { CARD_SCHEMA, KIND, payment, startMaskedNetwork } from '../support/masked-network.ts';
import { startNginx } from './nginx.ts';
import { POLL, PYTHON_SOURCE, start } from './processes.ts';
import { installed } from './programs.ts';

const RECORDS = 24;
const PATIENT = { timeout: 200_000 };
const PYTHON = `
import json, sys
from photon_quasar import connect

url, genesis, records = sys.argv[1:]
with connect(url, genesis=genesis, timeout=200) as network, open(records) as file:
    print(*(getattr(each, "act", None) or each.code for each in network.propose_many(json.load(file))))
`;

/** Three of these records fit into a request. The last one is too large by itself. */
function payments(client: string) {
  const name = (i: number) => 'x'.repeat(i === RECORDS ? 5000 : 700);
  return Array.from({ length: RECORDS + 1 }, (_, i) => payment(`${client}-${i}`, { name: name(i) }));
}

test('clients outlast the rate limit, the size limit and the 502 of nginx, and no record is decided twice', async (context) => {
  installed(context, 'nginx');
  const python = installed(context, 'python-client', 'client');
  const schema = { ...CARD_SCHEMA, properties: { ...CARD_SCHEMA.properties, name: { type: 'string' } } };
  const network = await startMaskedNetwork({ validators: 1, schema });
  onTestFinished(() => network.stop());
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const log = join(temporaryDirectory(), 'access.log');
  const limits = 'client_max_body_size 4k; limit_req zone=all burst=3 nodelay; limit_req_status 429;';
  startNginx(
    context,
    `limit_req_zone $server_port zone=all:1m rate=20r/s; log_format short '$status $http_user_agent';
    server { listen 127.0.0.1:${port}; access_log ${log} short; ${limits} location / { proxy_pass ${network.urls[0]}; } }`,
  );
  await expect.poll(async () => (await fetch(`${url}/readyz`)).status, POLL).toBe(200);
  const statuses = () => readFileSync(log, 'utf8');

  const connection = await connect(url, { genesis: network.genesis });
  const followed = [];
  const ended = new AbortController();
  onTestFinished(() => ended.abort());
  const following = (async () => {
    for await (const outcome of connection.follow({ after: '0', signal: ended.signal })) followed.push(outcome);
  })();
  const genesis = network.write('genesis.json', network.genesis);
  const rows = payments('command').map((record) => JSON.stringify(record));
  const words = ['propose', network.write('rows.jsonl', rows.join('\n')), '--api', url, '--genesis', genesis];
  const command = new Running([...words, '--wait', '200', '--out', 'out.csv'], network.homes[0]);
  onTestFinished(() => command.stop('SIGKILL'));
  await expect.poll(() => followed.length > 0 || command.child.exitCode !== null, POLL).toBe(true);
  expect(command.output).not.toContain('error ');

  await network.nodes[0].stop({ drain: false });
  const script = start(
    python,
    ['-c', PYTHON, url, genesis, network.write('records.json', payments('python'))],
    PYTHON_SOURCE,
  );
  const endOf = (record) =>
    connection.propose(record, PATIENT).then(
      ({ act }) => act,
      ({ code }) => code,
    );
  const ends = Promise.all(payments('connect').map(endOf));
  for (const client of ['node', 'python']) await expect.poll(statuses, POLL).toContain(`502 ${client}`);
  await network.restart(0);

  const expected = [...Array(RECORDS).fill('YES'), 'API_BIG'];
  expect(await ends).toEqual(expected);
  expect([await script.exited, script.output]).toEqual([0, `${expected.join(' ')}\n`]);
  expect(await command.code(), command.output).toBe(1);
  expect(readFileSync(join(network.homes[0], 'out.csv'), 'utf8').match(/\bYES\b|API_BIG/g)).toEqual(expected);
  for (const line of ['413 node', '413 python', '429 ']) expect(statuses()).toContain(line);

  const approved = () => followed.flatMap(({ act, kind, key }) => (act === 'YES' && kind === KIND ? key : []));
  await expect.poll(() => new Set(approved()).size, POLL).toBe(3 * RECORDS);
  expect(approved()).toHaveLength(3 * RECORDS);
  ended.abort();
  await following;
});
