/** Prepares a home whose keys are not in the genesis document, so that it finds the network and catches up without options. */
import { equalBytes } from '../../common/bytes.ts';
import { isPqError, UsageError } from '../../common/errors.ts';
import { addressOf, type KnownAddress, knownAddresses } from '../../node/known-network.ts';
import type { Settings } from '../../validator/settings.ts';
import type { Newest } from '../commands/committee-node.ts';
import { readGenesis } from '../network.ts';
import { type NodeChoice, withClient } from '../reach.ts';
import { Terminal } from '../ui/terminal.ts';
import { runsAt } from './running.ts';

interface NewMember {
  readonly name: string;
  readonly settings: Pick<Settings, 'retain' | 'snapshotEvery'>;
  readonly addresses: readonly KnownAddress[];
}

/** The addresses that `home` knows, that of the node which the command asks, and those of genesis. */
export async function addressesFor(home: string, { endpoint, genesis }: Partial<NodeChoice>): Promise<KnownAddress[]> {
  const known = knownAddresses(home, genesis === undefined ? undefined : await readGenesis(genesis));
  return endpoint === undefined || runsAt(home, endpoint) ? known : [...known, { endpoint }];
}

/**
 * A validator that takes no snapshots replays all blocks. It gets those of epoch 0 only from a member with its key of genesis. Throws
 * `CONFIG_RETENTION` if no such member keeps them, and warns if none says so.
 */
export async function requireHistory(
  member: NewMember,
  { genesis, committee }: Newest,
  choice: NodeChoice,
): Promise<void> {
  const { retain, snapshotEvery } = member.settings;
  if (retain !== 'all' && snapshotEvery !== 0) return;
  const founders = committee.validators.filter(
    ({ name, publicKey }) =>
      name !== member.name && genesis.validators.some((founder) => equalBytes(founder.publicKey, publicKey)),
  );
  // The old keys of a lone founder hand the history over themselves.
  if (founders.length === 0 && committee.epoch === 0) return;
  const oldest = await Promise.all(
    founders.map(({ name }) => oldestBlocksAt(addressOf(member.addresses, name), choice)),
  );
  if (oldest.some((commit) => commit !== undefined && commit <= 1)) return;
  const setting = retain === 'all' ? 'retain: all' : 'snapshotEvery: 0';
  const need = `With the setting "${setting}", new keys need all blocks from another member that has its key of genesis`;
  const remedy =
    'Remove the setting until the new validator signs. It then fetches a snapshot and the decisions. Old blocks stay only in the homes that have them now.';
  if (!oldest.includes(undefined))
    throw new UsageError('CONFIG_RETENTION', `${need}, and none has them. ${remedy}`, { setting });
  new Terminal(process.stderr, process.env).line(
    `${need}, and none has confirmed that it keeps them. If none does: ${remedy}`,
  );
}

/** The oldest commit whose blocks a node keeps; undefined if it does not say. */
async function oldestBlocksAt(
  endpoint: string | undefined,
  { genesis, validators }: NodeChoice,
): Promise<number | undefined> {
  if (endpoint === undefined) return undefined;
  try {
    const { history } = await withClient({ endpoint, genesis, validators }, (client) => client.status());
    return history?.blocksFrom;
  } catch (error) {
    if (!isPqError(error)) throw error;
    return undefined;
  }
}
