/** Networks of real validators amend their terms, beside the last release and among the other jobs of their operators. */
import { appendFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { decideAt, followManual, startFour } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { Running } from '../cli/running.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';
import { findChromium } from '../verify/chromium.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const PATIENCE = { timeout: 600_000 };
const QUORUM = ['alice', 'bob', 'carol'];
const example = (path) => fileURLToPath(new URL(`../../examples/${path}`, import.meta.url));
const MONTHLY_LIMIT = `limits: {card: [{name: monthly, by: card, sum: amount, max: 1000, per: month, zone: Europe/Berlin}]}
rules: {card: [{otherwise: approve}]}
`;

const loan = (key, bytes = 0) => ({ kind: 'loan', key, data: { risk: -1, note: 'x'.repeat(bytes) } });

/** Returns what the command prints, in one line. */
async function succeed(members, command) {
  const result = await members.pq(command);
  expect({ command, ...result }).toMatchObject({ code: 0 });
  return result.stdout.replace(/\s+/g, ' ');
}

/** Dave does not approve. */
async function change(members, options) {
  await Promise.all(QUORUM.map((name) => succeed(members, `committee approve --home ${name} ${options}`)));
  await succeed(members, `committee propose --home alice ${options}`);
}

async function restart(members, name, settings = '') {
  await members.stop(name);
  appendFileSync(join(members.folder, name, 'config.yaml'), settings);
  members.start(name, name, mainFile());
  await members.ready(name);
}

/** Plain HTTP, because the clock of this process stays behind when days pass. */
async function call(members, name, method, request) {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(request) };
  const response = await fetch(`${members.apiOf(name)}/pq.v1.Decisions/${method}`, init);
  return response.ok ? response.json() : { code: response.headers.get('pq-code') };
}

/** On a busy machine a record may expire, so it is sent until it gets this answer. */
async function decide(members, name, record, expected = { act: 'YES' }) {
  await expect.poll(() => call(members, name, 'Propose', { record, wait: '10s' }), SOON).toMatchObject(expected);
  return call(members, name, 'Get', { kind: record.kind, key: record.key });
}

/** The clock of all processes that the test starts from now on. */
function sharedClock() {
  const file = join(temporaryDirectory(), 'passed');
  writeFileSync(file, '0');
  vi.stubEnv('PASSED_TIME_FILE', file);
  vi.stubEnv('NODE_OPTIONS', `--import ${new URL('passing-time.ts', import.meta.url).href}`);
  return (timeMs) => {
    writeFileSync(`${file}.new`, String(timeMs - Date.now()));
    renameSync(`${file}.new`, file);
  };
}

/** One o'clock on the first day of the next month that has 31 days. */
function nextLongMonth() {
  const today = new Date();
  const startOf = (ahead) => Date.UTC(today.getUTCFullYear(), today.getUTCMonth() + ahead, 1, 1);
  return startOf([1, 2].find((ahead) => startOf(ahead + 1) - startOf(ahead) === 31 * DAY));
}

