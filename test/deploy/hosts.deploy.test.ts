/** `npm run test:hosts`: four validators with TLS and tokens, on hosts whose links delay and lose packets. */
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { authority } from '../api/certificates.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { requireKernel, startIsolated } from './namespaces.ts';
import { PYTHON_SOURCE, ROOT } from './processes.ts';
import { installed } from './programs.ts';

const MEMBERS = ['alice', 'bob', 'carol', 'dave'];
const PROBE = `ip netns add a; ip link add name b type bridge; ip tuntap add name t mode tap
  nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp sport { 1, 2 } drop'`;

test('clients outlast a new address, silent connections and a one-way partition, and each payment has one YES', {
  timeout: 900_000,
}, async (context) => {
  for (const program of ['ip', 'ss', 'nft', 'vde_switch', 'wirefilter']) installed(context, program, 'hosts');
  const python = installed(context, 'python-client', 'client');
  await requireKernel(context, 'namespaces, bridges, tap devices and nftables', ['sh', '-ec', PROBE]);
  const folder = temporaryDirectory();
  const { ca, issue } = authority(context);
  const { cert, key } = issue('node', { names: MEMBERS.map((name) => `DNS:${name}.example`).join() });
  copyFileSync(cert, join(folder, 'cert.pem'));
  copyFileSync(key, join(folder, 'key.pem'));

  const command = [process.execPath, join(ROOT, 'test/deploy/hosts/scenario.ts'), folder, python];
  const env = {
    ...PYTHON_SOURCE,
    NODE_EXTRA_CA_CERTS: ca,
    PQ_PASSWORD: 'a password for tests',
    no_proxy: '*',
    NO_PROXY: '*',
  };
  const scenario = startIsolated(command, env);
  const code = await scenario.exited;
  const logs = MEMBERS.map((name) => join(folder, `${name}.log`)).filter((file) => existsSync(file));
  const ends = logs.map((file) => `${file}: ${readFileSync(file, 'utf8').slice(-1000)}`);
  expect(code, [scenario.output, ...ends].join('\n')).toBe(0);
  process.stdout.write(`${scenario.output.match(/^.* is answered after .*$/gm).join('\n')}\n`);

  const { told, decided, forgotten } = JSON.parse(readFileSync(join(folder, 'report.json'), 'utf8'));
  expect(forgotten).toBeGreaterThanOrEqual(4);
  const toLastYes = (answers) =>
    answers.slice(0, answers.findLastIndex(({ act }) => act === 'YES') + 1).map(({ id, act }) => ({ id, act }));
  for (const member of MEMBERS) expect(toLastYes(decided[member]), member).toEqual(toLastYes(decided.alice));
  const clients = Object.keys(told);
  for (const stream of clients.filter((client) => client.includes('follow')))
    expect(toLastYes(told[stream]), stream).toEqual(toLastYes(decided.alice));

  const answers = clients.filter((client) => client.includes('propose')).flatMap((client) => told[client]);
  const approvals = (all) => all.flatMap(({ key, id, act }) => (act === 'YES' ? `${key} ${id}` : [])).toSorted();
  expect(approvals(answers)).toEqual(approvals(decided.alice));
  const keys = [...new Set(answers.map(({ key }) => key))].toSorted();
  expect(decided.alice.flatMap(({ key, act }) => (act === 'YES' ? key : [])).toSorted()).toEqual(keys);
  expect(answers.length, 'some keys went to two members').toBeGreaterThan(keys.length);
  process.stdout.write(`${keys.length} payments have one YES each, the same at all members.\n`);
});
