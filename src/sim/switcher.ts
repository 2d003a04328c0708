/** Switches the consensus rules of a simulated network, with the same steps as `pq committee propose --consensus`. */
import { identifyProposal } from '../protocol/blocks/proposal.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import { ALL_LEAD } from '../protocol/committee/genesis.ts';
import { gateOf } from '../protocol/committee/switch-gate.ts';
import { emptyUpgrade, type Upgrade } from '../protocol/committee/upgrade.ts';
import { type Clients, upgradeProposal } from './clients.ts';
import type { Invariants } from './rules/invariants.ts';
import type { Stage } from './stage.ts';
import type { SimWorld } from './world.ts';

/** The time between two looks at a proposal, the longest wait for its decision, and its lifetime. Milliseconds. */
const LOOK_MS = 20;
const WAIT_MS = 2_000;
const LIFETIME_MS = 15_000;
const MAX_ATTEMPTS = 4;
/** The share of switches that another one follows. */
const AGAIN = 0.3;

export class Switcher {
  readonly #world: SimWorld;
  readonly #stage: Stage;
  readonly #clients: Clients;
  readonly #invariants: Invariants;

  constructor(world: SimWorld, stage: Stage, clients: Clients, invariants: Invariants) {
    this.#world = world;
    this.#stage = stage;
    this.#clients = clients;
    this.#invariants = invariants;
  }

  /** Schedules a switch at a random time of the remaining hostile part. Liars try one without a gate at another time. */
  schedule(): void {
    const { settings, streams, elapsedMs } = this.#world;
    const { switchesUntilMs = settings.hostileMs } = settings;
    if (elapsedMs >= switchesUntilMs) return;
    const someTime = (): number => streams.switches.between(elapsedMs, switchesUntilMs);
    this.#stage.at(someTime(), () => this.#attempt(MAX_ATTEMPTS));
    if (settings.liars > 0) this.#stage.at(someTime(), () => this.#force());
  }

  #attempt(left: number): void {
    const { committee } = this.#invariants;
    if (left === 0 || !this.#world.isHostile) return;
    const [upgrade, expiryMs] = [this.#switchOf(committee), this.#expiryMs];
    const retry = (): void => this.#attempt(left - 1);
    const again = (): void => {
      if (this.#world.streams.switches.chance(AGAIN)) this.schedule();
    };
    const propose = (): void => this.#propose(upgradeProposal(upgrade, expiryMs), again, retry);
    this.#world.note(`a switch from rules ${committee.rules} is proposed to end epoch ${committee.epoch}`);
    if (committee.rules === 3) propose();
    else this.#propose(upgradeProposal(gateOf(upgrade), expiryMs), propose, retry);
  }

  /** The gate and its switch come in one block, so the gate cannot be approved first. */
  #force(): void {
    const { committee } = this.#invariants;
    if (committee.rules === 3) return;
    const upgrade = this.#switchOf(committee);
    this.#world.forced.push(...[gateOf(upgrade), upgrade].map((each) => upgradeProposal(each, this.#expiryMs)));
    this.#world.counters.forcedSwitches += 1;
  }

  get #expiryMs(): number {
    return Math.floor(this.#world.clock.nowMs) + LIFETIME_MS;
  }

  #switchOf(committee: Committee): Upgrade {
    const usual = Math.min(this.#world.settings.switching!.leadersPerRound, committee.size);
    const parameters = { ...committee.parameters, leadersPerRound: committee.rules === 3 ? usual : ALL_LEAD };
    return { ...emptyUpgrade(committee), parameters };
  }

  #propose(bytes: Uint8Array, onApproved: () => void, onFailed: () => void): void {
    const { kernels, clock, streams, elapsedMs } = this.#world;
    const members = this.#stage.honest.filter(({ node }) => node !== null && node.index !== null);
    if (members.length > 0) this.#clients.submit(streams.switches.pick(members), bytes);
    const { id } = identifyProposal(kernels, bytes);
    const look = (): void => {
      const decision = this.#invariants.decisionOn(id)?.decision.decision;
      if (decision === 'APPROVED') onApproved();
      else if (decision !== undefined || this.#world.elapsedMs > elapsedMs + WAIT_MS) onFailed();
      else clock.after(LOOK_MS, look);
    };
    clock.after(LOOK_MS, look);
  }
}
