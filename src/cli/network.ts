/** The network that a command works with: a development network, or that of a genesis document. */

import { UsageError } from '../common/errors.ts';
import { isJsonObject, parseUserJson, RefusedJson } from '../common/json.ts';
import { loadKernels } from '../kernels/load.ts';
import { type Committee, committeeOf } from '../protocol/committee/committee.ts';
import { type Genesis, parseGenesis } from '../protocol/committee/genesis.ts';
import { MAX_CHECKPOINT_BYTES, TrustedCheckpoint } from '../protocol/proofs/checkpoint.ts';
import { decodeEpochChain } from '../protocol/proofs/epoch-chain.ts';
import { parseGenesisToRead } from '../protocol/version-1.ts';
import { DEFAULT_DEVNET_VALIDATORS, devnetGenesis } from '../validator/devnet.ts';
import { committeesAlong, MAX_CHAIN_BYTES } from './epochs.ts';
import { readBounded, readText } from './files.ts';

const MAX_GENESIS_BYTES = 16 * 1024 * 1024;

export interface Network {
  readonly genesis: Genesis;
  /** The committee of epoch 0. */
  readonly committee: Committee;
  /** The committees of later epochs, as far as they are known, in order. */
  readonly later: readonly Committee[];
}

export interface NetworkChoice {
  /** Path of the genesis document; default: that of the development network. */
  readonly genesis?: string | undefined;
  /** Chain of epochs, from `pq committee chain`. */
  readonly epochs?: string;
  /** Size of the development network. */
  readonly validators?: number | undefined;
}

/** Throws `FILE_JSON`, `GENESIS_…`, the errors of the chain of epochs, and the system's errors. */
export async function networkOf(options: NetworkChoice): Promise<Network> {
  const { validators = DEFAULT_DEVNET_VALIDATORS } = options;
  const genesis = options.genesis === undefined ? devnetGenesis(validators) : await readGenesis(options.genesis);
  return networkWith(genesis, options.epochs);
}

/** `epochs`: the file with the chain of epochs. Throws its errors. */
export async function networkWith(genesis: Genesis, epochs: string | undefined): Promise<Network> {
  const committee = committeeOf(loadKernels(), genesis);
  const chain = epochs === undefined ? [] : decodeEpochChain(await readBounded(epochs, MAX_CHAIN_BYTES));
  return { genesis, committee, later: await committeesAlong(committee, chain) };
}

/** Throws `FILE_JSON`, `GENESIS_…`, and the system's errors. */
export async function readGenesis(path: string): Promise<Genesis> {
  return parseGenesis(await documentIn(path));
}

/** As {@link readGenesis}, for commands that only verify or export: protocol version 1 is accepted too. */
export async function readGenesisToRead(path: string): Promise<Genesis> {
  return parseGenesisToRead(await documentIn(path));
}

/** The profile of a client stands for the document in it. */
async function documentIn(path: string): Promise<unknown> {
  const value = parseJson(await readText(path, MAX_GENESIS_BYTES), path);
  return isJsonObject(value) && 'token' in value ? value.genesis : value;
}

/** Throws `FILE_JSON`, `CHECKPOINT_…`, and the system's errors. `chainId`: that of the network, in hex. */
export async function readCheckpoint(path: string, chainId?: string): Promise<TrustedCheckpoint> {
  const value = parseJson(await readText(path, MAX_CHECKPOINT_BYTES), path);
  return new TrustedCheckpoint(loadKernels(), value, chainId);
}

function parseJson(text: string, path: string): unknown {
  try {
    return parseUserJson(text);
  } catch (cause) {
    const reason = cause instanceof RefusedJson ? cause.message : 'it is not JSON';
    throw new UsageError('FILE_JSON', `Cannot use ${path}: ${reason}.`, { path }, cause);
  }
}
