import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Running } from '../cli/running.ts';
import { filesOf, LAST_RELEASE } from './release.ts';
import { unpackHome, WITHOUT_LATE } from './unpack-home.ts';

/** A few minutes after the home was stopped. Its windows are a week long. */
const THEN_MS = Date.parse('2024-06-03T09:10:00Z');
/** These releases kept no imported rows. A repeated import gives them to the series of loose ids, and to no other. */
const WITHOUT_ROWS = ['6a719d6f', 'cb91f39a'];
const POLL = { timeout: 50_000, interval: 100 };

/** The last tests add records, and stop the validator. Returns the tools for further tests. */
export function testReleasedHome(version: string, commit: string) {
  const files = filesOf(commit);
  const tokens = files.json('tokens.json');
  const calls = files.json('calls.json');
  let folder = '';
  let url = '';
  let node: Running;

  const call = (method, request, client = 'desk') => new HttpNode(url, tokens[client]).call(method, request, 30_000);
  const valuesOf = ({ windows }) => Object.fromEntries(windows.map(({ name, value = null }) => [name, value]));

  async function pq(...args: string[]): Promise<string> {
    const run = new Running(args, folder);
    expect(await run.code(), run.output).toBe(0);
    return run.output;
  }

  async function expectReleasedWindows(): Promise<void> {
    for (const { request, values } of files.json('windows.json'))
      expect.soft(valuesOf(await call('ShowWindows', request)), JSON.stringify(request.data)).toEqual(values);
  }

  const unpack = (to: string): void => unpackHome(commit, to);

  async function start(home: string, ...flags: string[]): Promise<void> {
    const [own, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    url = `http://${api}`;
    node = new Running(['start', '--home', home, '--listen', own, '--advertise', own, '--api', api, ...flags], folder);
    await vi.waitFor(async () => expect((await fetch(`${url}/readyz`)).status).toBe(200), POLL);
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'pq-released-'));
    unpack(folder);
    vi.stubEnv('PQ_PASSWORD', 'fixture password');
    vi.stubEnv('CLOCK_SHIFT_MS', String(THEN_MS - Date.now()));
    vi.stubEnv('NODE_OPTIONS', `--import=${new URL('shifted-clock.ts', import.meta.url)}`);
    await start('alice');
  });

  afterAll(async () => {
    await node.stop('SIGKILL');
    rmSync(folder, { recursive: true });
  });

  test(`the audit log of release ${version} keeps its entries`, async () => {
    const entries = (await pq('audit', '--home', 'alice', '--json')).trimEnd().split('\n');
    const stored = files.lines('audit.jsonl').map((line) => JSON.parse(line));
    // An upgrade step has changed the policy, and the start has noted that.
    const added = entries.length > stored.length ? [{ subject: 'reloads', action: 'started' }] : [];
    expect(entries.map((line) => JSON.parse(line))).toMatchObject([...stored, ...added]);
  });

  test(`decisions, owners, cases, reasons and labels of release ${version} give the answers that they gave`, async () => {
    for (const { client, method, request, answer } of calls) {
      // A list's cursor moves with each commit.
      const { cursor: _, ...kept } = answer;
      // After a restart, a case's proof may lead to a later certificate.
      if (kept.proposal?.proof) kept.proposal = { ...kept.proposal, proof: expect.any(String) };
      expect.soft(await call(method, request, client), `${method} by ${client}`).toMatchObject(kept);
    }
  });

  test(`a client of release ${version} keeps its roles and its kinds`, async () => {
    const denied = { code: 'CLIENT_DENIED' };
    await expect(call('ListReviews', {}, 'shop')).rejects.toMatchObject(denied);
    await expect(call('Propose', { record: { kind: 'loan', data: {} } }, 'shop')).rejects.toMatchObject(denied);
  });

  test.runIf(commit === LAST_RELEASE)(`every route of release ${version} answers as it did`, async () => {
    const sent = { 'content-type': 'application/json', authorization: `Bearer ${tokens.desk}` };
    const { id } = files.json('approved.json');
    for (const route of files.lines('routes.txt')) {
      const [method, path] = route.split(' ');
      const { status, headers, body } = await fetch(url + path.replace('ID', id), { method, headers: sent });
      await body?.cancel();
      expect(`${method} ${path} ${status} ${headers.get('content-type')?.split(';')[0] ?? ''}`.trim()).toBe(route);
    }
  });

  test(`pq verify accepts an answer of release ${version}`, async () => {
    const report = await pq('verify', files.path('approved.json'), '--genesis', 'alice/genesis.json', '--json');
    expect(JSON.parse(report)).toMatchObject({
      verified: true,
      accepted: true,
      decision: { id: files.json('approved.json').id },
    });
  });

  test(`windows of release ${version} keep their values for every spelling of an id`, expectReleasedWindows);

  test(`rows that release ${version} imported through the API are not counted again`, async () => {
    for (const request of files.json('imports.json')) {
      if (WITHOUT_ROWS.includes(commit)) await call('ImportWindows', request);
      expect.soft(await call('ImportWindows', request)).toEqual({ known: request.rows.length });
    }
    await expectReleasedWindows();
  });

  test(`tables that release ${version} imported are not counted again`, async () => {
    for (const table of [['keyed.csv', '--key', 'order'], ['keyless.csv']]) {
      const command = ['windows', 'import', ...table, '--kind', 'card', '--label', 'fraud', '--home', 'alice'];
      if (WITHOUT_ROWS.includes(commit)) await pq(...command);
      expect.soft(await pq(...command), table[0]).toContain('Counted: 0 rows. Known already: 7.');
    }
    await expectReleasedWindows();
  });

  test(`new votes count the history of release ${version}, and name the policy id that it computed`, async () => {
    const { policy } = calls.find(({ method }) => method === 'Explain').answer;
    for (const { request, values } of files.json('windows.json')) {
      const record = { kind: 'card', data: { ...request.data, amount: 1, time: request.time } };
      const { id } = await call('Propose', { record, wait: '20s' });
      const reasons = await call('Explain', { id });
      // A corrected policy is another one.
      expect(reasons.policy.id === policy.id).toBe(
        commit !== WITHOUT_LATE && !existsSync(join(folder, 'alice/limits')),
      );
      const counted = { count: values.count + 1, total: values.total + 1, reported: values.reported };
      expect.soft(valuesOf(reasons), JSON.stringify(request.data)).toMatchObject(counted);
    }
  });

  test(`the store of release ${version} is whole after further decisions`, async () => {
    await node.stop();
    expect(JSON.parse(await pq('store', 'check', '--home', 'alice', '--json'))).toMatchObject({ ok: true });
  });

  return {
    files,
    call,
    pq,
    unpack,
    start,
    stop: () => node.stop(),
    expectReleasedWindows,
    pathOf: (name: string) => join(folder, name),
  };
}
