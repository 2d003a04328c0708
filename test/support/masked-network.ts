/** Real validators in this process that mask card payments. Each has its own secret, an API and a log. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { initHome } from '../../src/home/home.ts';
import { withConsensus } from '../../src/home/new-genesis.ts';
import { connect } from '../../src/index.ts';
import { Agent } from '../../src/validator/agent.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { untilReviewing } from '../../src/validator/policy/review-models.ts';
import { startNode } from '../../src/validator/start-node.ts';

export const KIND = 'masked.card';
export const CARD_MASK = { open: ['amount'], own: ['customer'], shared: ['terminal'] };
export const CARD_SCHEMA = {
  type: 'object',
  additionalProperties: false,
  required: ['amount', 'customer', 'terminal'],
  properties: {
    amount: { type: 'number', minimum: 0 },
    customer: { type: 'string' },
    terminal: { type: 'string' },
    name: { type: 'string', maxLength: 50 },
  },
};
const RULES = [{ when: 'amount > 1000', verdict: 'reject' }, { otherwise: 'approve' }];

export function payment(key, data = {}, kind = KIND) {
  return {
    kind,
    ...(key && { key }),
    data: { amount: 50, customer: 'C-4711', terminal: 'T-42', name: 'Zoë Müller', ...data },
  };
}

/** It needs a process of its own, because two copies of LMDB's module in one process read each other's buffer. */
async function startReleased(program, { log, ...options }) {
  const script = `
    const { startNode, Agent } = require(${JSON.stringify(join(program, '../../index.js'))});
    process.once('message', async (options) => {
      const node = await startNode({ ...options, agent: new Agent(), log: (entry) => console.log(JSON.stringify(entry)) });
      process.once('disconnect', () => node.stop({ drain: false }).then(() => process.exit()));
      await node.ready({ timeout: 60_000 });
      process.send({ api: node.api, address: node.address });
    });`;
  const file = join(options.home, '../released.cjs');
  writeFileSync(file, script);
  const child = spawn(process.execPath, [file], {
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    serialization: 'advanced',
  });
  const exited = once(child, 'exit');
  child.stdout.on('data', (lines) => log(String(lines)));
  child.send(options);
  const [addresses] = await Promise.race([once(child, 'message'), exited]);
  const stop = async () => {
    if (child.connected) child.disconnect();
    await exited;
  };
  return Object.assign(await connect(addresses.api), addresses, { stop });
}

/**
 * By default, payments above 1000 are rejected. `settings(index, write)` replaces options of `startNode`, and `write(name, content)` makes a
 * file for them. `program(index)` may give the `pq` of another release.
 */
export async function startMaskedNetwork({
  validators = 4,
  program = (_index) => undefined,
  mask = CARD_MASK,
  schema = CARD_SCHEMA,
  settings = (_index, _write) => ({}),
} = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'pq-masks-'));
  const write = (name, content) => {
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
    return join(folder, name);
  };
  const genesis = withConsensus(devnetGenesis(validators), 3);
  const homes = genesis.validators.map((_, index) => join(folder, `home-${index}`));
  const logs = homes.map(() => []);
  const nodes = [];
  const urls = [];
  const masksOf = (index) => ({
    [KIND]: {
      ...mask,
      secret: write(`own-${index}.secret`, `0${index}`.repeat(32)),
      sharedSecret: write('shared.secret', 'ff'.repeat(32)),
    },
  });
  const restart = async (index, changes = {}) => {
    await nodes[index]?.stop({ drain: false });
    const options = {
      home: homes[index],
      seed: devnetSeed(index),
      signer: 'wasm',
      api: urls[index] ? Number(new URL(urls[index]).port) : 0,
      peers: nodes.flatMap((node, other) => (other === index ? [] : node.address)),
      log: (entry) => logs[index].push(entry),
      schemas: { [KIND]: write('card.schema.json', schema) },
      masks: masksOf(index),
      rules: { [KIND]: RULES },
      ...settings(index, write),
      ...changes,
    };
    nodes[index] = await (program(index)
      ? startReleased(program(index), options)
      : startNode({ agent: new Agent(), ...options }));
    urls[index] = nodes[index].api;
  };
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.stop({ drain: false })));
    rmSync(folder, { recursive: true, force: true });
  };
  /** The JSON of an answer or an error. */
  const call = async (index, method, request) => {
    const body = typeof request === 'string' ? request : JSON.stringify(request);
    const headers = { 'content-type': 'application/json', connection: 'close' };
    return (await fetch(`${urls[index]}/pq.v1.Decisions/${method}`, { method: 'POST', headers, body })).json();
  };
  try {
    for (let index = 0; index < validators; index++) {
      mkdirSync(homes[index]);
      await initHome(homes[index], { genesis, seed: devnetSeed(index) });
      await restart(index);
    }
    await Promise.all(nodes.map((node) => node.ready?.({ timeout: 60_000 })));
    for (const node of nodes) await untilReviewing(() => node.listReviews());
  } catch (error) {
    await stop();
    throw error;
  }
  return { genesis, nodes, urls, homes, logs, write, masksOf, call, restart, stop };
}
