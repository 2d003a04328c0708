/** Executes stored history as a starting node does, but sends, signs and stores nothing. */
import { randomBytes } from 'node:crypto';
import { pooledKindsOf } from '../../app/decision-rules.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { type Consensus, createConsensus } from '../../consensus/consensus.ts';
import type { Input, Output } from '../../consensus/io.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { committeeOf } from '../../protocol/committee/committee.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import type { Commit } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import type { NodeApplication } from '../drive/application.ts';
import { createApplication } from '../drive/applications.ts';
import { withUpgrades } from '../drive/upgrades.ts';
import { Epochs } from './epochs.ts';
import { type HistoryParts, replayCommits, restoreNewest } from './recovery.ts';

/** The root of the shared models' state in a network without such models. */
const NO_MODELS = new Uint8Array(32);

export interface OfflineReplayParts {
  readonly kernels: Kernels;
  readonly genesis: Genesis;
  readonly store: HistoryParts['store'] & Pick<Store, 'getMeta' | 'setMeta'>;
  readonly snapshots: Pick<HistoryParts['snapshots'], 'indexes' | 'read'>;
  /** Called for every commit. */
  readonly onCommit?: (index: number) => void;
}

export class OfflineReplay {
  readonly consensus: Consensus;
  /** The commit that was executed last; undefined if none was since the snapshot. */
  lastExecuted: Commit | undefined;
  /** The next epoch's committee, from the execution of an epoch's last commit until that epoch begins. */
  nextCommittee: Consensus['committee'] | undefined;
  readonly #parts: OfflineReplayParts;
  readonly #application: NodeApplication;
  readonly #problems: string[] = [];

  constructor(parts: OfflineReplayParts) {
    const { kernels, genesis } = parts;
    this.#parts = parts;
    this.#application = withUpgrades(kernels, createApplication(genesis, kernels));
    this.consensus = createConsensus({
      kernels,
      committee: committeeOf(kernels, genesis),
      key: null,
      keysOf: this.#application.keysOf,
      pooledKinds: pooledKindsOf(this.#application.rules ?? {}),
      modelId: NO_MODELS,
      tableSeed: randomBytes(16),
      local: { snapshotEvery: 0 },
    });
  }

  /**
   * Executes the stored commits after the newest usable snapshot. With `start`, it must be the snapshot of this commit, and 0 means none.
   * Throws `SNAPSHOT_UNUSABLE`, `REPLAY_HALTED` and `STORE_INCOMPLETE`.
   */
  async run(start?: number): Promise<void> {
    const { kernels, store, snapshots } = this.#parts;
    const indexes = snapshots.indexes.filter((index) => index === (start ?? index) && index <= store.lastCommitIndex);
    const history: HistoryParts = {
      kernels,
      store,
      snapshots: { indexes, read: (index) => snapshots.read(index), distrust: () => undefined },
      application: this.#application,
      consensus: this.consensus,
      epochs: new Epochs(store),
      certifiedIndex: store.lastCommitIndex,
      post: (input) => this.post(input),
      log: ({ message }) => void this.#problems.push(message),
    };
    const committed = new Set<string>();
    try {
      const restored = restoreNewest(history, committed);
      if (restored !== (start ?? restored)) throw new PqError('SNAPSHOT_UNUSABLE', this.#problems.join('; '));
      await replayCommits(history, restored, committed);
      // If the consensus halts at the last commit, it still counts that commit as executed.
      if (this.consensus.status().halted) throw new PqError('REPLAY_HALTED', 'the consensus halted');
    } catch (error) {
      if (!isPqError(error) || this.#problems.length === 0) throw error;
      throw new PqError(error.code, this.#problems.join('; '), error.data, error);
    }
  }

  /** Steps the consensus, and executes the commits that it orders. */
  post(input: Input): void {
    const inputs = [input];
    for (let next = 0; next < inputs.length; next++) {
      for (const output of this.consensus.step(0, inputs[next]!)) {
        const answer = this.#carryOut(output);
        if (answer !== undefined) inputs.push(answer);
      }
    }
  }

  #carryOut(output: Output): Input | undefined {
    const event = output.type === 'event' ? output.event : undefined;
    if (event?.type === 'alarm') this.#problems.push(event.message);
    if (event?.type === 'executed') this.lastExecuted = event.commit;
    if (event?.type === 'closing') this.nextCommittee = event.committee;
    if (event?.type === 'epoch') this.nextCommittee = undefined;
    if (output.type !== 'execute') return undefined;
    const { execution } = output;
    this.#parts.onCommit?.(execution.index);
    const { stateRoot, modelRoot = NO_MODELS, receipts } = this.#application.execute(execution);
    return { type: 'executed', index: execution.index, stateRoot, modelRoot, receipts };
  }
}
