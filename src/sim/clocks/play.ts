/**
 * Clocks go wrong and are corrected, while clients send cards and one case stays open. Operators act only where the manual tells them to.
 * This folder may import what the rest of the simulator may.
 */
import { Agent } from '../../agent/agent.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import type { NodeParts } from '../../member/host.ts';
import { SMALL_LEAP_MS } from '../../node/time/time-watch.ts';
import { parseWindowSet } from '../../records/windows/window-set.ts';
import { NO_MODEL_COPIES } from '../edges/models.ts';
import type { PlayParts } from '../reviews/play.ts';
import type { ClockScene } from '../settings.ts';
import type { SimValidator } from '../validator.ts';
import { CARD, ClockRules, SPAN_MS } from './clock-rules.ts';

// All times are milliseconds.
const MINUTE_MS = 60_000;
/** Every part has looked for old data within this time. */
const UPKEEP_MS = 70_000;
/** The longest time for which a validator keeps a leap out of its blocks, and then out of deletions. */
const [HOLD_MS, DOUBT_MS] = [60 * MINUTE_MS, 10 * MINUTE_MS];
/** The time for all steps, apart from the long waits. */
const STEPS_MS = 10 * MINUTE_MS;
/** A validator is asked so many times whether it is ready, with this pause. */
const [LOOKS, LOOK_MS] = [3, 2_000];
const ANSWER_MS = 10_000;
/** The short window makes validators look for old pages every minute. */
const WINDOWS = {
  kind: 'card',
  windows: {
    count: { by: 'customer', over: `${SPAN_MS / 1000}s`, value: 'count' },
    recent: { by: 'customer', over: '120s', value: 'count' },
  },
};

/** The time for which a scene waits until a leap or a stop counts. */
function waitMsOf({ event, byMs }: ClockScene): number {
  const holdMs = Math.min(Math.abs(byMs), HOLD_MS);
  return { leap: 0, start: 0, 'long leap': holdMs, pause: holdMs + DOUBT_MS, off: DOUBT_MS }[event];
}

function isStop({ event }: ClockScene): boolean {
  return event === 'pause' || event === 'off';
}

export function playMsOf(scene: ClockScene): number {
  return STEPS_MS + waitMsOf(scene) + (isStop(scene) ? scene.byMs : 0);
}

export class ClockPlay {
  readonly #parts: PlayParts;
  readonly #scene: ClockScene;
  readonly #rules: ClockRules;
  readonly #all: readonly SimValidator[];
  readonly #affected: readonly SimValidator[];
  #serial = 0;

  constructor(parts: PlayParts, scene: ClockScene) {
    this.#parts = parts;
    this.#scene = scene;
    this.#rules = new ClockRules(parts.world, parts.invariants);
    this.#all = parts.stage.validators;
    this.#affected = this.#all.slice(0, scene.machines);
    for (const validator of this.#all) {
      validator.windows = [parseWindowSet(WINDOWS)];
      validator.partsOf = () => partsOf(validator);
    }
  }

