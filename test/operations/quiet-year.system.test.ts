import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { runPq, SOON, startMembers } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';

/** The warnings that this year may bring, and the action that each one needs. */
const ALLOWED_WARNINGS = {
  QZMQ_UNREACHABLE: 'Start the member that is down for its upgrade.',
  QZMQ_NO_ANSWER: 'Wait for the member that takes its new keys.',
  POLICY_CHANGED: 'Reload the changed file.',
};
const NAMES = ['alice', 'bob', 'carol', 'dave'];
const MODEL = { kind: 'loan', input: ['amount'], weights: [0.001], bias: -6 };
const CONFIG = `models: [home:model.json]
windows: [home:windows.json]
schemas: {loan: home:schema.json}
lists: {blocked: home:blocked.csv}
rules: {loan: [{when: spent > 1000, verdict: veto}, {when: terminal in blocked, verdict: veto}]}`;
const FIELDS = {
  time: { type: 'string', format: 'date-time' },
  card: { type: 'string' },
  terminal: { type: 'string' },
  amount: { type: 'number', minimum: 0 },
};

const schemaWith = (more) => ({
  type: 'object',
  required: Object.keys(FIELDS),
  properties: { ...FIELDS, ...more },
  additionalProperties: false,
});
const windowsOver = (over) => ({
  kind: 'loan',
  time: 'time',
  late: '1h',
  windows: { spent: { by: 'card', over, value: 'sum(amount)' } },
});
const payment = (key, more) => ({
  kind: 'loan',
  key,
  data: { time: new Date().toISOString(), card: key, terminal: 'T-0', amount: 5, ...more },
});

function write(home, name, content) {
  writeFileSync(join(home, name), typeof content === 'string' ? content : JSON.stringify(content));
}

function configOf(name, folder) {
  const home = join(folder, name);
  write(home, 'model.json', MODEL);
  write(home, 'windows.json', windowsOver('1d'));
  write(home, 'schema.json', schemaWith({}));
  write(home, 'blocked.csv', 'terminal\nT-1\n');
  return CONFIG;
}

/** The loop of "Repeat a call" in docs/api.md. Returns the last answer or refusal. */
async function pay(url, record, signal) {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ record, wait: '10s' }),
  };
  for (; !signal.aborted; await delay(200)) {
    const response = await fetch(`${url}/pq.v1.Decisions/Propose`, request).catch(() => undefined);
    const answer = await response?.json().catch(() => undefined);
    if (answer === undefined || [429, 503].includes(response.status)) continue;
    if (!response.ok) return { ...answer, code: response.headers.get('pq-code') };
    if (answer.state !== 'PENDING' && !['TIMEOUT', 'EPOCH'].includes(answer.reason)) return answer;
  }
}

/** One client pays at `url` until it is stopped. */
function startTraffic(url) {
  const ended = new AbortController();
  onTestFinished(() => ended.abort());
  const traffic = { answers: [], fields: {}, isOn: true, pay: (record) => pay(url, record, ended.signal) };
  traffic.done = (async () => {
    for (; traffic.isOn && !ended.signal.aborted; await delay(1000))
      traffic.answers.push(await traffic.pay(payment(`P-${traffic.answers.length}`, traffic.fields)));
  })();
  traffic.goesOn = () => expect.poll(() => traffic.answers.length, SOON).toBeGreaterThan(traffic.answers.length + 1);
  return traffic;
}

