/** A whole bridge on two local chains: both contracts, four validators, and each member's key. */
import { fileURLToPath } from 'node:url';
import { startTestNetwork, type TestNetworkOptions } from 'photon-quasar/testing';
import { openVerifier } from 'photon-quasar/verify';
import type { Address, TransactionReceipt } from 'viem';
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts';
import { type Deposit, depositsIn, type Route, recordOf, VAULT_ABI } from './deposit.ts';
import { CHECK_MS, guardAgent, RULES, WINDOW_LIMIT } from './guard.ts';
import type { LocalChain } from './local-chain.ts';
import { PAYOUT_ABI, type releaseArguments } from './relayer.ts';

const MEMBERS = 4;
const WINDOWS = fileURLToPath(new URL('windows.json', import.meta.url));
/** The coins that the payout contract starts with. */
const RESERVE = 4n * WINDOW_LIMIT;

export interface BridgeOptions extends Pick<TestNetworkOptions, 'windows' | 'log'> {
  /** The URL of each member's node of the source chain. Default: all ask the same one. */
  readonly chainNodes?: readonly string[];
}

export type LocalBridge = Awaited<ReturnType<typeof startBridge>>;

export async function startBridge(source: LocalChain, target: LocalChain, options: BridgeOptions = {}) {
  const { chainNodes = [], ...settings } = options;
  const accounts = Array.from({ length: MEMBERS }, () => privateKeyToAccount(generatePrivateKey()));
  const vault = await source.deploy('Vault', [WINDOW_LIMIT]);
  const payout = await target.deploy('Payout', [source.id, vault, accounts.map(({ address }) => address)], RESERVE);
  const route: Route = { sourceChainId: source.id, vault, targetChainId: target.id, payout };
  const network = await startTestNetwork({
    consensus: 3,
    validators: MEMBERS,
    agent: (member) => guardAgent(route, chainNodes[member] ?? source.url),
    openMs: 2 * CHECK_MS,
    rules: RULES,
    windows: [WINDOWS],
    ...settings,
  });
  const members = await Promise.all(
    accounts.map(async (account) => ({ account, route, verifier: await openVerifier(network.genesis) })),
  );

  /** A user locks `value` wei in the vault. */
  async function deposit(recipient: Address, value: bigint): Promise<Deposit> {
    const call = { address: vault, abi: VAULT_ABI, functionName: 'deposit', args: [recipient], value } as const;
    const hash = await source.client.writeContract((await source.client.simulateContract(call)).request);
    return depositsIn(await source.client.waitForTransactionReceipt({ hash }), route)[0]!;
  }

  /** The record of a deposit, with the newest block as its head. */
  async function recordNow(of: Deposit): Promise<ReturnType<typeof recordOf>> {
    return recordOf(route, of, await source.client.getBlock());
  }

  /** Calls the payout contract. Throws the contract's error if it refuses. */
  async function pay(args: ReturnType<typeof releaseArguments>): Promise<TransactionReceipt> {
    const call = { address: payout, abi: PAYOUT_ABI, functionName: 'release', args } as const;
    const hash = await target.client.writeContract((await target.client.simulateContract(call)).request);
    return target.client.waitForTransactionReceipt({ hash });
  }

  return { route, network, members, deposit, recordNow, pay };
}
