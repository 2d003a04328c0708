/**
 * The time from the start of a new member until it makes its first block, with a short history and with ten times as much. One real
 * validator decides records one after the other, keeps its whole history, and goes on meanwhile. Alone: `node bench/history/newcomer.ts [--quick]`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent } from '../../src/agent/agent.ts';
import { PROTOCOL_DATA } from '../../src/agent/proposals.ts';
import { recordProposal, SALT_BYTES } from '../../src/app/record-format.ts';
import { type Identity, identityFromSeed } from '../../src/crypto/identity.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { initHome } from '../../src/node/home.ts';
import { createGenesis, validatorEntry } from '../../src/node/new-genesis.ts';
import { type Node, startNode } from '../../src/node/node.ts';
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

const EXPIRY_MS = 25_000;
const kernels = loadKernels();

export interface NewcomerFigures {
  /** Commits of the short and of the long history. */
  readonly commits: readonly [number, number];
  /** Milliseconds until the first block, for each of them. */
  readonly ms: readonly [number, number];
  /** The goal is at most 2. */
  readonly ratio: number;
}

export async function newcomerRow(isQuick: boolean): Promise<NewcomerFigures> {
  const short = isQuick ? 200 : 2_000;
  // The first run warms the process up.
  await timeToFirstBlock(200, 50);
  const ms = [await timeToFirstBlock(short, short / 4), await timeToFirstBlock(10 * short, short / 4)] as const;
  return { commits: [short, 10 * short], ms, ratio: ms[1] / ms[0] };
}

/** The newcomer starts half an interval after a snapshot, as it would on average. */
async function timeToFirstBlock(commits: number, snapshotEvery: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-newcomer-'));
  const seeds = [1, 2].map(() => crypto.getRandomValues(new Uint8Array(32))) as [Uint8Array, Uint8Array];
  const validators = [validatorEntry(seeds[0], { name: 'first', stake: 10 })];
  const genesis = createGenesis({ chainName: 'newcomer', validators });
  const nodes: Node[] = [];
  const start = async (seed: Uint8Array): Promise<Node> => {
    const home = join(folder, `${nodes.length}`);
    await initHome(home, { genesis, seed, joining: true });
    const agent = new Agent();
    agent.addModule('approve', { verdict: 'approve', weight: 1 }, ['order', PROTOCOL_DATA.UPGRADE]);
    const place = { listen: { host: '127.0.0.1', port: 0 }, peers: nodes.map(({ address }) => address) };
    const identity = identityFromSeed(seed);
    nodes.push(
      await startNode({ home, genesis, identity, agent, joining: true, history: { snapshotEvery }, ...place }),
    );
    return nodes.at(-1)!;
  };
  try {
    const first = await start(seeds[0]);
    const workUntil = async (isDone: () => boolean): Promise<void> => {
      while (!isDone()) await decide(first, order());
    };
    await workUntil(() => first.status().commitIndex >= commits - snapshotEvery / 2);
    await decide(first, await joinOf(genesis, identityFromSeed(seeds[1])));
    await workUntil(() => first.status().commitIndex >= commits + snapshotEvery / 2);
    const startedMs = performance.now();
    const newcomer = await start(seeds[1]);
    while (newcomer.stats().blocksEmitted === 0) await Promise.all([decide(first, order()), delay(20)]);
    return Math.round(performance.now() - startedMs);
  } finally {
    for (const node of nodes.reverse()) await node.stop();
    rmSync(folder, { recursive: true });
  }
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
  const [result] = await service.submitProposals([encodeProposal(proposal)]);
  if (!result?.taken) throw new Error(`The proposal was refused: ${result?.message}`);
  await new Promise<void>((resolve) => {
    service.follow(result.id as ProposalId, { decided: () => undefined, certified: () => resolve() });
  });
}

if (import.meta.main) console.log(await newcomerRow(process.argv.includes('--quick')));
