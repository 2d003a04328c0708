import { GC_DEPTH_MS, GC_DEPTH_ROUNDS, isRecordKind, SALT_BYTES } from '../../protocol/constants.ts';
import type { AcceptedBlock, IdentifiedProposal } from '../../protocol/types.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import type { Invariants } from './invariants.ts';

/** A commit, as the first validator reported it. */
interface SeenCommit {
  readonly epoch: number;
  readonly round: number;
  readonly timestampMs: number;
  readonly blocks: readonly AcceptedBlock[];
}

/** Checks which bodies of records a validator still has, and which it has deleted. It knows the rule, but not how the node carries it out. */
export class BodyRules {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  readonly #commits: SeenCommit[] = [];

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  committed(index: number, timestampMs: number, blocks: readonly AcceptedBlock[]): void {
    if (blocks.length === 0) return;
    const { header, ref } = blocks.at(-1)!;
    const { maxRecordBytes } = this.#invariants.terms.of(header.epoch);
    if (blocks.some(({ payload }) => payload.kinds.some((_, i) => payload.bodyBytes(i) > SALT_BYTES + maxRecordBytes)))
      this.#invariants.fail('SIM_BODY_BIG', { commit: index });
    this.#commits[index - 1] ??= { epoch: header.epoch, round: ref.round, timestampMs, blocks };
  }

  /** Call it at the end, when all deletions are done. */
  check(validator: SimValidator): void {
    const { keepBodiesMs } = this.#world.settings;
    const certified = this.#commits[this.#invariants.decisiveIndex - 1];
    if (keepBodiesMs === null || certified === undefined) return;
    const youngMs = this.#invariants.terms.dueAt(Math.min(certified.timestampMs, this.#world.clock.nowMs));
    const [old, young] = [false, true].map((isYoung) =>
      this.#commits.filter(({ timestampMs }) => timestampMs > youngMs === isYoung),
    ) as [SeenCommit[], SeenCommit[]];
    for (const { blocks } of young) for (const block of blocks) this.#checkBlock(validator, block, true);
    // Bodies are deleted round by round, so a round with a young block keeps all of them.
    const { epoch } = old.at(-1) ?? certified;
    const rounds = young
      .filter((commit) => commit.epoch === epoch)
      .flatMap(({ blocks }) => blocks.map(({ ref }) => ref.round));
    const firstYoung = Math.min(...rounds);
    for (const { blocks } of old.filter((commit) => isBelow(commit, certified))) {
      for (const block of blocks) {
        if (block.header.epoch < epoch || block.ref.round < firstYoung) this.#checkBlock(validator, block, false);
      }
    }
    const held = Buffer.concat(validator.snapshotPieces);
    for (const { proposal } of this.#commits.flatMap(({ blocks }) => blocks).flatMap(({ payload }) => payload.all())) {
      if (!isRecordKind(proposal.kind) || !held.includes(proposal.body)) continue;
      this.#invariants.fail('SIM_BODY_IN_SNAPSHOT', { validator: validator.index });
    }
  }

  #checkBlock(validator: SimValidator, { ref, payload }: AcceptedBlock, isYoung: boolean): void {
    const stored = validator.storedBlock(ref.digest);
    if (stored === undefined) return;
    const isHeld = ({ proposal }: IdentifiedProposal): boolean => Buffer.from(stored).includes(proposal.body);
    const place = { validator: validator.index, round: ref.round, author: ref.author };
    for (const each of payload) {
      const mustBeHeld = isYoung || !isRecordKind(each.proposal.kind);
      if (mustBeHeld && !isHeld(each)) this.#invariants.fail('SIM_BODY_LOST', place);
      if (!mustBeHeld && isHeld(each)) this.#invariants.fail('SIM_BODY_KEPT', place);
    }
  }
}

/** True when no block of a commit can be ordered or linked any more once `later` is certified. */
function isBelow(commit: SeenCommit, later: SeenCommit): boolean {
  const isDeep = commit.round <= later.round - GC_DEPTH_ROUNDS && commit.timestampMs <= later.timestampMs - GC_DEPTH_MS;
  return commit.epoch < later.epoch || (commit.epoch === later.epoch && isDeep);
}