test('the chores of a year fail no command, and every good payment gets one YES', async ({ skip }) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const models = Object.fromEntries(NAMES.map((name) => [name, MODEL]));
  const members = await startMembers(models, { program: old, genesis: ['--consensus', '3'], configOf });
  const { folder, apiOf } = members;
  const traffic = startTraffic(apiOf('alice'));
  const runs = [];
  const pq = async (words) => {
    const { code, stdout, stderr } = await members.pq(words);
    expect(code, `${words}: ${stdout}${stderr}`).toBe(0);
    expect(stdout + stderr, String(words)).not.toMatch(/warn/i);
    return stdout;
  };
  const restart = async (name) => {
    await members.stop(name);
    // The quorum now needs all three others, whichever releases they run.
    if (name !== 'alice') await traffic.goesOn();
    members.start(name, name, mainFile());
    runs.push(members.running.get(name));
    await members.ready(name);
    await traffic.goesOn();
  };
  const change = async (file, content, names = NAMES) => {
    for (const name of names) {
      write(join(folder, name), file, content);
      await pq(`model reload --home ${name}`);
    }
    await traffic.goesOn();
  };

  for (const name of NAMES) await restart(name);
  const earlier = new Date(Date.now() - 36 * 3_600_000).toISOString();
  write(folder, 'history.csv', `time,card,terminal,amount\n${earlier},C-1,T-0,999\n`);
  await Promise.all(NAMES.map((name) => pq(`windows import history.csv --home ${name}`)));

  await pq('backup --home alice --out january');
  mkdirSync(join(folder, 'rotated'));
  const logs = readdirSync(join(folder, 'alice/audit')).filter((name) => name.endsWith('.jsonl'));
  expect(logs).not.toEqual([]);
  for (const name of logs) renameSync(join(folder, 'alice/audit', name), join(folder, 'rotated', name));
  await pq('backup --home alice --out february');

  await change('blocked.csv', 'terminal\nT-1\nT-2\n');
  expect(await traffic.pay(payment('blocked', { terminal: 'T-2' }))).toMatchObject({ code: 'RECORD_VETOED' });
  await change('model.json', { ...MODEL, bias: -7 });

  const withChannel = schemaWith({ channel: { type: 'string' } });
  await change('schema.json', withChannel, ['alice']);
  traffic.fields = { channel: 'web' };
  await traffic.goesOn();
  await change('schema.json', withChannel, NAMES.slice(1));

  await change('windows.json', windowsOver('2d'));

  await pq('keys rotate --home alice');
  const rotation = '--rotate alice=alice/next-keys/consent.json';
  await Promise.all(NAMES.map((name) => pq(`committee approve --home ${name} ${rotation}`)));
  await pq(`committee propose --home alice ${rotation}`);
  await members.running.get('alice').says(/NEW_KEYS.*STARTED/s);
  await members.ready('alice');
  await traffic.goesOn();
  // Only the longer window reaches the imported payment.
  expect(await traffic.pay(payment('over', { card: 'C-1' }))).toMatchObject({ code: 'RECORD_VETOED' });
  await pq('backup --home alice --out december');
  expect(await members.pq('doctor --home alice')).toMatchObject({ code: 0 });

  traffic.isOn = false;
  await traffic.done;
  expect(traffic.answers.filter(({ act }) => act !== 'YES')).toEqual([]);
  const genesis = JSON.parse(readFileSync(join(folder, 'genesis.json'), 'utf8'));
  const auditor = await connect(apiOf('dave'), { genesis });
  const approved = async () =>
    (await Array.fromAsync(auditor.list({ kind: 'loan' })))
      .filter(({ act }) => act === 'YES')
      .map(({ id }) => id)
      .sort();
  await expect.poll(approved, SOON).toEqual(traffic.answers.map(({ id }) => id).sort());
  const warnings = runs
    .flatMap(({ output }) => output.split('\n'))
    .filter((line) => /"level":"(?:warn|error)"/.test(line));
  expect(warnings.filter((line) => !(JSON.parse(line).code in ALLOWED_WARNINGS))).toEqual([]);

  const dave = new HttpNode(apiOf('dave'), undefined);
  write(folder, 'answer.json', await dave.call('Get', { kind: 'loan', key: 'P-15', proof: true }, 30_000));
  const { stdout } = await runPq(folder, 'verify answer.json --genesis genesis.json --json', old);
  expect(JSON.parse(stdout)).toMatchObject({ verified: true, accepted: true });
}, 600_000);
