import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { announce } from '../../src/cli/operator/running.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { isPqError } from '../../src/common/errors.ts';
import { checkHome } from '../../src/home/check-home.ts';
import { readGenesis, readHomeKeys } from '../../src/home/home.ts';
import { Agent } from '../../src/validator/agent.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { startValidator } from '../../src/validator/start.ts';
import { Running } from '../cli/running.ts';
import { filesOf } from '../compatibility/release.ts';
import { unpackHome } from '../compatibility/unpack-home.ts';
import { addNoise, NOISES, type Noise } from '../support/noise.ts';
import { seeded } from '../support/random.ts';

const POLL = { timeout: 30_000, interval: 20 };
const SEED = Number(process.env.DAMAGE_SEED ?? 1);
/** The home has run until shortly before this time. */
const SHIFT_MS = Date.parse('2024-06-03T09:10:00Z') - Date.now();
const released = filesOf('6a719d6f');
const questions = released.json('windows.json');
const folder = fs.mkdtempSync(join(tmpdir(), 'pq-damage-'));
const [home, whole] = [join(folder, 'alice'), join(folder, 'whole')];
let keys: Awaited<ReturnType<typeof readHomeKeys>>;

/** Nothing reads the content of these files. */
const UNREAD = /lock|disk-check|reload\.json|release$|spare/;
/** Noise that may leave a valid home, or change only bytes that are not in use. */
const MAY_PASS: readonly [RegExp, readonly Noise[]][] = [
  [/data\.mdb$/, ['zeroed page', 'random page', 'changed byte', 'cut']],
  [/windows\/log/, ['cut', 'missing']],
  [/^config|^approvals|token$/, ['changed byte', 'cut', 'missing']],
  [/^audit/, ['changed byte', 'cut', 'empty', 'missing']],
  [/^(?:clients|keystore|validator|genesis)\.json|members\.json/, ['changed byte']],
  [/^approvals/, ['empty']],
  // The commands have checks of their own for the keys and the last-signed record.
  [/^(?:keystore|validator)\.json|last-signed/, ['missing']],
  [/members\.json|masks\.json|state\.copy|snapshots/, ['missing']],
];
const mayPass = (file: string, noise: Noise) =>
  UNREAD.test(file) || MAY_PASS.some(([name, noises]) => name.test(file) && noises.includes(noise));

const ownFiles = () =>
  fs
    .readdirSync(whole, { recursive: true, encoding: 'utf8' })
    .filter(
      (file) =>
        fs.statSync(join(whole, file)).isFile() && !/^(?:card\.json|windows\.json|blocked\.csv)$|inventory/.test(file),
    )
    .sort();

function restore(): void {
  fs.rmSync(home, { recursive: true });
  fs.cpSync(whole, home, { recursive: true });
}

/** Runs the validator during `use`, and returns its warnings and errors. */
async function running(use: (call, problems: string[], node) => Promise<unknown>, more = {}): Promise<string[]> {
  const problems: string[] = [];
  const log = ({ level, code, message }) => void (level !== 'info' && problems.push(`${code}: ${message}`));
  const settings = { ...parseSettings(givenSettings(home, {}, {})), api: { port: 0 }, ...more };
  const validator = await startValidator({
    home,
    genesis: await readGenesis(home),
    ...keys,
    settings,
    agent: new Agent(),
    log,
  });
  try {
    announce(home, validator.node, { api: { port: validator.api!.port } });
    const node = new HttpNode(validator.api!.url, released.json('tokens.json').desk);
    await use((method, request) => node.call(method, request, 30_000), problems, validator.node);
  } finally {
    await validator.stop({ drain: false });
  }
  return problems;
}

async function countsOf(call): Promise<unknown[]> {
  const answers = await Promise.all(questions.map(({ request }) => call('ShowWindows', request)));
  return answers.map(({ windows }) => windows.find(({ name }) => name === 'count').value);
}
const RIGHT = questions.map(({ values }) => values.count);

async function pq(...args: string[]) {
  const run = new Running([...args, '--home', home], folder);
  return { code: await run.code(), output: run.output };
}

beforeAll(async () => {
  const { now } = Date;
  const origin = performance.timeOrigin;
  Date.now = () => now() + SHIFT_MS;
  Object.defineProperty(performance, 'timeOrigin', { value: origin + SHIFT_MS, configurable: true });
  unpackHome('6a719d6f', folder);
  const config = fs.readFileSync(join(home, 'config.yaml'), 'utf8').replaceAll('alice/', `${home}/`);
  fs.writeFileSync(join(home, 'config.yaml'), `${config}forests: {card: {}}\nsnapshotEvery: 5\n`);
  fs.writeFileSync(join(home, 'approvals.txt'), 'epoch 0, bob joins\n');
  keys = await readHomeKeys(home, 'fixture password');
  expect(await checkHome(home)).toEqual([]);
  await running(async (call) => {
    await vi.waitFor(async () => expect(await countsOf(call)).toEqual(RIGHT), POLL);
    for (let amount = 1; amount < 6; amount++) {
      const record = { kind: 'card', data: { card: 'new', shop: 'S-9', amount, time: '2024-06-03T09:10:00Z' } };
      const [, problems] = await Promise.all([call('Propose', { record, wait: '20s' }), checkHome(home)]);
      expect(problems).toEqual([]);
    }
  });
  fs.cpSync(home, whole, { recursive: true });
  // The unused zeros would take most of this test's time.
  for (const path of ownFiles()
    .filter((file) => file.includes('log/'))
    .map((file) => join(whole, file))) {
    if (!path.endsWith('.wal')) fs.rmSync(path);
    else if (fs.statSync(path).size > 2 ** 20) fs.truncateSync(path, 2 ** 20);
  }
  return () => {
    Date.now = now;
    Reflect.deleteProperty(performance, 'timeOrigin');
  };
});

