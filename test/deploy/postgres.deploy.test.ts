/** The example that copies decisions into PostgreSQL. POSTGRES_DECISIONS sets the number of decisions. */
import { execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { chownSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { installed } from './programs.ts';

const DECISIONS = Number(process.env.POSTGRES_DECISIONS ?? 400);
/** One node and the consumer are killed in each stage. */
const STAGES = Math.ceil(Math.sqrt(DECISIONS) / 10);
const BATCH = 100;
const NODES = [0, 1, 2, 3];
const POLL = { timeout: 120_000 + 5 * DECISIONS, interval: 100 };
const fileOf = (path) => fileURLToPath(new URL(path, import.meta.url));
/** A few records have the character that PostgreSQL cannot store as text. */
const recordOf = (n) => ({
  kind: 'loan',
  key: n % 100 === 0 ? `\0-${n}` : `loan-${n}`,
  data: {
    amount: n % 3 === 0 ? 900_000 : 5000,
    applicant: { risk: n % 3 === 0 ? 0.9 : 0.1 },
    secured: true,
    note: '\0',
  },
});

/** Starts a server that listens only at a socket in its own folder. It refuses to run as root. */
async function startPostgres(context) {
  const [initdb, postgres] = ['initdb', 'postgres'].map((name) => realpathSync(installed(context, name, 'postgresql')));
  // Another user cannot enter the temporary folder of the tests.
  const folder = mkdtempSync('/tmp/pq-postgres-');
  const idOf = (flag) => Number(execFileSync('id', [flag, 'nobody']));
  const user = process.getuid() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : {};
  if (user.uid !== undefined) chownSync(folder, user.uid, user.gid);
  const options = { ...user, cwd: folder, stdio: 'pipe' };
  execFileSync(initdb, ['-D', 'data', '-U', 'pq', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync'], options);
  const server = spawn(postgres, ['-D', 'data', '-k', folder, '-p', '5432', '-h', '', '-F'], {
    ...options,
    stdio: 'ignore',
  });
  const pool = new pg.Pool({ host: folder, port: 5432, user: 'pq', database: 'postgres' });
  onTestFinished(async () => {
    await pool.end();
    // The pool's connections may still be closing. SIGTERM waits for them; SIGINT would send each an error.
    if (server.kill('SIGTERM')) await once(server, 'exit');
    rmSync(folder, { recursive: true });
  });
  await expect.poll(() => pool.query('SELECT 1'), POLL).toBeDefined();
  return { pool, env: { PGHOST: folder, PGPORT: '5432', PGUSER: 'pq', PGDATABASE: 'postgres' } };
}

test('each decision arrives in PostgreSQL once and in order, while the consumer and its nodes are killed', {
  timeout: 300_000 + 20 * DECISIONS,
}, async (context) => {
  const { pool, env } = await startPostgres(context);
  const folder = temporaryDirectory();
  const ports = await freePorts(2 * NODES.length);
  const urls = NODES.map((i) => `http://127.0.0.1:${ports[NODES.length + i]}`);
  const startNode = (i) => {
    const peers = NODES.filter((other) => other !== i).flatMap((other) => ['--peer', `127.0.0.1:${ports[other]}`]);
    const place = ['--validators', '4', '--node', `${i + 1}`, '--home', `home-${i}`, '--port', `${ports[i]}`, ...peers];
    const work = ['--api', new URL(urls[i]).port, '--model', fileOf('../../examples/loan.json'), '--quiet'];
    const run = new Running(['node', ...place, ...work], folder);
    onTestFinished(() => run.stop('SIGKILL'));
    return run;
  };
  const ready = (i) => expect.poll(async () => (await fetch(`${urls[i]}/readyz`)).status, POLL).toBe(200);
  const genesis = join(folder, 'genesis.json');
  let errors = '';
  /** The consumer begins with node `first`. */
  const startConsumer = (first) => {
    const program = ['--import', fileOf('../examples/from-source.ts'), fileOf('../../examples/typescript/postgres.ts')];
    const child = spawn(
      process.execPath,
      [...program, genesis, ...NODES.map((i) => urls[(first + i) % NODES.length])],
      { env },
    );
    child.stderr.on('data', (text) => {
      errors += text;
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  };
  const copied = () =>
    pool.query('SELECT coalesce(max(number), 0)::int AS last FROM pq_decisions').then(
      ({ rows }) => rows[0].last,
      () => 0,
    );

  let sent = 0;
  /** Repeats each record, at any node, until it is approved or rejected. */
  const decideBatch = async (end) => {
    let records = Array.from({ length: Math.min(BATCH, end - sent) }, () => recordOf(sent++));
    while (records.length > 0) {
      const node = new HttpNode(urls[randomInt(NODES.length)], undefined);
      const { results } = await node
        .call('ProposeMany', { records, wait: '30s' }, 30_000)
        .catch(() => ({ results: [] }));
      records = records.filter((_, i) => !/^(?:APPROVED|REJECTED|CONFLICT)$/.test(results[i]?.proposal?.decision));
      if (records.length > 0) await delay(100);
    }
  };
  const decideUpTo = (end) =>
    Promise.all(
      NODES.map(async () => {
        while (sent < end) await decideBatch(end);
      }),
    );

  const nodes = NODES.map(startNode);
  await Promise.all(NODES.map(ready));
  writeFileSync(genesis, await (await fetch(`${urls[0]}/v1/genesis`)).text());
  let source = 0;
  let consumer = startConsumer(source);
  for (let stage = 1; stage <= STAGES; stage++) {
    const before = await copied();
    const load = decideUpTo(Math.round((DECISIONS * stage) / STAGES));
    // Both kills come at random moments after rows have begun to arrive. The node is the one that the consumer reads from.
    await expect.poll(copied, { ...POLL, interval: 10 }).toBeGreaterThan(before);
    const victim = source;
    const killNode = delay(randomInt(200)).then(() => nodes[victim].stop('SIGKILL'));
    await delay(randomInt(600));
    expect(consumer.exitCode, errors).toBeNull();
    consumer.kill('SIGKILL');
    await killNode;
    source = (victim + randomInt(1, NODES.length)) % NODES.length;
    consumer = startConsumer(source);
    nodes[victim] = startNode(victim);
    await Promise.all([load, ready(victim)]);
  }

  const listed = async (url) => Array.fromAsync((await connect(url)).list({ after: '0' }), ({ id }) => id);
  const stored = async () => (await pool.query('SELECT id FROM pq_decisions ORDER BY number')).rows.map(({ id }) => id);
  const differing = async () => {
    const ids = (await stored()).join();
    const lists = await Promise.all(urls.map(listed));
    return urls.filter((_, i) => lists[i].join() !== ids);
  };
  await expect.poll(copied, POLL).toBeGreaterThanOrEqual(DECISIONS);
  await expect.poll(differing, { ...POLL, interval: 1000 }).toEqual([]);
  const { rows } = await pool.query(`SELECT count(*)::int AS rows, count(DISTINCT id)::int AS ids,
    count(DISTINCT key)::int AS keys FROM pq_decisions`);
  expect(rows[0]).toMatchObject({ ids: rows[0].rows, keys: DECISIONS });
  console.log(`${rows[0].rows} decisions on ${DECISIONS} records; ${STAGES} nodes and ${STAGES} consumers were killed`);
});
