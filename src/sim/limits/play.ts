/**
 * Plays a history of payments against a limit, as clients, people and operators would, and then checks the laws. This folder may import what
 * the rest of the simulator may.
 */
import { SALT_BYTES } from '../../app/record-format.ts';
import { hasCompeted } from '../../client/http/overload.ts';
import { pauseMs } from '../../client/http/reader-clock.ts';
import { toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { NodeParts } from '../../member/host.ts';
import { DEFAULT_WITHIN_MS } from '../../member/review/limits.ts';
import { KindReaders } from '../../records/kind-readers.ts';
import type { Schemas } from '../../records/schema.ts';
import type { RunningNode } from '../../validator/running-node.ts';
import { NO_MODEL_COPIES } from '../edges/models.ts';
import type { PlayParts } from '../reviews/play.ts';
import type { SimValidator } from '../validator.ts';
import { START_MS } from '../world.ts';
import { type History, LIMIT, type Payment, type Reviewers, type Step } from './history.ts';
import { LimitLaws, type Paid } from './laws.ts';
import {
  cardName,
  kindOf,
  LimitAgent,
  type LimitPolicy,
  type PolicyFiles,
  policyOf,
  recordOf,
  schemasOf,
  usedIn,
} from './policy.ts';

// All times are milliseconds.
/** The fourth law holds so long after the last fault. */
const CALM_MS = 90_000;
/** A client gives up on a process that does not answer for so long. */
const PATIENCE_MS = 8_000;
const RETRY_MS = 300;
const MAX_TRIES = 21;
/** The tries of the fifth law, and the first of its cards. */
const FAIR_TRIES = 3;
const FAIR_CARD = 100;
/** The outcome of a call that may be repeated. */
const AGAIN = 'AGAIN';

/** The time at which the last fault has ended, and clients have had time for their answers. */
function endMsOf({ steps }: History): number {
  return Math.max(0, ...steps.map((step) => step.atMs + ('forMs' in step ? step.forMs : 0))) + PATIENCE_MS;
}

export function playMsOf(history: History): number {
  return endMsOf(history) + CALM_MS + PATIENCE_MS;
}

export class LimitPlay {
  readonly #parts: PlayParts;
  readonly #history: History;
  readonly #laws = new LimitLaws();
  readonly #members: readonly SimValidator[];
  readonly #honest: readonly SimValidator[];
  readonly #payments = new Map<number, Payment>();
  /** The first id of each card that has got `YES`. */
  readonly #firstPaid = new Map<number, Paid>();
  /** Each member's policy on disk, its agent and its masks. */
  readonly #policies: LimitPolicy[] = [];
  readonly #agents: LimitAgent[] = [];
  readonly #schemas: Schemas[] = [];
  #files: PolicyFiles = { variant: 0, blocked: [] };
  #reloading: Promise<unknown> = Promise.resolve();

  constructor(parts: PlayParts, history: History) {
    this.#parts = parts;
    this.#history = history;
    this.#members = parts.stage.validators;
    const liars = history.has.liar ? Math.floor((this.#members.length - 1) / 3) : 0;
    this.#honest = this.#members.slice(0, this.#members.length - liars);
  }

  /** Call it before the validators start. */
  async schedule(): Promise<void> {
    const { stage, world, invariants } = this.#parts;
    for (const member of this.#members) {
      const schemas = await schemasOf(this.#history, member.index);
      this.#schemas.push(schemas);
      this.#policies.push(
        await policyOf(this.#history, schemas, this.#honest.includes(member) ? this.#files : undefined),
      );
      member.partsOf = (parts) => this.#partsOf(member, parts);
    }
    // The members stand in a ring, so each has another farthest one. Equal delays would seldom give each its own order.
    const { length } = this.#members;
    const hopsOf = (apart: number): number => Math.min(apart, length - apart);
    stage.lag((from, to) => (this.#history.farMs * hopsOf(Math.abs(from - to))) / (length >> 1), true);
    const at = (atMs: number, work: () => Promise<unknown>): void =>
      stage.at(atMs, () => void work().catch((error) => invariants.fail('SIM_CALL_FAILED', { error: String(error) })));
    for (const step of this.#history.steps) at(step.atMs, () => this.#take(step));
    // A case that only some members have approved could be ruled on during the check.
    at(endMsOf(this.#history), () => this.#answer('REJECT', () => true));
    let isChecked = false;
    at(endMsOf(this.#history) + CALM_MS, async () => {
      await this.#check();
      isChecked = true;
    });
    stage.at(world.settings.hostileMs, () => isChecked || invariants.fail('SIM_UNANSWERED', {}));
  }

  #partsOf({ index, life, disk }: SimValidator, { windows }: NodeParts): Partial<NodeParts> {
    const agent = new LimitAgent(this.#parts.stage, life, this.#policies[index]!);
    this.#agents[index] = agent;
    return {
      agent,
      policies: { agent, disk: disk.policies, models: NO_MODEL_COPIES },
      windows: {
        sets: () => agent.policy.windows ?? [],
        open: async () => ({ ...(await windows!.open()), flushMs: 3000 }),
      },
      ...(this.#history.has.reviews && {
        review: { [kindOf(this.#history)]: { withinMs: DEFAULT_WITHIN_MS, limit: 100 } },
      }),
    };
  }

  async #take(step: Step): Promise<unknown> {
    const { stage, world, invariants } = this.#parts;
    world.note(JSON.stringify(step));
    switch (step.act) {
      case 'pay':
        return this.#pay(step.payment, this.#members[step.member % this.#members.length]!, step.lifeMs);
      case 'import':
        return this.#import(step.payment);
      case 'approve':
        return this.#answer('APPROVE', ({ card, needsPerson }) => card === step.card && needsPerson === true, step);
      case 'report':
        return this.#report(step.card);
      case 'block':
        await this.#reload(() => ({ ...this.#files, blocked: [...this.#files.blocked, step.card] }));
        return this.#laws.stopped.set(step.card, { fromMs: world.elapsedMs, untilMs: Number.POSITIVE_INFINITY });
      case 'reload':
        return this.#reload(() => ({ ...this.#files, variant: step.variant }));
      case 'epoch':
        return stage.upgrade({ parameters: { ...invariants.committee.parameters, openMs: 2001 + (step.atMs % 100) } });
      case 'cut':
      case 'silence':
        return stage.cut(step.members, step.forMs, step.act === 'cut');
    }
    for (const member of this.#members.filter(({ index }) => step.members.includes(index))) {
      if (step.act === 'stop') stage.restart(member, step.forMs + member.index);
      else if (step.act === 'freeze') stage.freeze(member, step.forMs);
      else stage.crash(member, step.act, step.forMs + member.index);
    }
    return undefined;
  }

  /** Resolves with the answer, or with the code of a refusal. */
  #call<Answer>(
    { node, life }: SimValidator,
    send: (service: RunningNode['service']) => Answer,
  ): Promise<Awaited<Answer> | string> {
    const { promise, resolve, reject } = Promise.withResolvers<Awaited<Answer> | string>();
    this.#parts.world.clock.after(node === null ? 0 : PATIENCE_MS, () => resolve(AGAIN));
    const run = async (): Promise<void> => {
      try {
        const answer = await send(node!.service);
        if (!life.ended) resolve(answer);
      } catch (error) {
        if (!isPqError(error)) return reject(error);
        resolve(error.data.isTemporary || /^(NODE|WINDOWS)_/.test(error.code) ? AGAIN : error.code);
      }
    };
    if (node !== null) life.do(() => void run());
    return promise;
  }

  /** Repeats a call for a while, as the manual tells clients to. */
  async #insist<Answer>(
    call: (tries: number) => Promise<Answer | string>,
    maxTries = MAX_TRIES,
  ): Promise<Answer | string> {
    for (let tries = 0; ; tries++) {
      const answer = await call(tries);
      if (answer !== AGAIN || tries + 1 === maxTries) return answer;
      await this.#sleep(
        maxTries === MAX_TRIES ? RETRY_MS : pauseMs(tries + 1, this.#parts.stage.random.below(100) / 100),
      );
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.world.clock.after(ms, resolve));
  }

  /** Resolves with `act`, or with the code of a refusal. `lifeMs`: the time until the first attempt expires. */
  #pay(payment: Payment, member: SimValidator, lifeMs?: number, maxTries?: number): Promise<string> {
    const { world } = this.#parts;
    this.#payments.set(payment.n, payment);
    const salt = payment.key === 'with salt' ? new Uint8Array(SALT_BYTES).fill(payment.n) : undefined;
    const expiryMs =
      payment.key === undefined && !lifeMs ? undefined : Math.floor(world.clock.nowMs) + (lifeMs ?? 20_000);
    return this.#insist(async (tries) => {
      const options = { timeout: 5000, ...(tries === 0 && { salt, expiryMs }) };
      const answer = await this.#call(member, ({ records }) =>
        records.propose(recordOf(this.#history, payment), options),
      );
      world.note(
        `P${payment.n} at v${member.index}: ${typeof answer === 'string' ? answer : `${answer.act} ${answer.id}`}`,
      );
      if (typeof answer === 'string') return answer === AGAIN && payment.key === 'none' ? 'NOT_YET' : answer;
      if (answer.act === 'YES') this.#laws.told.add(answer.id);
      if (answer.act === 'YES' && !this.#firstPaid.has(payment.card))
        this.#firstPaid.set(payment.card, { ...payment, id: answer.id });
      const isOpen =
        answer.state !== 'FINAL' || answer.reason === 'TIMEOUT' || answer.reason === 'EPOCH' || hasCompeted(answer);
      return isOpen && payment.key !== 'none' ? AGAIN : answer.act;
    }, maxTries);
  }

  async #import(payment: Payment): Promise<void> {
    const rows = [{ record: recordOf(this.#history, payment), timeMs: START_MS + payment.atMs, reject: undefined }];
    const importAt = (member: SimValidator): Promise<unknown> =>
      this.#insist(() =>
        this.#call(member, (service) => service.importWindows(kindOf(this.#history), rows, payment.n + 1, '')),
      );
    await Promise.all(this.#members.map(importAt));
    this.#laws.imported.push(payment);
  }

  /** A person at each member answers the cases of some payments. */
  async #answer(
    answer: 'APPROVE' | 'REJECT',
    isChosen: (payment: Payment) => boolean,
    { among, members }: Reviewers = {},
  ): Promise<void> {
    const { world } = this.#parts;
    const { approvedMs } = this.#laws;
    const answerAt = async (member: SimValidator): Promise<void> => {
      const queue = await this.#call(member, ({ reviews }) => reviews.list({}));
      const cases = (typeof queue === 'string' ? [] : queue.cases)
        .map(({ id, record }) => ({ id, payment: this.#payments.get(Number(record!.data.n))! }))
        .filter(({ payment }) => isChosen(payment));
      const first = among === undefined ? 0 : member.index % cases.length;
      for (const { id, payment } of [...cases.slice(first), ...cases.slice(0, first)].slice(0, among)) {
        if (answer === 'APPROVE' && !approvedMs.has(payment.n)) approvedMs.set(payment.n, world.elapsedMs);
        const taken = await this.#call(member, ({ reviews }) => reviews.answer(id, answer, 'desk'));
        if (typeof taken !== 'string') world.counters.findings += 1;
      }
    };
    await Promise.all(this.#members.filter(({ index }) => members?.includes(index) ?? true).map(answerAt));
  }

  async #report(card: number): Promise<void> {
    const paid = this.#firstPaid.get(card);
    if (paid === undefined) return;
    this.#laws.stopped.set(card, { fromMs: Number.POSITIVE_INFINITY, untilMs: 0 });
    const reports = [{ which: paid.id, reject: true }];
    const [result] = await this.#call(this.#honest[0]!, ({ labels }) =>
      labels.reportMany(reports, { by: '', publish: true }, false),
    );
    if (typeof result !== 'object' || !('published' in result) || result.published.length === 0) return;
    this.#laws.stopped.set(card, { fromMs: this.#parts.world.elapsedMs, untilMs: paid.atMs + this.#history.overMs });
  }

  /** Changes the files of each honest member in turn, and reloads as `pq model reload` does. */
  #reload(change: () => PolicyFiles): Promise<unknown> {
    this.#reloading = this.#reloading.then(async () => {
      this.#files = change();
      for (const member of this.#honest) {
        const { index } = member;
        const next = await this.#parts.stage.holdTimeFor(policyOf(this.#history, this.#schemas[index]!, this.#files));
        this.#policies[index] = next;
        while (member.isUp && this.#agents[index]!.readers.policy.rulebook !== next.rulebook) {
          const agent = this.#agents[index]!;
          await this.#call(member, async ({ windows }) => {
            await windows.prepare(new KindReaders({ ...agent.readers.policy, ...next }));
            await agent.changeModels({ add: [], ...next });
          });
        }
      }
    });
    return this.#reloading;
  }

  async #check(): Promise<void> {
    const { world, invariants } = this.#parts;
    const kind = kindOf(this.#history);
    const { archive, records } = this.#honest[0]!.node!.service;
    const paid: Paid[] = [];
    for (const decision of [...archive.after({ commit: 0, position: 0 })].filter((each) => each.kind === kind)) {
      const { id, act } = await records.get(toHex(decision.decided.id));
      if (act === 'YES') paid.push({ ...this.#payments.get(Number(decision.record()!.data.n))!, id });
    }
    const fail = (breach: string): void => invariants.fail('SIM_LIMIT', { breach });
    for (const breach of this.#laws.breachesIn(this.#history, paid)) fail(breach);
    const cards = new Set(this.#payments.values().map(({ card }) => card));
    const rivals = this.#checkRivals(fail);
    if (this.#history.has.lateReviews) return rivals;
    const checkRest = async (card: number): Promise<void> => {
      const used = this.#laws.usedBy(card, paid, this.#history);
      for (const { index, node } of this.#honest) {
        const shown = usedIn(node!.service.windows.show(kind, { card: cardName(card) }));
        if (shown !== used) fail(`law 4: v${index} shows ${shown} for card ${card}, which has paid ${used}`);
        world.counters.windowValues += 1;
      }
      if (used >= LIMIT || this.#laws.stopped.has(card)) return;
      const rest = { n: -card, card, amount: LIMIT - used, atMs: Math.floor(world.elapsedMs) };
      const answer = await this.#pay(rest, this.#honest[card % this.#honest.length]!);
      if (answer !== 'YES') fail(`law 4: card ${card} cannot pay its rest of ${rest.amount}: ${answer}`);
    };
    await Promise.all([rivals, ...Array.from(cards, checkRest)]);
  }

  /** The fifth law. The last member sends impossible payments for two new cards, which only a liar's veto lets through. */
  async #checkRivals(fail: (breach: string) => void): Promise<void> {
    const { world, stage } = this.#parts;
    let n = -1000;
    const pay = (card: number, amount: number, member: SimValidator, tries = FAIR_TRIES): Promise<string> =>
      this.#pay(
        { n: --n, card: FAIR_CARD + card, amount, atMs: Math.floor(world.elapsedMs) },
        member,
        undefined,
        tries,
      );
    const payAll = (card: number, amounts: number[]): Promise<string[]> =>
      Promise.all(amounts.map((amount) => pay(card, amount, stage.random.pick(this.#honest))));
    let isOver = false;
    const paying = Promise.all([
      payAll(0, [600]).then(async (first) => [...first, ...(await payAll(0, [20, 20]))]),
      this.#sleep(stage.random.below(500)).then(() => payAll(1, [600, 600])),
      payAll(2, [600, 600, 600]),
    ]).finally(() => {
      isOver = true;
    });
    while (!isOver) {
      // After the first payment, 500 is impossible too.
      void pay(
        0,
        this.#firstPaid.has(FAIR_CARD) ? stage.random.pick([500, 5 * LIMIT]) : 5 * LIMIT,
        this.#members.at(-1)!,
        1,
      );
      void pay(1, 5 * LIMIT, this.#members.at(-1)!, 1);
      await this.#sleep(50 + 2 * this.#history.farMs);
    }
    const [fitting, ...competing] = await paying;
    if (fitting.some((answer) => answer !== 'YES')) fail(`law 5: payments that fit have got ${fitting}`);
    for (const answers of competing)
      if (answers.filter((answer) => answer === 'YES').length !== 1)
        fail(`law 5: competing payments have got ${answers}`);
  }
}