test('an amended network of two releases has equal state roots at all members', PATIENCE, async ({ skip }) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const programOf = (name) => (['alice', 'bob'].includes(name) ? mainFile() : old);
  const members = await startFour({ program: old, programOf });
  for (const name of members.names) await decideAt(members, name, `before-${name}`);
  await change(members, '--keep-records 120d');
  await change(members, '--parameter openMs=3s');
  for (const name of members.names) await decideAt(members, name, `after-${name}`);

  const { commit } = await decide(members, 'alice', loan('last'));
  for (const name of members.names) await decide(members, name, loan('last'));
  await Promise.all(members.names.map((name) => members.stop(name)));
  const roots = await Promise.all(
    members.names.map(async (name) => {
      const command = `store export --home ${name} --only commit --to ${commit}`;
      const { stdout } = await runPq(members.folder, command, programOf(name));
      return stdout.match(/(?<="stateRoot":")\w+/g);
    }),
  );
  expect(roots[0]).toHaveLength(Number(commit));
  for (const each of roots) expect(each).toEqual(roots[0]);
});

test(
  'a network of the last release is upgraded and amended, keeps its proofs, and holds a monthly limit',
  PATIENCE,
  async ({ skip }) => {
    const old = releasedProgram(LAST_RELEASE, skip);
    const passUntil = sharedClock();
    const members = await startFour({ program: old });
    const before = await decide(members, 'alice', loan('before'));
    await runPq(members.folder, `proof ${before.id} --home alice --out before.json`, old);

    const options = '--keep-records 120d --max-record-bytes 100000';
    for (const name of QUORUM) await restart(members, name);
    await change(members, options);

    const after = await decide(members, 'dave', loan('after', 50_000));
    await succeed(members, `proof ${after.id} --home dave --out after.json`);
    await succeed(members, 'committee chain --home dave --out epochs.bin');
    for (const program of [old, mainFile()]) {
      for (const file of ['before.json', 'after.json']) {
        const command = `verify ${file} --genesis genesis.json --epochs epochs.bin`;
        expect(await runPq(members.folder, command, program)).toMatchObject({
          code: 0,
          stdout: expect.stringMatching(/^VERIFIED/),
        });
      }
    }

    for (const name of ['carol', 'alice', 'bob', 'dave']) await restart(members, name, MONTHLY_LIMIT);

    const firstDayMs = nextLongMonth();
    const payment = (key, timeMs, amount) => {
      return { kind: 'card', key, data: { card: 'C-1', amount, time: new Date(timeMs).toISOString() } };
    };
    async function reach(timeMs) {
      passUntil(timeMs);
      const decideTime = async () => {
        const answer = await call(members, 'alice', 'Propose', { record: loan(crypto.randomUUID()), wait: '10s' });
        expect(answer.act ?? answer.code).toBe('YES');
        return Date.parse(answer.decideTime);
      };
      await expect.poll(decideTime, SOON).toBeGreaterThanOrEqual(timeMs);
    }
    await reach(firstDayMs);
    const first = await decide(members, 'alice', payment('first day', firstDayMs, 1000));
    const lastDayMs = firstDayMs + 30 * DAY + 19 * HOUR;
    await reach(lastDayMs - 2 * HOUR);
    await reach(lastDayMs);
    await restart(members, 'bob');
    for (const name of members.names) {
      await decide(members, name, loan(`last day at ${name}`));
      const record = payment('last day', lastDayMs, 1);
      expect(await call(members, name, 'Propose', { record, wait: '10s' })).toEqual({ code: 'RECORD_VETOED' });
      expect(await call(members, name, 'Get', { id: first.id, votes: true })).toHaveProperty(
        'record.data.amount',
        1000,
      );
    }
    await reach(firstDayMs + 31 * DAY);
    await decide(members, 'bob', payment('next month', firstDayMs + 31 * DAY, 1000));
  },
);

/** A claim is bad if exactly one of its two values is high, which only hidden layers can learn. */
function writeClaims(file, from) {
  const rows = Array.from({ length: 600 }, (_, i) => {
    const [a, b] = [((from + i) * 37) % 101, ((from + i) * 53) % 97];
    return `${a},${b},${Number(a > 50 !== b > 48)}\n`;
  });
  writeFileSync(file, `a,b,label\n${rows.join('')}`);
}

async function writeDeepModel(members, name) {
  await succeed(members, `learn alice/claims.csv --kind claim --deep --name ${name} --rounds 1 --out ${name}.json`);
  const file = join(members.folder, `${name}.json`);
  // Members vote on a state every 100 rounds, which would take minutes.
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), intervalMs: 100 }));
}

