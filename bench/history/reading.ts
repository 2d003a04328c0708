/** A process that starts a validator on a filled archive, then searches the archive. It prints its figures as JSON. */
import { Agent } from '../../src/agent/agent.ts';
import { MAX_RECORD_KEYS, Records } from '../../src/app/records.ts';
import { identityFromSeed } from '../../src/crypto/identity.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { ArchiveReader } from '../../src/node/archive/reader.ts';
import { homePaths, readGenesis } from '../../src/node/home.ts';
import { startNode } from '../../src/node/node.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { HASH, hashOf, openArchive, PER_COMMIT } from './filled.ts';

export interface ReadingFigures {
  /** From the start of the process until the validator runs, and the archive's share of that. */
  readonly restartMs: number;
  readonly openMs: number;
  /** Microseconds for one search. */
  readonly searches: Readonly<Record<string, number>>;
  readonly rssBytes: number;
}

const PAGE = 100;
const [home = '', ...numbers] = process.argv.slice(2);
const [count = 0, searches = 0, keys = MAX_RECORD_KEYS] = numbers.map(Number);
const kernels = loadKernels();
const identity = identityFromSeed(new Uint8Array(32).fill(1));
const genesis = await readGenesis(home);
const node = await startNode({
  home,
  genesis,
  identity,
  listen: { host: '127.0.0.1', port: 0 },
  agent: new Agent(),
  log: () => undefined,
});
const restartMs = performance.now();

// The key table stands beside the running validator, whose own table is empty.
const records = new Records({ kernels, chainId: new Uint8Array(32) });
for (let first = 0; first < keys; first += 1024) {
  const approved = Array.from({ length: 1024 }, (_, i) => {
    return { id: hashOf(HASH.id, first + i), proposal: { sender: hashOf(HASH.key, first + i) } } as IdentifiedProposal;
  });
  records.finalizeBlock({ index: first + 1, timestampMs: 0, approved });
  records.commit();
}
await node.stop();

const openedMs = performance.now();
const { archive } = openArchive(homePaths(home).archive);
const openMs = performance.now() - openedMs;
const sources = { kernels, committeeOf: () => undefined, bodiesUpToMs: () => 0 };
const reader = new ArchiveReader(archive, sources, () => archive.lastCommit);

/** Throws unless every search gives the expected number of decisions. */
function microseconds(expected: number, search: (number: number) => number): number {
  const run = (): void => {
    for (let i = 0; i < searches; i++) {
      if (search(Math.floor(Math.random() * (count - 2 * PAGE))) !== expected)
        throw new Error('A search gave a wrong result.');
    }
  };
  run();
  const beginMs = performance.now();
  run();
  return (1000 * (performance.now() - beginMs)) / searches;
}

const byId = (kind: number) => (number: number) => (reader.byId(hashOf(kind, number))?.votes ? 1 : 0);
const byKey = (kind: number) => (number: number) => [...reader.byKey(hashOf(kind, number))].length;
const page = (number: number): number => {
  const cursor = { commit: 1 + Math.floor(number / PER_COMMIT), position: 0 };
  return reader
    .after(cursor)
    .take(PAGE)
    .map(({ proposer }) => proposer)
    .toArray().length;
};
const figures: ReadingFigures = {
  restartMs,
  openMs,
  searches: {
    'by id': microseconds(1, byId(HASH.id)),
    'by an unknown id': microseconds(0, byId(HASH.unknown)),
    'by key': microseconds(1, byKey(HASH.key)),
    'by an unknown key': microseconds(0, byKey(HASH.unknown)),
    'a page of 100': microseconds(PAGE, page),
  },
  rssBytes: 1024 * process.resourceUsage().maxRSS,
};
if (records.approved < keys) throw new Error('The key table is not full.');
console.log(JSON.stringify(figures));
