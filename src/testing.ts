/**
 * `photon-quasar/testing`: a whole network inside a test, with judges of your own. For the tests of programs that submit records, or
 * that use a node in any other way. docs/library.md has examples.
 */
import { TestNetwork, type TestNetworkOptions } from './validator/test-network.ts';

export type { TestJudge, TestNetwork, TestNetworkOptions, TestVerdict } from './validator/test-network.ts';

/**
 * Starts real validators in this process, on free ports of the loopback, with their state in a temporary folder. Resolves when all are
 * connected. The keys are known to everybody: it is for tests only. Throws `DEVNET_SIZE`, `GENESIS_…`, and the codes of `startNode`.
 *
 * @example
 * const network = await startTestNetwork({ judge: ({ data }) => (data.amount > 100 ? 'reject' : 'approve') });
 * const { accepted } = await network.propose({ kind: 'order', data: { amount: 5 } });
 * await network.stop();
 */
export function startTestNetwork(options: TestNetworkOptions = {}): Promise<TestNetwork> {
  return TestNetwork.start(options);
}