test(
  'a deep model is added and replaced without a restart, and nobody trains it without consent',
  PATIENCE,
  async () => {
    const members = await startFour();
    for (const [i, name] of members.names.entries()) writeClaims(join(members.folder, name, 'claims.csv'), 600 * i);
    for (const name of ['claims-1', 'claims-2']) await writeDeepModel(members, name);
    const printed = (command) => expect.poll(async () => (await members.pq(command)).stdout, SOON);
    const states = 'hallucinations --home alice --last 100';

    await change(members, '--shared-model claims-1.json');
    for (const name of ['dave', ...QUORUM]) await restart(members, name, 'learn: home:claims.csv\n');
    await printed(states).toMatch(/^claims-1: learned in [1-9]\d+ rounds/);
    expect(await succeed(members, states)).not.toContain('dave');
    await printed('status --home dave').toContain('MODEL_UNAPPROVED');
    const next = JSON.parse(readFileSync(join(members.folder, 'claims-2.json'), 'utf8'));
    writeFileSync(join(members.folder, 'other.json'), JSON.stringify({ ...next, name: 'claims-1', rejectPercent: 7 }));
    const { stderr } = await members.pq('committee approve --home dave --shared-model other.json');
    expect(stderr).toMatch(/AMENDMENT_INVALID.*proposer's\s+file/s);
    await succeed(members, 'committee approve --home dave --shared-model claims-1.json');
    await printed(states).toContain('dave');
    await printed(states).toMatch(/^claims-1: .* round [1-9]00 is in force/);

    await change(members, '--retire-model claims-1 --shared-model claims-2.json');
    await printed(states).toMatch(/^claims-2: learned in [1-9]\d+ rounds/);
    expect(await succeed(members, states)).not.toMatch(/claims-1|dave/);
    await printed('status --home dave').toMatch(/MODEL_UNAPPROVED.*claims-2/s);

    // A new home begins with the genesis document's terms, which have no model.
    await members.stop('dave');
    await succeed(members, `keys rotate --home dave --to dave-2 --endpoint ${members.endpointOf('bob')}`);
    await change(members, '--rotate dave=dave-2/consent.json');
    members.start('dave', 'dave-2');
    await members.ready('dave');
    await printed('status --home dave-2').toMatch(/MODEL_UNAPPROVED.*claims-2/s);
    await succeed(members, 'committee approve --home dave-2 --shared-model claims-2.json');
    await printed(states).toContain('dave');

    await change(members, '--retire-model claims-2');
    await restart(members, 'bob');
    await members.running.get('bob').says(/RECORD_LEARN/);
    expect(await succeed(members, states)).toContain('An amendment can add one');
    await decideAt(members, 'bob', 'without a shared model');
  },
);

test('a replica, a backup, a signer and a recovery work across amendments', PATIENCE, async () => {
  const members = await startFour({
    configOf: (name) => `models: [${name}.json]\nplugins: [${example('ledger')}]`,
  });
  /** Resolves when a state that contains the transfer is certified, and the member has it. */
  async function transfer(name, key, bytes) {
    const data = { from: 'ann', to: 'ben', amount: 1, note: 'x'.repeat(bytes) };
    const { cursor } = await decide(members, name, { kind: 'transfer', key, data });
    const laterStates = async () => {
      const { proposals = [] } = await call(members, name, 'List', { after: cursor });
      return proposals.filter(({ kind, act }) => kind === 'transfer.state' && act === 'YES').length;
    };
    await expect.poll(laterStates, SOON).toBeGreaterThan(1);
  }
  const terms = async (home) => /records of .*? kept for \w+/.exec(await succeed(members, `status --home ${home}`))[0];
  const lose = (name) => rmSync(join(members.folder, name), { recursive: true });

  await transfer('alice', 'before', 0);
  await succeed(members, 'backup --home dave --out early-backup');
  await change(members, '--keep-records 120d --max-record-bytes 100000');
  await transfer('bob', 'large', 50_000);

  await members.stop('dave', 'SIGKILL');
  lose('dave');
  const socket = `unix:${join(members.folder, 'signer.sock')}`;
  await succeed(members, 'signer init --home signer');
  const signer = new Running(['signer', 'start', '--home', 'signer', '--listen', socket], members.folder);
  onTestFinished(() => signer.stop('SIGKILL'));
  await signer.says(/STARTED/);
  const endpoint = members.endpointOf('bob');
  await succeed(members, `keys rotate --home early-backup --to dave --endpoint ${endpoint} --signer ${socket}`);
  await change(members, '--rotate dave=dave/consent.json');
  members.start('dave');
  await members.ready('dave');
  expect(await terms('dave')).toBe('records of up to 100000 bytes, kept for 120d');

  for (const name of ['carol', 'dave']) await succeed(members, `backup --home ${name} --out backup-${name}`);
  await change(members, '--keep-records 60d --max-record-bytes 200000');
  // Without carol, the quorum needs the signer and the replica of dave.
  await members.stop('carol', 'SIGKILL');
  await transfer('dave', 'larger', 150_000);

  await Promise.all(['alice', 'bob', 'dave'].map((name) => members.stop(name, 'SIGKILL')));
  for (const name of ['carol', 'dave']) {
    lose(name);
    renameSync(join(members.folder, `backup-${name}`), join(members.folder, name));
  }
  await followManual(members, async (command) => {
    if (!command.startsWith('keys rotate --home dave')) return;
    await succeed(members, `${command} --signer openssl`);
    return 'skip';
  });
  for (const name of ['alice', 'bob']) members.start(name);
  for (const name of ['carol', 'dave']) members.start(name, `${name}-2`);
  for (const name of members.names) await members.ready(name);
  expect(await terms('carol-2')).toBe('records of up to 200000 bytes, kept for 60d');
  await members.stop('bob');
  await transfer('carol', 'recovered', 150_000);
  await succeed(members, 'store check --home bob');
});

test('the page verifies decisions from before and after an amendment', PATIENCE, async ({ skip }) => {
  skip(findChromium() === undefined, 'no Chromium is installed');
  const members = await startFour();
  const before = await decide(members, 'alice', loan('before'));
  await change(members, '--keep-records 120d --max-record-bytes 100000');
  const after = await decide(members, 'alice', loan('after', 50_000));
  const browser = await chromium.launch({ executablePath: findChromium() });
  onTestFinished(() => browser.close());
  for (const { id } of [before, after]) {
    const page = await browser.newPage();
    await page.goto(`${members.apiOf('alice')}/#/decisions/${id}`);
    await expect.poll(() => page.innerText('body'), SOON).toContain('Verified by your browser');
  }
});

test('a test network takes the options that fit its amended terms', PATIENCE, async () => {
  const folder = temporaryDirectory();
  const pq = (command) => runPq(folder, command);
  onTestFinished(async () => void (await pq('testnet stop')));
  const windows = `--policy ${example('rules/month')}`;
  expect(await pq('testnet start --validators 1')).toMatchObject({ code: 0 });
  await pq('testnet stop');
  expect((await pq(`testnet start ${windows}`)).stderr).toMatch(/committee\s+propose\s+--keep-records\s+33d/);
  expect((await pq('testnet start --max-record-bytes 50000')).stderr).toMatch(/propose\s+--max-record-bytes/);
  expect(await pq('testnet start')).toMatchObject({ code: 0 });
  expect(await pq('committee propose --keep-records 33d --max-record-bytes 50000')).toMatchObject({ code: 0 });
  await pq('testnet stop');
  expect(await pq(`testnet start ${windows} --max-record-bytes 50000`)).toMatchObject({ code: 0 });
});
