/** An EVM chain on this machine, run by anvil, and the contracts of Bridge.sol on it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import solc from 'solc';
import { type Abi, type Address, createTestClient, defineChain, http, publicActions, walletActions } from 'viem';
import { foundry } from 'viem/chains';

const ANVIL = fileURLToPath(import.meta.resolve('@foundry-rs/anvil/bin.mjs'));
const START_MS = 30_000;
const POLL_MS = 50;
/** The first of the accounts that anvil funds and signs for. */
const ACCOUNT = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';

interface Compiled {
  readonly errors?: readonly { readonly formattedMessage: string }[];
  readonly contracts: { bridge: Record<'Vault' | 'Payout', { abi: Abi; evm: { bytecode: { object: string } } }> };
}

const CONTRACTS = compile();

export type LocalChain = Awaited<ReturnType<typeof startChain>>;

/**
 * Starts a chain on a free port of the loopback. It mines a block for each transaction. `flags` go to anvil.
 * A block is finalized after two epochs of `epochBlocks`.
 */
export async function startChain(id: number, flags: readonly string[] = [], epochBlocks = 1) {
  const args = [ANVIL, '--host', '127.0.0.1', '--port', '0', '--chain-id', String(id), ...flags];
  args.push('--slots-in-an-epoch', String(epochBlocks));
  const anvil = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(anvil, 'close');
  const deadline = setTimeout(() => anvil.kill(), START_MS);
  const url = await new Promise<string>((resolve, reject) => {
    createInterface(anvil.stdout).on('line', (line) => {
      const address = /^Listening on (\S+)/.exec(line)?.[1];
      if (address !== undefined) resolve(`http://${address}`);
    });
    closed.then(() => reject(new Error('anvil did not start: run npm ci --ignore-scripts in this folder.')), reject);
  }).finally(() => clearTimeout(deadline));
  const client = createTestClient({
    mode: 'anvil',
    account: ACCOUNT,
    chain: defineChain({ ...foundry, id }),
    transport: http(url),
    cacheTime: 0,
    pollingInterval: POLL_MS,
  })
    .extend(publicActions)
    .extend(walletActions);

  async function deploy(name: 'Vault' | 'Payout', args: readonly unknown[], value = 0n): Promise<Address> {
    const { abi, evm } = CONTRACTS[name];
    const hash = await client.deployContract({ abi, bytecode: `0x${evm.bytecode.object}`, args, value });
    return (await client.waitForTransactionReceipt({ hash })).contractAddress!;
  }

  async function stop(): Promise<void> {
    anvil.kill();
    await closed;
  }

  return { id, url, client, deploy, stop };
}

function compile(): Compiled['contracts']['bridge'] {
  const input = {
    language: 'Solidity',
    sources: { bridge: { content: readFileSync(new URL('Bridge.sol', import.meta.url), 'utf8') } },
    settings: { evmVersion: 'cancun', outputSelection: { '*': { '*': ['abi', 'evm.bytecode.object'] } } },
  };
  const { errors = [], contracts } = JSON.parse(solc.compile(JSON.stringify(input))) as Compiled;
  if (errors.length > 0) throw new Error(errors.map(({ formattedMessage }) => formattedMessage).join('\n'));
  return contracts.bridge;
}
