/** Operators of the last release do only what docs/upgrade.md and the new `pq doctor` say, while their programs go on. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { environment, RecordsNetwork } from '../../bench/consensus/records/network.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { mainFile } from '../cli/program.ts';
import { releasedProgram } from '../support/released-program.ts';
import { POLL } from './processes.ts';

/** The doctor's steps are those from release 0.13.0. */
const RELEASE = 'e0d93e27';
const MAX_TRIES = 200;
const PAUSE_MS = 200;
/** Binary numbers add this amount exactly, and the whole load stays below its card's limit. */
const SMALL = 1 / 16;

const modelOf = (field) => JSON.stringify({ kind: 'card', input: [field], weights: [1], bias: 0 });
const LAUNDERING = modelOf('laundering');
const FILES = {
  'config.yaml': `
thresholds: {card: {approveBelow: 0.3, rejectAbove: 0.6}}
windows: [home:windows.json]
plugins: [home:check.mjs]
review: {card: {}}
roundDelay: 100
`,
  'rules.yaml': `
lists: {blocked: {entries: [T-11], holds: ids}}
rules:
  card:
    - {name: limit, when: spent + amount > 1000, verdict: veto}
    - {name: blocked, when: terminal in blocked, verdict: reject}
    - {name: abroad, when: channel == "abroad", verdict: review}
`,
  'windows.json': JSON.stringify({
    kind: 'card',
    time: 'time',
    late: '1h',
    windows: { spent: { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' } },
  }),
  'check.mjs': `export default ({ agent }) => agent.addCheck('faxes', ({ data }) => data.channel !== 'fax' || data.spent > 500, ['card']);`,
  'fraud.json': modelOf('fraud'),
};

/** Log-odds of both models. A p of 0.27 is approved only by the setting's pair. */
const GOOD = [-4, -2, -1].map((score) => ({ fraud: score, laundering: score }));
/** Each bad record has one fault, and this end. */
const BAD = [
  { data: { channel: 'fax' }, end: 'NO' },
  { data: { terminal: 'T-11' }, end: 'NO' },
  // A p of 0.65 is rejected only by the setting's pair.
  { data: { fraud: 0.6, laundering: 0.6 }, end: 'NO' },
  { data: { card: 'C-900', amount: 200 }, end: 'VETO' },
];
const ROUND = [...GOOD.map((data) => ({ data, end: 'YES' })), ...BAD];

/** These steps only inform this set-up: its records all have a card, which is a text, and it has no refunds. */
const NOTES = [
  /^warn +upgrade: A check or module that names spent of card is no longer called/,
  /^warn +upgrade: A record or imported row that would lower spent of card/,
  /^warn +upgrade: In spent of card, a number with a sign/,
];

function payment(key, data) {
  const usual = { card: 'C-load', amount: SMALL, terminal: 'T-1', channel: 'web', ...GOOD[0] };
  return { kind: 'card', key, data: { time: new Date().toISOString(), ...usual, ...data } };
}

/** Sends a record again under its key until it has an answer, as a program does. */
async function endOf(client, record) {
  let last = {};
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    last = await client.propose(record).catch((error) => error);
    if (last.cause?.code === 'VETO') return 'VETO';
    if (last.act === 'YES' || last.copyOf !== undefined) return 'YES';
    if (last.act === 'NO') return 'NO';
    await delay(PAUSE_MS);
  }
  return `no answer: ${last.message ?? JSON.stringify(last)}`;
}

/** Each shop sends the records of {@link ROUND} again and again, also while its validator is down. */
function startLoad(shops) {
  const sent = shops.map(() => []);
  let isLoaded = true;
  const loops = shops.map(async (shop, i) => {
    for (let n = 0; isLoaded; n++) {
      const { data, end: expected } = ROUND[n % ROUND.length];
      const key = `load-${i}-${n}`;
      sent[i].push({ key, expected, end: await endOf(shop, payment(key, data)) });
      await delay(PAUSE_MS);
    }
  });
  return {
    sent,
    /** Resolves when each shop has sent a further whole round, and no record so far has a wrong end. */
    async round() {
      const before = sent.map(({ length }) => length);
      const fewest = () => Math.min(...sent.map(({ length }, i) => length - before[i]));
      await expect.poll(fewest, POLL).toBeGreaterThan(ROUND.length);
      expect(sent.flat().filter(({ expected, end }) => end !== expected)).toEqual([]);
    },
    async [Symbol.asyncDispose]() {
      isLoaded = false;
      await Promise.all(loops);
    },
  };
}

/** Resolves with all that the command prints, whatever its exit code. */
async function pq(program, ...args) {
  const running = promisify(execFile)(process.execPath, [program, ...args], { env: environment(true) });
  const { stdout, stderr } = await running.catch((error) => error);
  return stdout || stderr;
}

function edit(file, from, to) {
  const text = readFileSync(file, 'utf8');
  expect(text).toContain(from);
  writeFileSync(file, text.replace(from, to));
}

/** Follows the doctor until it names no fault. */
async function followDoctor(home, flags) {
  async function doctor(...options) {
    const lines = (await pq(mainFile(), 'doctor', '--home', home, ...options)).trim().split('\n');
    // The results on validators that run depend on the machine's load.
    return lines.filter((line) => !/^well |^\w+ +(?:running validator|validator v\d):/.test(line));
  }
  const matching = (...patterns) => patterns.map((pattern) => expect.stringMatching(pattern));

  expect(await doctor()).toContainEqual(expect.stringMatching(/lacks: .*laundering.json.* Give their flags/));
  expect(await doctor(...flags)).toContainEqual(expect.stringMatching(/^wrong .*faxes.*windows: \[/));
  edit(join(home, 'check.mjs'), "['card']", "['card'], { windows: ['spent'] }");
  expect(await doctor(...flags)).toEqual(matching(...NOTES));
}

test('operators of 0.13.0 who follow the doctor and restart under load lose no record, count, case or approval', async ({
  skip,
}) => {
  const old = releasedProgram(RELEASE, skip);
  const { connect } = await import(join(old, '../../connect.js'));
  const model = join(folderWith({ 'laundering.json': LAUNDERING }), 'laundering.json');
  const homes = [];
  const tokens = [];
  const flagsOf = (i) => ['--models', join(homes[i], 'fraud.json'), '--rules', join(homes[i], 'rules.yaml')];
  async function prepare(home) {
    homes.push(folderWith(FILES, home));
    const add = async (name, roles) =>
      (await pq(old, 'clients', 'add', name, '--role', roles, '--scope', 'all', '--home', home)).trim();
    tokens.push({ desk: await add('desk', 'propose,read,review'), shop: await add('shop', 'propose,read') });
  }
  const options = { pq: old, validators: 4, model, needsTokens: true, prepare, settingsOf: flagsOf };

  await RecordsNetwork.run(options, async (network) => {
    const { genesis, ports } = network;
    const clientsNamed = (name) =>
      Promise.all(ports.map((port, i) => connect(`http://127.0.0.1:${port}`, { genesis, token: tokens[i][name] })));
    const shops = await clientsNamed('shop');
    const desks = await clientsNamed('desk');

    for (const i of [0, 1, 2])
      expect(await endOf(shops[i], payment(`spent-${i}`, { card: 'C-900', amount: 300 }))).toBe('YES');

    async function openCase(key, sender) {
      const record = payment(key, { card: 'C-cases', amount: 100, channel: 'abroad' });
      await expect.poll(async () => (await shops[sender].propose(record)).review?.state, POLL).toBe('OPEN');
      const { id } = await shops[sender].get(record);
      return {
        async answer(answer, members) {
          for (const i of members) await expect.poll(() => desks[i].answerReview(id, answer), POLL).toBeDefined();
        },
        // The shop only asks, because a record that is sent again could open a new case.
        ends: (act) => expect.poll(async () => (await shops[sender].get(record)).act, POLL).toBe(act),
      };
    }
    const answeredMidway = await openCase('case-midway', 0);
    const halfAnswered = await openCase('case-half', 1);
    const approvedLater = await openCase('case-approved', 2);
    const rejectedLater = await openCase('case-rejected', 3);
    await halfAnswered.answer('APPROVE', [0, 1]);

    async function upgrade() {
      await using load = startLoad(shops);
      await load.round();
      for (const [i, home] of homes.entries()) {
        expect(await pq(old, 'backup', '--home', home, '--out', `${home}-backup`)).toContain('has keys, settings');
        await followDoctor(home, ['--models', model, ...flagsOf(i)]);
        await network.restart(i, mainFile());
        await expect
          .poll(() => pq(mainFile(), 'status', '--home', home), POLL)
          .toMatch(/: ready\n.*4 of 4 validators/s);
        await load.round();
        if (i !== 1) continue;
        await answeredMidway.answer('APPROVE', [0, 1, 2]);
        await answeredMidway.ends('YES');
      }
      return load.sent;
    }
    const sent = await upgrade();
    // Every good record has got YES in each stage, so their share has not fallen.
    expect(sent.flat().filter(({ expected, end }) => end !== expected)).toEqual([]);

    await halfAnswered.answer('APPROVE', [2]);
    await halfAnswered.ends('YES');
    await approvedLater.answer('APPROVE', [1, 2, 3]);
    await approvedLater.ends('YES');
    await rejectedLater.answer('REJECT', [0, 1, 2]);
    await rejectedLater.ends('NO');

    expect(await endOf(shops[3], payment('respelt', { card: 'c 900', amount: 200 }))).toBe('VETO');
    // The check passes a fax only if it sees what this card has spent.
    expect(await endOf(shops[3], payment('rest', { card: 'C-900', amount: 100, channel: 'fax' }))).toBe('YES');

    const good = sent.flat().flatMap(({ key, end }) => (end === 'YES' ? key : []));
    const others = ['spent-0', 'spent-1', 'spent-2', 'rest', 'case-midway', 'case-half', 'case-approved'];
    for (const [i, home] of homes.entries()) {
      const approved = async () =>
        (await Array.fromAsync(desks[i].list({ kind: 'card' }))).flatMap(({ act, key }) => (act === 'YES' ? key : []));
      await expect.poll(async () => (await approved()).sort(), POLL).toEqual([...good, ...others].sort());
      for (const [card, spent] of Object.entries({ 'C-load': good.length * SMALL, 'C-900': 1000, 'C-cases': 300 })) {
        const shown = () => pq(mainFile(), 'windows', 'show', `card=${card}`, '--home', home, '--json');
        await expect.poll(async () => JSON.parse(await shown()).windows, POLL).toMatchObject([{ value: spent }]);
      }
      expect(await endOf(shops[i], payment(`over-${i}`, { card: 'C-900', amount: 1 }))).toBe('VETO');
      await expect.poll(async () => (await desks[i].listReviews()).cases, POLL).toEqual([]);
    }
  });
}, 900_000);
