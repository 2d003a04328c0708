import { isPqError } from '../errors.ts';
import { earlierGenesis } from '../protocol/committee/earlier-genesis.ts';

const OTHER_NETWORK = ['CLIENT_OTHER_CHAIN', 'CHECKPOINT_CHAIN', 'QZMQ_OTHER_NETWORK', 'QZMQ_NO_ANSWER'];

/** Opens a client with the `given` document. If the node belongs to another network, it tries the earlier form. */
export async function withEitherGenesis<Client>(
  given: unknown,
  open: (genesis: unknown) => Promise<Client>,
): Promise<Client> {
  try {
    return await open(given);
  } catch (error) {
    const earlier = earlierGenesis(given);
    if (earlier === undefined || !OTHER_NETWORK.some((code) => isPqError(error, code))) throw error;
    return open(earlier);
  }
}
