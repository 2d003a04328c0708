/** The loads of `npm run bench -- cost`. Each gives all validators an equal share of the calls. */
import { connect } from '../../src/connect.ts';
import { RecordsClient } from '../consensus/records/load.ts';
import type { NetworkOptions, RecordsNetwork } from '../consensus/records/network.ts';
import { recordJson } from '../consensus/records/workload.ts';
import { nestedJson, writeOneModel } from '../network/one-model.ts';
import { THIS_BUILD, wholePolicy } from '../pace/setup.ts';

const VALIDATORS = 4;
const CALLS_UNDER_WAY = 100;
const LIGHT_RATE = 10;
/** A lone record takes three rounds. */
const ROUNDS_PER_SECOND = 3 * LIGHT_RATE;
const UNUSUAL_EVERY = 100;

/** Causes about `count` units of work. Returns their true number. */
export type Work = (count: number) => Promise<number>;

export interface Load {
  readonly name: string;
  readonly unit: 'record' | 'round';
  /** The units of one turn. */
  readonly turn: number;
  setup(folder: string): NetworkOptions;
  open(network: RecordsNetwork): Promise<Work>;
}

const withPolicy = (): NetworkOptions => wholePolicy(THIS_BUILD, VALIDATORS);
const withOnnx = (): NetworkOptions => ({ pq: withPolicy().pq, validators: VALIDATORS, trees: 100 });

export const LOADS: readonly Load[] = [
  {
    name: 'one ONNX model',
    unit: 'record',
    turn: 20_000,
    setup: (folder) => ({ pq: withPolicy().pq, validators: VALIDATORS, model: writeOneModel(folder) }),
    open: batchesOf(nestedJson),
  },
  { name: 'trees and windows', unit: 'record', turn: 20_000, setup: withPolicy, open: batchesOf(recordJson) },
  { name: 'mixed records', unit: 'record', turn: 20_000, setup: withOnnx, open: batchesOf(mixedJson) },
  { name: 'single calls with proofs', unit: 'record', turn: 4000, setup: withOnnx, open: singleCalls },
  { name: 'rounds', unit: 'round', turn: 300, setup: withPolicy, open: loneRecords },
];

/** Flat records with texts that need escapes. Every second one has a key, and a few have a character that the kernel leaves to its twin. */
function mixedJson(i: number): string {
  const { kind, key, data } = JSON.parse(recordJson(i, i % 2 === 0));
  const { applicant, ...flat } = data;
  const note = i % UNUSUAL_EVERY === 0 ? 'a bell: \u0007' : 'the "Café" said:\nyes';
  return JSON.stringify({ kind, key, data: { ...applicant, ...flat, note } });
}

function batchesOf(recordOf: typeof recordJson): Load['open'] {
  return async (network) => {
    const client = await RecordsClient.connect(network, 'cost', recordOf);
    return (count) => client.saturate(count);
  };
}

async function singleCalls({ ports, genesis }: RecordsNetwork): Promise<Work> {
  const connections = await Promise.all(ports.map((port) => connect(`http://127.0.0.1:${port}`, { genesis })));
  let made = 0;
  return async (count) => {
    const end = made + count;
    const callers = Array.from({ length: VALIDATORS * CALLS_UNDER_WAY }, async () => {
      while (made < end) await connections[made % VALIDATORS]!.propose(JSON.parse(recordJson(made++, true)));
    });
    await Promise.all(callers);
    return count;
  };
}

async function loneRecords(network: RecordsNetwork): Promise<Work> {
  const client = await RecordsClient.connect(network, 'cost');
  return async (count) => (await client.load(LIGHT_RATE, count / ROUNDS_PER_SECOND)).rounds;
}
