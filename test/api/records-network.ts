import { onTestFinished } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import type { JsonObject } from '../../src/app/record-format.ts';
import { initHome } from '../../src/home/home.ts';
import type { HistoryOptions } from '../../src/node/history/history.ts';
import type { Genesis } from '../../src/protocol/committee/genesis.ts';
import type { NodeService } from '../../src/service/service.ts';
import type { Node } from '../../src/validator/node.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seedOf, startTestValidator, testGenesis } from '../node/test-validator.ts';

/** A record says itself how it is to be judged: `{ verdict: 'reject' }`. */
export const judged = (verdict: 'approve' | 'reject' | 'abstain', more: JsonObject = {}): JsonObject => ({
  verdict,
  ...more,
});

/** Does what {@link judged} records say, whatever kind they have, and `otherwise` for the rest. */
function obedientAgent(otherwise: 'approve' | 'abstain'): Agent {
  const agent = new Agent();
  // Votes name the set of models.
  agent.addModel({ name: 'none', kind: 'none', sha256: 'ab'.repeat(32), score: async () => new Float64Array() });
  agent.addModule('obedient', ({ data }) => {
    const { verdict } = data as { readonly verdict?: 'approve' | 'reject' | 'abstain' };
    return { verdict: verdict ?? otherwise, weight: 1 };
  });
  return agent;
}

export interface RecordsNode {
  readonly node: Node;
  readonly service: NodeService;
}

export interface RecordsNetwork {
  readonly genesis: Genesis;
  /** Starts validator `index`, or starts it again from its home. Stopped with the test. */
  start(index: number, history?: Partial<HistoryOptions>): Promise<RecordsNode>;
}

/** Homes of a network that decides records. */
export async function recordsNetwork(
  validators: number,
  otherwise: 'approve' | 'abstain' = 'abstain',
): Promise<RecordsNetwork> {
  const genesis: Genesis = { ...testGenesis(validators), application: { name: 'modules', state: { records: {} } } };
  const homes = Array.from({ length: validators }, () => temporaryDirectory());
  for (const [index, home] of homes.entries()) await initHome(home, { genesis, seed: seedOf(index) });
  const addresses = new Map<number, string>();
  const start = async (index: number, history = {}): Promise<RecordsNode> => {
    const peers = [...addresses].flatMap(([other, address]) => (other === index ? [] : [address]));
    const home = homes[index]!;
    const node = await startTestValidator({
      index,
      genesis,
      home,
      peers,
      history,
      application: null,
      agent: obedientAgent(otherwise),
    });
    onTestFinished(() => node.stop());
    addresses.set(index, node.address);
    return { node, service: node.service };
  };
  return { genesis, start };
}