  schedule(): void {
    const { stage, world, invariants } = this.#parts;
    let isOver = false;
    this.#play().then(
      () => {
        isOver = true;
      },
      (error: unknown) => invariants.fail('SIM_CALL_FAILED', { error: String(error) }),
    );
    stage.at(world.settings.hostileMs, () => isOver || invariants.fail('SIM_UNANSWERED', { cards: this.#serial }));
  }

  async #play(): Promise<void> {
    await this.#probe('all');
    const openedMs = this.#parts.world.clock.nowMs;
    await this.#all[0]!.node!.service.records.submit({ kind: 'loan', key: 'unsure', data: {} });
    await this.#check(openedMs);
    await (isStop(this.#scene) ? this.#stop() : this.#leap());
    await this.#probe('all');
    await this.#check(openedMs);
  }

  /** No operator acts. */
  async #stop(): Promise<void> {
    const { stage } = this.#parts;
    const { event, byMs } = this.#scene;
    for (const validator of this.#affected) {
      if (event === 'off') stage.crash(validator, 'power', byMs);
      else stage.pause(validator, byMs);
    }
    await this.#sleep(byMs);
    await this.#probe(event === 'off' || this.#affected.length === this.#all.length ? 'all' : 'any');
    await this.#sleep(waitMsOf(this.#scene));
  }

  async #leap(): Promise<void> {
    const { event, byMs, restarts } = this.#scene;
    await this.#setClocks(byMs, event === 'start');
    await this.#probe(event === 'start' ? 'any' : 'all');
    await this.#sleep(waitMsOf(this.#scene));
    if (restarts.includes('wrong')) await this.#setClocks(byMs, true);
    await this.#probe('any');
    await this.#sleep(UPKEEP_MS);
    await this.#setClocks(0, restarts.includes('corrected'));
    await this.#probe(event === 'leap' && Math.abs(byMs) >= HOLD_MS ? 'all' : 'any');
    // A small correction may look like a leap, and counts once it has lasted as long as it is large.
    if (Math.abs(byMs) < DOUBT_MS) await this.#sleep(Math.abs(byMs));
    if (!this.#all.some(({ node }) => node!.status().problem === 'COMMIT_TIME_AHEAD')) return;
    const { world } = this.#parts;
    for (const { index, node } of this.#all) {
      world.note(`the operator of v${index} confirms its clock`);
      world.counters.clockConfirmations += 1;
      await node!.service.time.confirm(world.clock.nowMs);
      await this.#probe('any');
    }
    if (restarts.includes('confirmed')) await this.#setClocks(0, true);
  }

  async #setClocks(errorMs: number, isRestarted: boolean): Promise<void> {
    const { stage } = this.#parts;
    for (const validator of isRestarted ? this.#affected : []) {
      if (stage.random.chance(0.5)) stage.restart(validator, LOOK_MS);
      else stage.crash(validator, 'kill', LOOK_MS);
    }
    await this.#sleep(LOOK_MS / 2);
    for (const validator of this.#affected) stage.setClock(validator, errorMs);
    await this.#sleep(LOOK_MS);
  }

  /** Sends a card to each validator that stays ready. With `all`, each must be ready. */
  async #probe(expected: 'all' | 'any'): Promise<void> {
    const { stage, world } = this.#parts;
    let ready = this.#all;
    for (let look = 0; look < LOOKS; look++) {
      await this.#sleep(LOOK_MS);
      const now = this.#all.filter(({ node }) => node!.status().ready);
      // The first look may start the rounds that a validator needs.
      if (look > 0) ready = ready.filter((each) => now.includes(each));
    }
    world.note(this.#all.map(({ index, node }) => `v${index} ${node!.status().problem ?? 'ready'}`).join(', '));
    if (expected === 'all') for (const validator of this.#all) stage.expectProblem(validator, null);
    await Promise.all(ready.map((validator) => this.#send(validator)));
  }

  /** The client leaves the expiry to the node, or takes it from the clock of the node's machine. */
  async #send({ index, node, clockStepMs }: SimValidator): Promise<void> {
    const { callers, stage } = this.#parts;
    const card = { kind: 'card', key: `card ${++this.#serial}`, data: CARD };
    const leapMs = node!.status().clock?.leapMs ?? 0;
    // The node cannot tell such a client from one whose record has expired.
    const looksExpired = leapMs < 0 && leapMs >= -SMALL_LEAP_MS;
    const expiryMs = stage.random.chance(0.5) || looksExpired ? undefined : callers.nextExpiryMs() + clockStepMs;
    const answer = await node!.service.records.propose(card, { expiryMs, timeout: ANSWER_MS }).catch(String);
    this.#rules.answered(index, answer);
  }

  async #check(openedMs: number): Promise<void> {
    await this.#sleep(UPKEEP_MS);
    for (const validator of this.#all) {
      this.#rules.checkKept(validator);
      this.#rules.checkDeleted(validator);
      this.#rules.checkCase(validator, openedMs);
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.world.clock.after(ms, resolve));
  }
}

/** A real agent gives the reasons. */
function partsOf({ disk }: SimValidator): Partial<NodeParts> {
  const agent = new Agent();
  agent.addModule('good', { verdict: 'approve', weight: 1 }, ['card', PAYMENT_DATA]);
  agent.addModule('unsure', { verdict: 'abstain', weight: 1 }, ['loan']);
  return {
    agent,
    policies: { agent, disk: disk.policies, models: NO_MODEL_COPIES },
    review: { loan: { withinMs: SPAN_MS, limit: 100 } },
  };
}
