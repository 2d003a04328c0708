/** Real validators in this process, each with a replica. */
import { createHash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { withConsensus } from '../../../src/home/new-genesis.ts';
import { Agent, initHome, Replica, startNode } from '../../../src/index.ts';
import { devnetGenesis, devnetSeed, withOpenMs } from '../../../src/validator/devnet.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

export const WAIT = { timeout: 90_000 };
export const genesisOf = (count: number) => withOpenMs(withConsensus(devnetGenesis(count), 3), 10_000);

/** An application whose hash covers everything that it was given. */
export function journal(blocks = []) {
  const hash = () => createHash('sha256').update(JSON.stringify(blocks)).digest('hex');
  return {
    blocks,
    ids: () => blocks.flatMap(({ records }) => records.map(({ id }) => id)),
    info: () => ({ height: blocks.length, hash: hash() }),
    execute(block) {
      expect(block.height).toBe(blocks.length + 1);
      blocks.push(block);
      return hash();
    },
  };
}

/** Repeats the call as a client does, because a node may still be starting. */
export function accepted(node, data = {}) {
  const record = { kind: 'transfer', key: randomUUID(), data };
  return vi.waitFor(async () => {
    const outcome = await node.propose(record);
    expect(outcome.act).toBe('YES');
    return outcome;
  }, WAIT);
}

/** Each agent has heavy modules that approve every kind. `optionsOf` gives further options of each member's first start. */
export async function startMembers(count: number, optionsOf = (_i) => ({}), genesis = genesisOf(count)) {
  const folder = temporaryDirectory();
  const members = [];
  const start = async (i: number, options = {}) => {
    const {
      application = members[i]?.application ?? journal(),
      after,
      idleMs,
      isLiar,
      isPaused,
      ...settings
    } = options;
    const home = join(folder, `${i}`);
    const seed = devnetSeed(i);
    await (members[i]?.stop() ?? initHome(home, { genesis, seed, joining: true }));
    const agent = new Agent();
    for (const name of 'abcd') agent.addModule(name, { verdict: 'approve', weight: 10 });
    const warnings = [];
    const logs = [];
    const onWarning = (message) => warnings.push(message);
    const replica = new Replica({ agent, kind: isLiar ? 'other' : 'transfer', application, after, idleMs, onWarning });
    const peers = members.flatMap(({ node }, j) => (i === j ? [] : node.address));
    const log = (line) => logs.push(line);
    const node = await startNode({ agent, home, seed, peers, log, signer: 'wasm', joining: true, ...settings });
    const member = { node, replica, application, warnings, logs };
    member.run = () => {
      member.ended = replica.run(node).catch((error) => error);
    };
    member.stop = () => node.stop({ drain: false }).then(() => member.ended);
    onTestFinished(member.stop);
    if (!isPaused && !isLiar) member.run();
    members[i] = member;
    return member;
  };
  for (let i = 0; i < count; i++) await start(i, optionsOf(i));
  return { members, start, genesis };
}

/** Sends one more record, and compares the applications after it. */
export async function expectAgreement(members) {
  const outcome = await accepted(members[0].node);
  for (const { replica, application } of members) {
    await replica.executed(outcome, WAIT);
    expect(application.ids()).toContain(outcome.id);
  }
  await expect.poll(() => new Set(members.map(({ application }) => application.info().hash)).size, WAIT).toBe(1);
  return outcome;
}
