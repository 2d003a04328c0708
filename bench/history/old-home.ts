/** The home of a lone validator that seems to have decided millions of records. Deciding them one by one would take hours. */

import { rmSync } from 'node:fs';
import { Agent } from '../../src/agent/agent.ts';
import { identityFromSeed } from '../../src/crypto/identity.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { initHome, readGenesis } from '../../src/home/home.ts';
import { createGenesis, validatorEntry } from '../../src/home/new-genesis.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { createApplication } from '../../src/node/drive/applications.ts';
import { readSnapshot, snapshotPieces } from '../../src/node/history/snapshots.ts';
import { install } from '../../src/node/history/transfer/install.ts';
import { decodeBlock } from '../../src/protocol/blocks/block.ts';
import { decodeCertificate } from '../../src/protocol/proofs/certificate.ts';
import { SnapshotFiles } from '../../src/store/snapshot-files.ts';
import { openStore } from '../../src/store/store.ts';
import { type Node, openNode } from '../../src/validator/node.ts';
import { fill, KIND, PER_SEGMENT } from './filled.ts';

const SEED = new Uint8Array(32).fill(1);
/** Commits from one snapshot to the next. They are few, so that each run writes one. */
const SNAPSHOT_EVERY = 50;

export async function startHome(home: string): Promise<Node> {
  const agent = new Agent();
  agent.addModule('approve', { verdict: 'approve', weight: 1 }, [KIND]);
  const [genesis, identity] = [await readGenesis(home), identityFromSeed(SEED)];
  const [listen, history] = [{ host: '127.0.0.1', port: 0 }, { snapshotEvery: SNAPSHOT_EVERY }];
  return openNode({ home, genesis, identity, agent, listen, history });
}

/** Has a new record with a key approved. */
export async function decideOne({ service }: Node): Promise<void> {
  const outcome = await service.records.propose(
    { kind: KIND, key: crypto.randomUUID(), data: {} },
    { timeout: 20_000 },
  );
  if (!outcome.accepted) throw new Error(`A record was not approved: ${JSON.stringify(outcome)}`);
}

/** Decides records until the node has written a new snapshot. */
export async function decideUntilSnapshot(node: Node, home: string): Promise<void> {
  const newest = (): number | undefined => SnapshotFiles.openToRead(homePaths(home).snapshots).indexes[0];
  for (const before = newest(); newest() === before;) await decideOne(node);
}

/**
 * Runs a validator up to its first snapshot. Then gives it an archive of `count` decisions, and installs that snapshot again as one of the
 * archive's last commit, with the keys of these decisions in its state.
 */
export async function makeOldHome(home: string, count: number): Promise<void> {
  const kernels = loadKernels();
  const paths = homePaths(home);
  const genesis = createGenesis({ chainName: 'history', validators: [validatorEntry(SEED, { name: 'one' })] });
  await initHome(home, { seed: SEED, genesis });
  const node = await startHome(home);
  await decideUntilSnapshot(node, home);
  await node.stop();

  rmSync(paths.archive, { recursive: true });
  const application = createApplication(genesis, kernels);
  let stateRoot: Uint8Array = new Uint8Array(0);
  const index = await fill(paths.archive, count, PER_SEGMENT[50], (execution) => {
    ({ stateRoot } = application.execute(execution));
  });

  const [store, files] = [await openStore(paths.data), SnapshotFiles.open(paths.snapshots)];
  const young = files.indexes[0]!;
  const { consensus } = readSnapshot(kernels, [...files.read(young)]);
  const commit = { ...consensus.commit, index, stateRoot };
  const pieces = [...snapshotPieces({ ...consensus, commit }, application.snapshot().pieces)];
  const certificate = { ...decodeCertificate(store.certificate(young)!.bytes), commits: [commit] };
  const { refs, leaves } = store.commit(young)!;
  const blocks = consensus.committed.map(({ digest }) => decodeBlock(kernels, store.block(digest)!));
  await install({ kernels, store, files, application }, { certificate, refs, leaves, pieces, blocks });
  await store.close();
}
