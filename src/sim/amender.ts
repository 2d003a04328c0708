/** Operators who amend the terms of a running network, and liars who try bad amendments. */
import type { Amendment } from '../app/amendment.ts';
import { firstWeights, type SharedModelSpec } from '../app/learning/model-spec.ts';
import { toHex, utf8 } from '../common/bytes.ts';
import { UNIT_MS } from '../common/duration.ts';
import { identifyProposal } from '../protocol/blocks/proposal.ts';
import { partsOf } from '../protocol/committee/amendment-parts.ts';
import type { Upgrade } from '../protocol/committee/upgrade.ts';
import { DEFAULT_RECORD_BYTES } from '../protocol/constants.ts';
import { upgradeProposal } from './clients.ts';
import { LEARNED } from './pupils.ts';
import type { StageParts } from './stage.ts';

const MAX_ATTEMPTS = 8;
const LIFETIME_MS = 20_000;
const LOOK_MS = 20;
/** An operator waits so long for a decision, and pauses so long before the next attempt. */
const WAIT_MS = 1_000;
const PAUSE_MS = 150;
const SIZE_STEP = 6_000;
const MOST_MODELS = 3;

export class Amender {
  readonly #parts: StageParts;
  #models = 0;

  constructor(parts: StageParts) {
    this.#parts = parts;
  }

  /** Proposes an amendment, and tries again if it fails. `keepBodiesMs`: default: it may change the retention to any other. */
  amend(keepBodiesMs?: number | null): void {
    this.#attempt(MAX_ATTEMPTS, this.#drawn(keepBodiesMs));
  }

  /** Gives the liars an amendment for their blocks that honest validators must reject, whole or with a part left out. */
  force(): void {
    const { world, invariants } = this.#parts;
    const random = world.streams.amendments;
    const { maxRecordBytes } = invariants.terms.newest;
    const texts = [
      JSON.stringify({ keepBodiesMs: UNIT_MS.h }),
      JSON.stringify({ maxRecordBytes: Math.max(DEFAULT_RECORD_BYTES, maxRecordBytes - SIZE_STEP) - 1 }),
      JSON.stringify({ addModels: [LEARNED] }),
      JSON.stringify({ addModels: [{ ...this.#model(), features: null }], retireModels: [7] }),
      '['.repeat(random.below(9_000) + 1),
    ];
    const isCut = random.chance(0.2);
    const text = isCut ? JSON.stringify({ addModels: [this.#model(16)] }) : random.pick(texts);
    const upgrades = partsOf(world.kernels, invariants.committee, utf8(text)).slice(isCut ? 1 : 0);
    world.forced.push(...upgrades.map((upgrade) => this.#proposalOf(upgrade)));
    world.counters.forcedAmendments += 1;
  }

  #drawn(keepBodiesMs: number | null | undefined): Amendment {
    const random = this.#parts.world.streams.amendments;
    const { maxRecordBytes, models } = this.#parts.invariants.terms.newest;
    const retired = models.length > 0 && random.chance(models.length / MOST_MODELS) ? [random.pick(models).name] : [];
    const anyRetention = random.pick([undefined, UNIT_MS.d, 3 * UNIT_MS.d, null]);
    const retention = keepBodiesMs === undefined ? anyRetention : keepBodiesMs;
    return {
      ...(retention !== undefined && { keepBodiesMs: retention }),
      ...(random.chance(0.5) && { maxRecordBytes: maxRecordBytes + SIZE_STEP }),
      addModels: random.chance(0.6) ? [this.#model()] : [],
      retireModels: retired,
    };
  }

  /** With 16 units and its weights, the model's text needs three parts. */
  #model(units = this.#parts.world.streams.amendments.pick([4, 16])): SharedModelSpec {
    const spec = { ...LEARNED, name: `model-${++this.#models}`, hidden: [units] };
    return { ...spec, weights: toHex(new Uint8Array(firstWeights(spec).buffer)) };
  }

  #attempt(left: number, amendment: Amendment): void {
    const { world, invariants } = this.#parts;
    if (left === 0 || !world.isHostile) return;
    const text = JSON.stringify(amendment);
    const earlier = partsOf(world.kernels, invariants.committee, utf8(text)).map((part) => this.#proposalOf(part));
    const last = earlier.pop()!;
    const retry = (): void => void world.clock.after(PAUSE_MS, () => this.#attempt(left - 1, amendment));
    world.note(`an amendment is proposed to end epoch ${invariants.committee.epoch}: ${text.slice(0, 100)}`);
    this.#propose(earlier, () => this.#propose([last], () => undefined, retry), retry);
  }

  #proposalOf(upgrade: Upgrade): Uint8Array {
    return upgradeProposal(upgrade, Math.floor(this.#parts.world.clock.nowMs) + LIFETIME_MS);
  }

  #propose(proposals: readonly Uint8Array[], onApproved: () => void, onFailed: () => void): void {
    const { world, honest, clients, invariants } = this.#parts;
    const members = honest.filter(({ node }) => node !== null && node.index !== null);
    if (members.length === 0) return onFailed();
    const proposer = world.streams.amendments.pick(members);
    for (const bytes of proposals) clients.submit(proposer, bytes);
    const ids = proposals.map((bytes) => identifyProposal(world.kernels, bytes).id);
    const untilMs = world.elapsedMs + WAIT_MS;
    const look = (): void => {
      const decisions = ids.map((id) => invariants.decisionOn(id)?.decision.decision);
      if (decisions.every((decision) => decision === 'APPROVED')) onApproved();
      else if (!decisions.includes(undefined) || world.elapsedMs > untilMs) onFailed();
      else world.clock.after(LOOK_MS, look);
    };
    world.clock.after(LOOK_MS, look);
  }
}
