/** Makes a program that speaks ABCI 2.0 the application of a replica. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  type ExecTxResult,
  type ResponseQuery,
  ResponseProcessProposal_ProposalStatus as Status,
} from 'cosmjs-types/tendermint/abci/types';
import type { Application, ApplicationBlock, JsonObject, Module } from 'photon-quasar';
import type { AbciSocket } from './socket.ts';

/** Reads the fields that models judge from a transaction. It may throw on bad bytes. */
export type FieldReader = (tx: Buffer) => JsonObject;

export interface AbciOptions {
  readonly socket: AbciSocket;
  /** The arguments of InitChain. All members need the same, and the same `fieldsOf`. */
  readonly genesis: { readonly chainId: string; readonly timeMs: number; readonly appState?: string };
  readonly fieldsOf: FieldReader;
  /**
   * The proposer that every block names: any 20 bytes, the same at all members. Give it to a new application. An application may hash
   * the address, so one that began without it must stay without it.
   */
  readonly proposerAddress?: Uint8Array;
  /** It is told of every accepted record before the block is stored, so a crash can repeat a call. */
  readonly onResult: (id: string, result: ExecTxResult | 'DROPPED') => void;
}

const ADDRESS_BYTES = 20;
const CONSENSUS_PARAMETERS = {
  block: { maxBytes: 22_020_096n, maxGas: -1n },
  evidence: { maxAgeNumBlocks: 100_000n, maxAgeDuration: { seconds: 172_800n }, maxBytes: 1_048_576n },
  validator: { pubKeyTypes: ['ed25519'] },
  version: {},
  abci: {},
};

/** The data of a transaction's record. A model reads them as `fields.NAME`. */
export function dataOf(tx: Buffer, fieldsOf: FieldReader): JsonObject {
  return JSON.parse(JSON.stringify({ fields: fieldsOf(tx), tx: tx.toString('base64') }));
}

export class AbciApplication implements Application {
  readonly #options: AbciOptions;

  constructor(options: AbciOptions) {
    if (options.proposerAddress !== undefined && options.proposerAddress.byteLength !== ADDRESS_BYTES)
      throw new Error(`proposerAddress takes ${ADDRESS_BYTES} bytes, such as Buffer.alloc(${ADDRESS_BYTES}, 1).`);
    this.#options = options;
  }

  /** Rejects a record that shows the models other fields than its bytes have. */
  readonly module: Module = ({ data }) => ({ verdict: this.#fits(data) ? 'abstain' : 'reject', weight: 10 });

  async info(): Promise<{ height: number; hash: string }> {
    const { socket, genesis } = this.#options;
    const { lastBlockHeight, lastBlockAppHash } = await socket.call('info', { abciVersion: '2.0.0' });
    if (lastBlockHeight > 0n) return { height: Number(lastBlockHeight), hash: hex(lastBlockAppHash) };
    const { appHash } = await socket.call('initChain', {
      chainId: genesis.chainId,
      time: timestamp(genesis.timeMs),
      initialHeight: 1n,
      consensusParams: CONSENSUS_PARAMETERS,
      appStateBytes: Buffer.from(genesis.appState ?? ''),
    });
    return { height: 0, hash: hex(appHash) };
  }

  async execute(block: ApplicationBlock): Promise<string> {
    const { socket, onResult } = this.#options;
    const records = await this.#validRecords(block);
    const { txResults, appHash } = await socket.call('finalizeBlock', requestOf({ ...block, records }, this.#options));
    if (txResults.length !== records.length) throw new Error('FinalizeBlock must give a result for each transaction.');
    for (const record of block.records) onResult(record.id, txResults[records.indexOf(record)] ?? 'DROPPED');
    await socket.call('commit', {});
    return hex(appHash);
  }

  /** The answer is only the word of this member's application. */
  query(path: string, data: Uint8Array = new Uint8Array()): Promise<ResponseQuery> {
    return this.#options.socket.call('query', { path, data });
  }

  /** ABCI demands that ProcessProposal is deterministic, so all members drop the same transactions. */
  async #validRecords(block: ApplicationBlock): Promise<ApplicationBlock['records']> {
    const { socket } = this.#options;
    const isValid = async (records: ApplicationBlock['records']): Promise<boolean> =>
      (await socket.call('processProposal', requestOf({ ...block, records }, this.#options))).status === Status.ACCEPT;
    // Other modules or a review can outvote the module of this adapter.
    const parts = [block.records.filter(({ data }) => this.#fits(data))];
    const valid = [];
    // Halving finds a bad transaction among a thousand with about twenty calls.
    for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
      const half = Math.floor(part.length / 2);
      if (await isValid([...valid, ...part])) valid.push(...part);
      else if (half > 0) parts.push(part.slice(half), part.slice(0, half));
    }
    return valid;
  }

  #fits({ tx, fields }: Readonly<Record<string, unknown>>): boolean {
    if (typeof tx !== 'string') return false;
    try {
      return isDeepStrictEqual({ tx, fields }, dataOf(Buffer.from(tx, 'base64'), this.#options.fieldsOf));
    } catch {
      return false;
    }
  }
}

/** An application may reuse its work for a block's hash, so the hash covers the transactions. */
function requestOf({ height, timeMs, records }: ApplicationBlock, { proposerAddress }: AbciOptions): object {
  const hash = createHash('sha256').update(`${height} ${timeMs} ${records.map(({ id }) => id)}`);
  const txs = records.map(({ data }) => Buffer.from(String(data.tx), 'base64'));
  return { height: BigInt(height), time: timestamp(timeMs), txs, hash: hash.digest(), proposerAddress };
}

const timestamp = (ms: number): object => ({ seconds: BigInt(Math.floor(ms / 1000)), nanos: (ms % 1000) * 1e6 });
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
