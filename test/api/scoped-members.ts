/** Two members that review loans. The first has an API and named clients. */
import { expect, vi } from 'vitest';
import { Agent, createGenesis, initHome, SimpleModel, startNode, validatorEntry } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { ROLES } from '../../src/node/access/rules.ts';
import { call, SOON } from './calls.ts';

/** The amounts that the models approve, doubt and reject. */
export const AMOUNTS = { approved: 10, doubted: 1000, rejected: 10_000_000 };

export async function scopedMembers(homes: readonly string[]) {
  const seeds = homes.map((_, i) => new Uint8Array(32).fill(i + 1));
  const validators = seeds.map((seed, i) => validatorEntry(seed, { name: `bank-${i}` }));
  const genesis = createGenesis({ consensus: 3, chainName: 'scopes', validators });
  const nodes = [];
  const agents = homes.map(() => new Agent());
  for (const [i, home] of homes.entries()) {
    await initHome(home, { genesis, seed: seeds[i] });
    const agent = agents[i];
    for (const kind of ['loan', 'lease'])
      agent.addModel(SimpleModel.of({ kind, input: ['log1p(amount)'], weights: [1], bias: -7 }));
    const peers = nodes.map(({ address }) => address);
    const options = { signer: 'wasm', api: 0, openApi: i > 0, review: { loan: {} }, log: () => {} };
    nodes.push(await startNode({ agent, home, seed: seeds[i], peers, ...options }));
  }
  for (const node of nodes)
    await vi.waitFor(async () => expect(await node.listReviews()).toMatchObject({ kinds: ['loan'] }), SOON);
  const [node, other] = nodes;
  /** Adds a client to the first member. `call` gives the JSON of an answer or of an error. */
  const client = (name, scope = {}, roles = ROLES) => {
    const token = addClient(homes[0], name, roles, scope);
    const headers = { authorization: `Bearer ${token}` };
    const ask = (method, message = {}) => call({ url: node.api }, method, message, headers);
    return { name, token, headers, ask, call: async (method, message) => (await ask(method, message)).json };
  };
  const stop = () => Promise.all(nodes.map((each) => each.stop()));
  return { node, other, agent: agents[0], genesis, home: homes[0], client, stop };
}
