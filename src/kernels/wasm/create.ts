/**
 * Creates the kernels on a compiled core. This file does not depend on Node, so browsers can use it too: compile the bytes of
 * `core.wasm` with {@link wasm}, then call {@link createWasmKernels}.
 */
import type { Kernels } from '../kernels.ts';
import { WasmAggregator } from './aggregator.ts';
import { WasmConflictSet } from './conflict.ts';
import { WasmDag } from './dag.ts';
import { WasmHash } from './hash.ts';
import { WasmInstance } from './instance.ts';
import { WasmMerkle } from './merkle.ts';
import { WasmVerifier } from './mldsa.ts';
import { WasmNeuralNetwork } from './neural-network.ts';
import { readPayload } from './payload.ts';
import { Staging } from './staging.ts';
import { WasmTally } from './tally.ts';
import { WasmTree } from './tree.ts';
import type { WasmModule } from './webassembly.ts';

/** Creates the kernels on `module`. Hashes share one instance; every stateful kernel has its own. */
export function createWasmKernels(module: WasmModule, name: Exclude<Kernels['name'], 'twin' | 'native'>): Kernels {
  const staging = new Staging(new WasmInstance(module));
  const hash = new WasmHash(staging);
  const merkle = new WasmMerkle(staging, hash);
  return {
    name,
    verifies: true,
    sha3_256: (...parts) => hash.sha3_256(parts),
    sha3_256Each: (prefix, items) => hash.sha3_256Each(prefix, items),
    sha3_256OfRecords: (records, recordBytes) => hash.sha3_256OfRecords(records, recordBytes),
    shake128: (outputBytes, ...parts) => hash.shake(128, outputBytes, parts),
    shake256: (outputBytes, ...parts) => hash.shake(256, outputBytes, parts),
    merkleRoot: (leaves) => merkle.root(leaves),
    merkleRootOfHashes: (leafHashes) => merkle.rootOfHashes(leafHashes),
    merkleRootOfRecords: (records, recordBytes) => merkle.rootOfRecords(records, recordBytes),
    merklePath: (leaves, position) => merkle.path(leaves, position),
    rootOfMerklePath: (leaf, path) => merkle.rootOfPath(leaf, path),
    readPayload: (bytes, limits) => readPayload(staging, bytes, limits),
    createTree: () => new WasmTree(new WasmInstance(module), hash),
    createDag: (options) => new WasmDag(new WasmInstance(module), options),
    createTally: (options) => new WasmTally(new WasmInstance(module), options),
    createConflictSet: (options) => new WasmConflictSet(new WasmInstance(module), options),
    createVerifier: (options) => new WasmVerifier(new WasmInstance(module), options),
    createNetwork: (options) => new WasmNeuralNetwork(new WasmInstance(module), options),
    createAggregator: (options) => new WasmAggregator(new WasmInstance(module), options),
  };
}
