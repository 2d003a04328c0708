/**
 * The time from the start of a new member until it makes its first block, with a short history and with ten times as much. One real
 * validator has decided records one after the other, keeps its whole history, and goes on meanwhile.
 */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent } from '../../src/agent/agent.ts';
import { recordProposal, SALT_BYTES } from '../../src/app/record-format.ts';
import { percentiles } from '../../src/backtest/statistics.ts';
import { type Identity, identityFromSeed } from '../../src/crypto/identity.ts';
import { initHome, readGenesis } from '../../src/home/home.ts';
import { createGenesis, validatorEntry } from '../../src/home/new-genesis.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal } from '../../src/protocol/blocks/proposal.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import type { Genesis } from '../../src/protocol/committee/genesis.ts';
import {
  consentDigest,
  emptyUpgrade,
  UPGRADE_CONTEXT,
  UPGRADE_KIND,
  UPGRADE_VERSION,
} from '../../src/protocol/committee/upgrade.ts';
import { encodeUpgrade } from '../../src/protocol/committee/upgrade-codec.ts';
import type { Proposal, ProposalId } from '../../src/protocol/types.ts';
import { PROTOCOL_DATA } from '../../src/records/proposals.ts';
import { type Node, openNode } from '../../src/validator/node.ts';
import { made, type Row } from './rows.ts';

const EXPIRY_MS = 25_000;
/** Starts of a newcomer with each history. The time is the median of them. */
const RUNS = 5;
const [FIRST, NEWCOMER] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
const kernels = loadKernels();

/** `folder` holds the homes. Those of an earlier run are used again. */
export async function newcomerRows(folder: string, isQuick: boolean): Promise<Row[]> {
  const sizes = isQuick ? [200, 2_000] : [2_000, 20_000];
  const snapshotEvery = sizes[0]! / 4;
  const histories: { readonly home: string; readonly ms: number[] }[] = [];
  for (const commits of sizes) {
    const home = await made(join(folder, `commits-${commits}`), (path) => makeHistory(path, commits, snapshotEvery));
    histories.push({ home, ms: [] });
  }
  // The first run warms the process up.
  await timeToFirstBlock(histories[0]!.home, snapshotEvery);
  for (let run = 0; run < RUNS; run++) {
    for (const { home, ms } of histories) ms.push(await timeToFirstBlock(home, snapshotEvery));
  }
  const [short = 0, long = 0] = histories.map(({ ms }) => Math.round(percentiles(ms).p50));
  const what = `time until a newcomer makes blocks, after ${sizes.map((size) => size.toLocaleString('en')).join(' and ')} commits`;
  return [{ what, measured: `${short} and ${long} ms`, goal: 'at most twice', isMet: long <= 2 * short }];
}

/** The history ends half an interval after a snapshot, as it would on average. The newcomer was admitted before that snapshot. */
async function makeHistory(home: string, commits: number, snapshotEvery: number): Promise<void> {
  const genesis = createGenesis({
    chainName: 'new',
    validators: [validatorEntry(FIRST, { name: 'first', stake: 10 })],
  });
  await initHome(home, { genesis, seed: FIRST });
  const first = await start(home, FIRST, snapshotEvery);
  const workUntil = async (commit: number): Promise<void> => {
    while (first.status().commitIndex < commit) await decide(first, order());
  };
  await workUntil(commits - snapshotEvery / 2);
  await decide(first, await joinOf(genesis, identityFromSeed(NEWCOMER)));
  await workUntil(commits + snapshotEvery / 2);
  await first.stop();
}

/** Works on a copy of the history, because the newcomer's key can begin only once in it. */
async function timeToFirstBlock(history: string, snapshotEvery: number): Promise<number> {
  const folder = mkdtempSync(`${history}.copy-`);
  const [old, young] = [join(folder, 'first'), join(folder, 'newcomer')];
  const nodes: Node[] = [];
  try {
    cpSync(history, old, { recursive: true });
    await initHome(young, { genesis: await readGenesis(old), seed: NEWCOMER, joining: true });
    const first = await start(old, FIRST, snapshotEvery);
    nodes.push(first);
    await decide(first, order());
    const startedMs = performance.now();
    const newcomer = await start(young, NEWCOMER, snapshotEvery, [first.address]);
    nodes.push(newcomer);
    while (newcomer.stats().blocksEmitted === 0) await Promise.all([decide(first, order()), delay(20)]);
    return performance.now() - startedMs;
  } finally {
    for (const node of nodes.reverse()) await node.stop();
    rmSync(folder, { recursive: true });
  }
}

async function start(home: string, seed: Uint8Array, snapshotEvery: number, peers: string[] = []): Promise<Node> {
  const agent = new Agent();
  agent.addModule('approve', { verdict: 'approve', weight: 1 }, ['order', PROTOCOL_DATA.UPGRADE]);
  const [genesis, identity, listen] = [await readGenesis(home), identityFromSeed(seed), { host: '127.0.0.1', port: 0 }];
  return openNode({ home, genesis, identity, agent, joining: true, history: { snapshotEvery }, listen, peers });
}

function order(): Proposal {
  const record = { kind: 'order', key: crypto.randomUUID(), data: { amount: 50 } };
  return recordProposal(
    kernels,
    record,
    crypto.getRandomValues(new Uint8Array(SALT_BYTES)),
    Date.now() + EXPIRY_MS,
    {},
  );
}

async function joinOf(genesis: Genesis, { signing, ed25519, gate }: Identity): Promise<Proposal> {
  const committee = committeeOf(kernels, genesis);
  const keys = { publicKey: signing.publicKey, ed25519Key: ed25519.publicKey, gateKey: gate.publicKey };
  const place = { name: 'newcomer', stake: 1, ...keys };
  const consent = await signing.sign(consentDigest(kernels, committee, place), UPGRADE_CONTEXT);
  const body = encodeUpgrade({ ...emptyUpgrade(committee), joins: [{ ...place, consent }] });
  const [sender, signature] = [new Uint8Array(0), new Uint8Array(0)];
  return { version: UPGRADE_VERSION, kind: UPGRADE_KIND, expiryMs: Date.now() + EXPIRY_MS, sender, body, signature };
}

async function decide({ service }: Node, proposal: Proposal): Promise<void> {
  const [result] = await service.proposals.submit([encodeProposal(proposal)]);
  if (!result?.taken) throw new Error(`The proposal was refused: ${result?.message}`);
  await new Promise<void>((resolve) => {
    service.proposals.follow(result.id as ProposalId, { decided: () => undefined, certified: () => resolve() });
  });
}