afterAll(() => fs.rmSync(folder, { recursive: true }));

test('the check of a home names noise in each of its files', async () => {
  const random = seeded(SEED);
  restore();
  expect(await checkHome(home)).toEqual([]);
  for (const file of ownFiles()) {
    for (const noise of NOISES) {
      addNoise(join(home, file), noise, random.below);
      const codes = (await checkHome(home, 'full', async () => undefined)).map(({ code }) => code);
      expect.soft(codes, `${noise} in ${file}`).not.toContain('HOME_UNREADABLE');
      if (!mayPass(file, noise)) expect.soft(codes, `${noise} in ${file}`).not.toEqual([]);
      fs.cpSync(join(whole, file), join(home, file));
    }
  }
});

test('after noise in any file, a start gives a coded error, a warning, or the right windows', async () => {
  const random = seeded(SEED);
  restore();
  const usual = (await running((call) => expect.poll(() => countsOf(call), POLL).toEqual(RIGHT))).map(
    (line) => line.split(':')[0],
  );
  expect(usual).not.toContain('HOME_DAMAGED');
  for (const file of ownFiles()) {
    const noise = NOISES[random.below(NOISES.length)]!;
    restore();
    addNoise(join(home, file), noise, random.below);
    const look = async (call, problems: string[]): Promise<boolean> => {
      const counts = await countsOf(call).catch(() => []);
      expect
        .soft(
          counts.filter((count, i) => typeof count === 'number' && count !== RIGHT[i]),
          `${noise} in ${file}`,
        )
        .toEqual([]);
      const isNamed = problems.some((line) => !usual.includes(line.split(':')[0]));
      if (/lmdb|window/.test(file)) return isNamed || counts.join() === RIGHT.join();
      // The archive mends some damage without a word, and a start reads only the newest snapshot.
      return isNamed || mayPass(file, noise) || (/archive|snapshots/.test(file) && counts[0] === RIGHT[0]);
    };
    await running((call, problems) => vi.waitUntil(() => look(call, problems), POLL)).catch((error) =>
      expect.soft(isPqError(error), `${noise} in ${file}: ${error}`).toBe(true),
    );
  }
});

test('damaged windows are named and rebuilt, and the advice brings back every count', async () => {
  restore();
  const [before, after] = [10.25, 11.25].map((amount) =>
    Buffer.from(Float64Array.of(amount).buffer).toString('latin1'),
  );
  for (const file of fs.globSync(join(home, 'data/windows/pages/*')))
    fs.writeFileSync(file, fs.readFileSync(file, 'latin1').replaceAll(before!, after!), 'latin1');
  const named = {
    code: 1,
    output: expect.stringMatching(/WINDOWS_DAMAGED: .*delete only that folder.*pq windows import/),
  };
  fs.rmSync(join(home, 'clients.json'));
  const config = join(home, 'config.yaml');
  fs.writeFileSync(config, fs.readFileSync(config, 'utf8').replace('{card: {}', '{card: {within: 30d}'));
  const examined = await pq('doctor', '--keep-decisions', '8d');
  fs.cpSync(join(whole, 'config.yaml'), config);
  fs.cpSync(join(whole, 'clients.json'), join(home, 'clients.json'));
  expect(examined).toEqual(named);
  expect(examined.output).toMatch(/FILES_DELETED: .*clients\.json/);
  expect(examined.output).toMatch(/^warn +settings: A case of card/m);
  expect(await pq('backup', '--out', 'copy')).toEqual(named);
  expect(fs.existsSync(join(folder, 'copy/windows.values'))).toBe(false);
  const problems = await running((_, logged) => expect.poll(() => logged.join(), POLL).toContain('WINDOWS_REBUILT'), {
    keepDecisions: 8 * 86_400_000,
    review: { card: { within: 30 * 86_400_000 } },
  });
  expect(problems.join()).toMatch(/SETTINGS_UNWORKABLE.*delete only that folder/);

  await running(async (call, _, node) => {
    const stats = () => JSON.stringify([node.stats(), node.status()]);
    await expect.poll(stats, POLL).not.toMatch(/has read its archive/);
    expect(stats()).toMatch(/lack your imported history/);
    expect((await countsOf(call)).filter((count) => typeof count === 'number')).toEqual([]);
    for (const request of released.json('imports.json')) await call('ImportWindows', request);
    for (const table of [['keyed.csv', '--key', 'order'], ['keyless.csv']])
      expect(await pq('windows', 'import', ...table, '--label', 'fraud')).toMatchObject({ code: 0 });
    await expect.poll(() => countsOf(call), POLL).toEqual(RIGHT);
  });
  expect(await checkHome(home)).toEqual([]);
});
