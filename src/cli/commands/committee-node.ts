/** How the subcommands of `pq committee` get the newest committee from a node. */
import type { Command } from 'commander';
import type { Client } from '../../client/client.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { followEpochs, MAX_CHAIN_BYTES } from '../epochs.ts';
import { readBounded } from '../files.ts';
import { networkOf } from '../network.ts';
import { addNodeChoice, type NodeChoice, withClient } from '../reach.ts';

export interface ReachOptions extends NodeChoice {
  readonly json?: boolean;
}

/** Adds the options that all subcommands have. */
export function reaching(command: Command, choice?: Parameters<typeof addNodeChoice>[1]): Command {
  return addNodeChoice(command, choice).option('--json', 'print one JSON object');
}

export interface Newest {
  readonly genesis: Committee;
  /** The committee of the newest epoch, proven from genesis. */
  readonly committee: Committee;
  /** The encoded chain of epochs that proves it. */
  readonly chain: Uint8Array;
}

interface Reached extends Newest {
  readonly client: Client;
}

export async function withNode<Result>(
  options: ReachOptions,
  work: (reached: Reached) => Promise<Result>,
): Promise<Result> {
  return withClient(options, async (client, network) => {
    const genesis = network.committee;
    return work({ client, genesis, ...(await followEpochs(client, genesis)) });
  });
}

/** The newest committee that the node knows. Without a node, it is the last one in the file of `--epochs`. */
export async function newestCommittee(options: NodeChoice): Promise<Newest> {
  if (options.endpoint !== undefined) return withNode(options, async ({ client: _, ...newest }) => newest);
  const { committee: genesis, later } = await networkOf(options);
  return { genesis, committee: later.at(-1) ?? genesis, chain: await readBounded(options.epochs!, MAX_CHAIN_BYTES) };
}

export function print(value: object): void {
  process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
}
