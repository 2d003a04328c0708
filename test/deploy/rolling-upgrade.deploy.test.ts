import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/cli/devnet/ports.ts';
import { connect } from '../../src/connect.ts';
import { Running } from '../cli/running.ts';
import { released } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';

const NODES = [0, 1, 2, 3];
/** Each validator must answer this many records in each stage of the upgrade. */
const RECORDS_PER_STAGE = 3;
/** All clients send on this beat, so their records share rounds. Milliseconds. */
const BEAT_MS = 1000;
const POLL = { timeout: 90_000, interval: 100 };
const GOOD = { amount: 5000, applicant: { risk: 0.1 }, secured: true };

test('validators of release 0.1.0-b are upgraded one by one under load, and every decision stays', async ({ skip }) => {
  const old = releasedProgram('5bab973', skip);
  const folder = temporaryDirectory();
  const ports = await freePorts(2 * NODES.length);
  const urlOf = (i: number) => `http://127.0.0.1:${ports[NODES.length + i]}`;
  const runs: Running[] = [];
  const start = (i: number, program?: string) => {
    const peers = NODES.filter((other) => other !== i).flatMap((other) => ['--peer', `127.0.0.1:${ports[other]}`]);
    const place = ['--validators', '4', '--node', `${i + 1}`, '--home', `home-${i}`, '--port', `${ports[i]}`, ...peers];
    const work = ['--api', new URL(urlOf(i)).port, '--model', released('loan.json'), '--snapshot-every', '50'];
    // Upgraded validators delete their old blocks, so the proofs of old decisions must come from their archives.
    const retain = program === undefined ? ['--retain', '20'] : [];
    const run = new Running(['node', ...place, ...work, ...retain, '--quiet'], folder, program);
    onTestFinished(() => run.stop('SIGKILL'));
    runs.push(run);
    return run;
  };
  const ready = (i: number) => expect.poll(async () => (await fetch(`${urlOf(i)}/readyz`)).status, POLL).toBe(200);
  const nodes = NODES.map((i) => start(i, old));
  await Promise.all(NODES.map(ready));
  const genesis = JSON.parse(readFileSync(join(folder, 'home-0/genesis.json'), 'utf8'));
  const clients = await Promise.all(NODES.map((i) => connect(urlOf(i), { genesis })));

  const answered = NODES.map(() => []);
  const failures = [];
  let [away, isLoaded] = [-1, true];
  const load = NODES.map(async (i) => {
    for (let n = 0; isLoaded; n++) {
      await delay(BEAT_MS - (Date.now() % BEAT_MS));
      if (away !== i) {
        const node = nodes[i];
        const proposed = clients[i].propose({ kind: 'loan', key: `${i}/${n}`, data: GOOD });
        await proposed.then(
          (outcome) => answered[i].push(outcome),
          // A call that its node's stop interrupts may outlive its expiry, and fail only after the node is back.
          (error) => away === i || nodes[i] !== node || failures.push(`${i}: ${error.code}: ${error.message}`),
        );
      }
    }
  });
  onTestFinished(() => {
    isLoaded = false;
  });
  const everyoneAnswers = (...who: number[]) => {
    const before = answered.map(({ length }) => length);
    const slow = () => who.filter((i) => answered[i].length < before[i] + RECORDS_PER_STAGE);
    return expect.poll(slow, POLL).toEqual([]);
  };

  await everyoneAnswers(...NODES);
  for (const i of NODES) {
    away = i;
    await nodes[i].stop();
    // With one validator away, the three others are the only quorum, whichever release each of them runs.
    await everyoneAnswers(...NODES.filter((other) => other !== i));
    nodes[i] = start(i);
    await ready(i);
    away = -1;
    await everyoneAnswers(...NODES);
  }
  const blocksFrom = async (i: number) => {
    return Number(/^pq_oldest_block_commit\S* (\d+)$/m.exec(await (await fetch(`${urlOf(i)}/metrics`)).text())?.[1]);
  };
  for (const i of NODES) await expect.poll(() => blocksFrom(i), POLL).toBeGreaterThan(answered[i][0].commit);
  isLoaded = false;
  await Promise.all(load);

  expect(failures).toEqual([]);
  const outcomes = answered.flat();
  expect(outcomes.filter(({ accepted }) => accepted).length).toBeGreaterThan(0.9 * outcomes.length);
  for (const { id, decision, commit } of outcomes.filter((outcome) => outcome.state === 'FINAL')) {
    const kept = { decision, commit, verified: true };
    await Promise.all(clients.map((client) => expect.poll(() => client.get(id), POLL).toMatchObject(kept)));
  }
  for (const node of nodes) await node.stop();
  expect(await Promise.all(runs.map((run) => run.code()))).toEqual(runs.map(() => 0));
  expect(runs.map(({ output }) => output).join()).not.toMatch(/signed two blocks|EQUIVOCATION/);
  const check = new Running(['store', 'check', '--home', 'home-0'], folder);
  expect(await check.code(), check.output).toBe(0);
}, 600_000);
