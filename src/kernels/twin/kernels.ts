/**
 * The kernels in plain TypeScript. Tests compare the WebAssembly core with them, and they replace it where there is no
 * WebAssembly. The code is written to be read, but also tuned: typed arrays, and no object per block or key.
 */
import { recordsIn } from '../checks.ts';
import type { Kernels } from '../kernels.ts';
import { TwinAggregator } from '../learning/aggregator.ts';
import { TwinNeuralNetwork } from '../learning/neural-network.ts';
import { TwinConflictSet } from './conflict.ts';
import { TwinDag } from './dag.ts';
import { merkleOver } from './merkle.ts';
import { TwinVerifier } from './mldsa.ts';
import { payloadReader } from './payload.ts';
import { sha3_256 } from './sha3.ts';
import { shake } from './shake.ts';
import { TwinTally } from './tally.ts';
import { TwinTree } from './tree.ts';

/** Creates the kernels. `hash` is the SHA3-256 that they use: the one in plain TypeScript, or a faster one of the platform. */
export function createTwinKernels(hash: Kernels['sha3_256'] = sha3_256): Kernels {
  const sha3_256Each: Kernels['sha3_256Each'] = (prefix, items) => items.map((item) => hash(prefix, item));
  const merkle = merkleOver(hash);
  return {
    name: 'twin',
    verifies: true,
    sha3_256: hash,
    sha3_256Each,
    sha3_256OfRecords(records, recordBytes) {
      const each = Array.from(recordsIn(records, recordBytes), (record) => hash(record));
      const digests = new Uint8Array(32 * each.length);
      for (const [i, digest] of each.entries()) digests.set(digest, 32 * i);
      return digests;
    },
    shake128: (outputBytes, ...parts) => shake(128, outputBytes, parts),
    shake256: (outputBytes, ...parts) => shake(256, outputBytes, parts),
    ...merkle,
    readPayload: payloadReader({ sha3_256Each, ...merkle }),
    createTree: () => new TwinTree(hash),
    createDag: (options) => new TwinDag(options),
    createTally: (options) => new TwinTally(options),
    createConflictSet: (options) => new TwinConflictSet(options),
    createVerifier: (options) => new TwinVerifier(options),
    createNetwork: (options) => new TwinNeuralNetwork(options),
    createAggregator: (options) => new TwinAggregator(options),
  };
}
