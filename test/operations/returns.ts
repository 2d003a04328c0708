/** A validator with windows returns to a network of four. Once it says that it is ready, its first record must be approved. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { call, metricsOf } from './client.ts';
import { agree } from './committee.ts';
import { eventually } from './eventually.ts';
import type { Network } from './machine.ts';
import { type Member, THIS_RELEASE } from './model.ts';
import { newValidator, ready } from './validators.ts';

export const RETURNS = ['lost-store', 'deleted-blocks', 'slow-core'] as const;

const MAX_STATUS_MS = 5000;
const MAX_RETURN_MS = 300_000;
const BATCH = 20;
const SLICE_MS = 20;
/** Linux counts processor time in ticks of this length. */
const TICK_MS = 10;
const WINDOWS = Object.fromEntries(
  ['1h', '1d', '7d', '28d'].flatMap((over) =>
    ['count', 'sum(amount)', 'since'].map((value, i) => [`w${i}_${over}`, { by: 'customer', over, value }]),
  ),
);

export async function foundWithWindows(network: Network): Promise<void> {
  const { machine, model } = network;
  const write = (name: string, content: object): string => {
    writeFileSync(machine.path(name), JSON.stringify(content));
    return machine.path(name);
  };
  const models = [write('card.json', { kind: 'card', input: ['w0_1d'], weights: [0.001], bias: -6 })];
  const windows = [write('windows.json', { kind: 'card', windows: WINDOWS })];
  model.members = await Promise.all([1, 2, 3, 4].map(() => newValidator(network, THIS_RELEASE)));
  const entries = model.members.map(({ home }) => `${home}/validator.json`);
  await machine.pq(THIS_RELEASE, `genesis create ${entries.join(' ')} --chain cards`);
  for (const member of model.members) {
    const addresses = { listen: `127.0.0.1:${member.port}`, api: `127.0.0.1:${member.apiPort}` };
    write(`${member.home}/config.yaml`, { ...addresses, models, windows, retain: 20, snapshotEvery: 20 });
    machine.start(member.home, THIS_RELEASE, `start --home ${member.home} --genesis genesis.json`);
    member.condition = 'signs';
  }
  await Promise.all(model.members.map(ready));
}

/** Returns a line about the return. `missed`: the least number of records that the validator misses, unless it loses its store. */
export async function comeBack(network: Network, kind: (typeof RETURNS)[number], missed: number): Promise<string> {
  const { machine, model } = network;
  const [other, , , returning] = model.members as [Member, Member, Member, Member];
  model.samples.push(await propose(returning));
  if (kind === 'lost-store') {
    await agree(network, `--parameter openMs=${2001 + model.epoch}`, returning);
    if (model.epoch % 2 === 0) await propose(returning);
  }
  await machine.stop(returning.home, 'SIGKILL');
  if (kind === 'lost-store') {
    for (const part of ['log', 'lmdb', 'snapshots'])
      rmSync(machine.path(returning.home, 'data', part), { recursive: true, force: true });
  } else await outrun(model.members.slice(0, -1), missed);

  const running = machine.start(returning.home, THIS_RELEASE, `start --home ${returning.home}`);
  const over = new AbortController();
  const burdens = Promise.all(
    kind === 'slow-core' ? [throttle(running.child, over.signal), load(other, over.signal)] : [],
  );
  burdens.catch(() => over.abort());
  try {
    const times = await timeReturn(returning);
    const hasSnapshot = running.output.includes('SNAPSHOT_INSTALLED');
    assert.ok(hasSnapshot || kind === 'lost-store', 'the peers still had the blocks');
    return `${times}, ${hasSnapshot ? 'with' : 'without'} a snapshot`;
  } finally {
    over.abort();
    await burdens;
  }
}

async function timeReturn(member: Member): Promise<string> {
  const startMs = performance.now();
  let longestMs = 0;
  const isReady = async (): Promise<boolean> => {
    const askedMs = performance.now();
    // The port is closed at first.
    const status = await call(member, 'Status').catch(() => undefined);
    longestMs = Math.max(longestMs, performance.now() - askedMs);
    assert.ok(askedMs < startMs + MAX_RETURN_MS, `not ready: ${status?.problem}`);
    return status?.ready === true;
  };
  while (!(await isReady())) await delay(200);
  const readyMs = performance.now() - startMs;
  const proposing = propose(member);
  while (!(await Promise.race([proposing, delay(200)]))) await isReady();
  const answer = await proposing;
  const times = `ready after ${Math.round(readyMs)} ms, slowest Status ${Math.round(longestMs)} ms`;
  assert.ok(answer.decision === 'APPROVED', `${times}: ${JSON.stringify(answer)}`);
  assert.ok(longestMs <= MAX_STATUS_MS, `approved, but ${times}`);
  return times;
}

function propose(member: Member) {
  const record = { kind: 'card', key: randomUUID(), data: { customer: randomUUID(), amount: 10 } };
  return call(member, 'Propose', { record, wait: '20s' });
}

function proposeBatch(member: Member) {
  return Promise.all(Array.from({ length: BATCH }, () => propose(member)));
}

/** Sends records until the members have deleted every block that they have now. */
async function outrun(members: readonly Member[], records: number): Promise<void> {
  const { commit } = await propose(members[0]!);
  for (let sent = 0; sent < records; sent += BATCH) await proposeBatch(members[0]!);
  await eventually('the blocks are deleted', async () => {
    await proposeBatch(members[0]!);
    for (const member of members) {
      const oldest = (await metricsOf(member)).pq_oldest_block_commit!;
      assert.ok(oldest > Number(commit), `${member.name} keeps commit ${oldest}`);
    }
  });
}

async function load(member: Member, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await Promise.all([proposeBatch(member), delay(1000)]);
}

/** Pauses a process so that all its threads together get at most a seventh of a core. */
async function throttle(child: ChildProcess, signal: AbortSignal): Promise<void> {
  for (let freeAtMs = performance.now(), usedMs = 0; !signal.aborted; await delay(SLICE_MS)) {
    const [user, system] = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11);
    const totalMs = TICK_MS * (Number(user) + Number(system));
    freeAtMs = Math.max(freeAtMs, performance.now() - 7 * SLICE_MS) + 7 * (totalMs - usedMs);
    usedMs = totalMs;
    child.kill(performance.now() < freeAtMs ? 'SIGSTOP' : 'SIGCONT');
  }
  child.kill('SIGCONT');
}
