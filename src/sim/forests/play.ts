/**
 * Members with real agents train and exchange forests, and clients send them orders. Every opinion of an honest validator is checked. This
 * folder may import what the rest of the simulator may.
 */
import { hash } from 'node:crypto';
import { Agent } from '../../agent/agent.ts';
import { ForestBuilder } from '../../agent/forest/builder.ts';
import { GUARD_REJECTIONS } from '../../agent/forest/guard.ts';
import { VERDICT } from '../../agent/opinion.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import { isPqError } from '../../common/errors.ts';
import type { Builders } from '../../member/forests/builders.ts';
import { Forests } from '../../member/forests/forests.ts';
import type { NodeParts } from '../../member/host.ts';
import type { Clock } from '../../node/clock.ts';
import { PROTOCOL_DATA } from '../../records/proposals.ts';
import type { PlayParts } from '../reviews/play.ts';
import type { ForestScene } from '../settings.ts';
import type { SimValidator } from '../validator.ts';
import { FAMILIES, familyOf, lyingForest, ORDER, type Order, orderOf, tableOf } from './orders.ts';

const LIAR = 3;
/** Orders come after this share of the hostile time, when most forests have arrived. */
const QUIET_SHARE = 0.3;
/** Times of a build, and from a start until the table is read. Milliseconds. */
const [BUILD_MS, TABLE_MS] = [
  [20, 400],
  [0, 600],
] as const;

export class ForestPlay {
  readonly #parts: PlayParts;
  readonly #scene: ForestScene;

  constructor(parts: PlayParts, scene: ForestScene) {
    this.#parts = parts;
    this.#scene = scene;
    for (const validator of parts.stage.validators) {
      const table = tableOf(parts.world.streams.models, validator.index);
      validator.partsOf = ({ clock }) => {
        const agent = this.#agentOf(validator.index);
        const settings = { [ORDER]: { alone: scene.lie === 'target' ? 'review' : 'reject' } } as const;
        const own = {
          settings,
          agent,
          disk: validator.disk.forests,
          builders: this.#buildersOf(validator.index, clock),
        };
        const forests: NodeParts['forests'] = (host) => {
          const made = new Forests({ ...host, ...own });
          clock.after(parts.world.streams.models.between(...TABLE_MS), () => {
            for (const item of table) made.teach(item);
          });
          return made;
        };
        return { agent, forests };
      };
    }
  }

  schedule(): void {
    const { world, stage } = this.#parts;
    const { hostileMs } = world.settings;
    const random = world.streams.callers;
    for (let serial = 0; serial < this.#scene.orders; serial++) {
      const order = orderOf(random, random.chance(0.1) ? random.below(FAMILIES.length) : undefined);
      const changes =
        this.#scene.lie === 'target' ? { customer: Number(random.chance(0.3)) } : { day: Number(random.chance(0.9)) };
      stage.at(random.between(QUIET_SHARE * hostileMs, hostileMs), () => this.#send({ ...order, ...changes }));
    }
    const newcomer = stage.validators[LIAR + 1];
    if (newcomer === undefined) return;
    stage.at(0.4 * hostileMs, () => stage.join(newcomer));
    stage.at(0.5 * hostileMs, () => stage.start(newcomer));
    stage.at(0.9 * hostileMs, () => {
      if (this.#scene.isLiarLeaving && this.#parts.invariants.committee.size > LIAR + 1)
        stage.upgrade({ leaves: [LIAR] });
    });
  }

  /** In a quiet network, each honest member uses the forest of every member that has one, and no other. */
  check(): void {
    const { invariants, stage } = this.#parts;
    const names = invariants.committee.validators.map(({ name }) => name);
    const expected = names.filter((name) => name !== this.#nameOf(LIAR + 1)).sort();
    for (const { index, node } of stage.validators) {
      if (index === LIAR || !names.includes(this.#nameOf(index))) continue;
      const used = (node?.status().forests ?? [])
        .flatMap(({ member, sha256 }) => (sha256 === undefined ? [] : member))
        .sort();
      if (used.join() !== expected.join()) invariants.fail('SIM_FORESTS_MISSING', { validator: index, used, expected });
    }
  }

  #nameOf(index: number): string {
    return this.#parts.world.committee.validators[index]?.name ?? `v${index}`;
  }

  #send(data: Order): void {
    const { world, stage, invariants, callers } = this.#parts;
    const { node, life, index }: SimValidator = world.streams.callers.pick(stage.validators.slice(0, LIAR));
    life.do(() => {
      node?.service.records
        .submit({ kind: ORDER, data }, { expiryMs: callers.nextExpiryMs() })
        .catch((error: unknown) => {
          if (!isPqError(error)) invariants.fail('SIM_CALL_FAILED', { validator: index, error: String(error) });
        });
    });
  }

  /** The liar's builder puts a false forest in the place of the published one. */
  #buildersOf(validator: number, clock: Clock): Builders {
    const builder = new ForestBuilder(ORDER);
    const published = lyingForest(this.#scene.lie === 'target' ? 'customer' : 'day');
    return {
      add: (_, lessons) => builder.add(lessons),
      build: async (_, order) => {
        const built = builder.build(order);
        await new Promise<void>((resolve) =>
          clock.after(this.#parts.world.streams.models.between(...BUILD_MS), resolve),
        );
        if (validator !== LIAR || built.seats?.own === undefined) return built;
        return {
          ...built,
          seats: { ...built.seats, own: { ...built.seats.own, published, sha256: hash('sha256', published) } },
        };
      },
      close: async () => undefined,
    };
  }

  /** An agent whose opinions are checked, unless it lies. It serves one life of a process. */
  #agentOf(validator: number): Agent {
    const { world, invariants } = this.#parts;
    const agent = new Agent();
    agent.addModule('others', { verdict: 'approve', weight: 1 }, [PAYMENT_DATA, ...Object.values(PROTOCOL_DATA)]);
    // A crash can take the guard's count back to the last one that was stored.
    let allowed = this.#scene.lie === 'target' ? 0 : GUARD_REJECTIONS;
    const opine = agent.opine.bind(agent);
    agent.opine = async (items, ...limits) => {
      const opinion = await opine(items, ...limits);
      const members = opinion?.basis?.policy.forests?.[0]?.members.map(({ member }) => member) ?? [];
      for (const [place, { kind, data }] of items.entries()) {
        if (kind !== ORDER || opinion === null || validator === LIAR) continue;
        const [order, verdict] = [data as Order, opinion.verdicts[place]];
        const family = familyOf(order);
        const isLiedAbout = order.customer + order.day > 0 && members.includes(this.#nameOf(LIAR));
        const isKnown = family !== undefined && members.includes(this.#nameOf(family));
        if ((isKnown || isLiedAbout) && verdict === VERDICT.APPROVE)
          invariants.fail('SIM_FOREST_APPROVED', { validator, order });
        if (family === undefined && verdict === VERDICT.REJECT && --allowed < 0)
          invariants.fail('SIM_FOREST_REJECTED', { validator, order });
        const held = opinion.basis?.detailsAt(place, kind)?.forests?.held;
        if (family === undefined && held !== undefined)
          world.counters[held === 'guard' ? 'guardedOrders' : 'doubtedOrders'] += 1;
      }
      // The processor time is that of this machine, so a seed would not repeat it.
      return opinion && { ...opinion, workMs: undefined };
    };
    return agent;
  }
}
