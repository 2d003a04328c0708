/**
 * The speed of examples/ledger: `npm run bench -- ledger`. Four members run in processes of their own, with the example's model and a file of
 * SQLite. They send the transfers themselves, and a transfer counts when its state is certified. The first round is not counted.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Ledger } from '../examples/ledger/ledger.ts';
import { headline, report } from '../src/bench/report.ts';
import {
  Agent,
  createGenesis,
  initHome,
  Replica,
  type StartNodeOptions,
  startNode,
  validatorEntry,
} from '../src/index.ts';
import { spreadOf } from './figures/spread.ts';

const MEMBERS = 4;
const ROUNDS = 5;
const ACCOUNTS = 1000;
const LONE: Load = { senders: 1, transfers: 20, pauseMs: 100 };
const FULL: Load = { senders: 500, transfers: 5, pauseMs: 0 };

/** Each sender makes its transfers one after another. */
type Load = { readonly senders: number; readonly transfers: number; readonly pauseMs: number };
type Times = { readonly yesMs: number; readonly certifiedMs: number };
type Start = Pick<Required<StartNodeOptions>, 'home' | 'seed' | 'peers'>;

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

async function runMember(options: Start): Promise<void> {
  const agent = new Agent();
  await agent.loadModel(join(import.meta.dirname, '../examples/ledger/transfers.json'));
  const ledger = new Ledger(join(options.home, 'ledger.db'), 1e12);
  const replica = new Replica({ agent, kind: 'transfer', application: ledger });
  const node = await startNode({ agent, ...options });
  const send = async ({ transfers, pauseMs }: Load): Promise<Times[]> => {
    const times: Times[] = [];
    while (times.length < transfers) {
      if (pauseMs > 0) await delay(pauseMs);
      const data = { from: 'treasury', to: `account-${randomInt(ACCOUNTS)}`, amount: 5 };
      const startMs = performance.now();
      const outcome = await node.propose({ kind: 'transfer', key: randomUUID(), data });
      const yesMs = performance.now() - startMs;
      await replica.executed(outcome);
      times.push({ yesMs, certifiedMs: performance.now() - startMs });
      if (ledger.receipt(outcome.id) !== 'OK') throw new Error('A transfer has failed.');
    }
    return times;
  };
  process.on('message', async (load: Load) => {
    await node.ready();
    process.send!((await Promise.all(Array.from({ length: load.senders }, () => send(load)))).flat());
  });
  process.once('disconnect', () => process.exit());
  process.send!(node.address);
  await node.ready({ timeout: 120_000 });
  await replica.run(node);
}

async function ask<Answer>(member: ChildProcess, message: Start | Load): Promise<Answer> {
  member.send(message);
  return (await once(member, 'message'))[0];
}

async function startMembers(folder: string): Promise<ChildProcess[]> {
  const seeds = Array.from({ length: MEMBERS }, () => randomBytes(32));
  const validators = seeds.map((seed, i) => validatorEntry(seed, { name: `member-${i}` }));
  const genesis = createGenesis({ chainName: 'ledger', consensus: 3, validators });
  const members: ChildProcess[] = [];
  const peers: string[] = [];
  for (const [i, seed] of seeds.entries()) {
    const home = join(folder, `${i}`);
    await initHome(home, { genesis, seed });
    const member = fork(import.meta.filename, ['member'], { serialization: 'advanced' });
    members.push(member.on('exit', (code) => code === 0 || process.exit(1)));
    peers.push(await ask(member, { home, seed, peers }));
  }
  return members;
}

async function measure(): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-ledger-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const members = await startMembers(folder);
  const yesMs: number[] = [];
  const certifiedMs: number[] = [];
  const rates: number[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    const times = await ask<Times[]>(members[round % MEMBERS]!, LONE);
    const startMs = performance.now();
    const { length } = (await Promise.all(members.map((member) => ask<Times[]>(member, FULL)))).flat();
    if (round === 0) continue;
    rates.push(Math.round((1000 * length) / (performance.now() - startMs)));
    yesMs.push(median(times.map((each) => each.yesMs)));
    certifiedMs.push(median(times.map((each) => each.certifiedMs)));
  }
  for (const member of members) member.disconnect();
  const ratio = median(certifiedMs) / median(yesMs);
  console.log(`Transfers a second: ${spreadOf(rates)}`);
  console.log(`A lone transfer until YES: ${spreadOf(yesMs)} ms`);
  console.log(`Until its state is certified: ${spreadOf(certifiedMs)} ms, ${ratio.toFixed(1)} times as long`);
  console.log(headline(report([])));
}

if (process.argv[2] === 'member') process.once('message', runMember);
else await measure();
