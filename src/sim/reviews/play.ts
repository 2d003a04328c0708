/**
 * Everything that users do around reviews: clients send records, copies and rivals, people answer cases, one member lies, and a program
 * follows the decisions. This folder may import what the rest of the simulator may, and the library's verifier and follower.
 */
import { SALT_BYTES } from '../../app/record-format.ts';
import { toHex } from '../../common/bytes.ts';
import { previousFindingsIn } from '../../member/review/finding-log.ts';
import type { Callers } from '../callers.ts';
import type { AnswerRules } from '../rules/answer-rules.ts';
import type { Invariants } from '../rules/invariants.ts';
import { type Loan, ReviewRules } from '../rules/review-rules.ts';
import type { ReviewSettings } from '../settings.ts';
import type { Stage } from '../stage.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import { Follower } from './follower.ts';
import { LyingMember, sendFalseNotices } from './lying-member.ts';
import { queueAt } from './queue.ts';
import { PAYEES, ScreeningPlay } from './screening.ts';

/** Milliseconds between two visits of people to a queue, and between two looks at something that must happen first. */
const VISIT_MS = 120;
const LOOK_MS = 50;
/** Where lists change, people answer this share of their usual cases, so that findings grow old. */
const SLOW_DESK = 0.25;
/** The first votes that records get, by member: a approves, r rejects, - abstains, and ? does either of a and - each time. */
const VOTES = ['----', '----', 'aa--', 'aa--', '-aa-', 'a-r-', '???-', '????', 'aaaa', 'rrrr'];

export interface PlayParts {
  readonly world: SimWorld;
  readonly stage: Stage;
  readonly callers: Callers;
  readonly answers: AnswerRules;
  readonly invariants: Invariants;
}

export class ReviewPlay {
  readonly rules: ReviewRules;
  readonly #parts: PlayParts;
  readonly #settings: ReviewSettings;
  /** The process that runs each member now. */
  readonly #members: SimValidator[];
  readonly #liar: LyingMember | undefined;
  readonly #follower: Follower;
  readonly #screening: ScreeningPlay | undefined;
  /** Clients that have no last answer yet. */
  #waiting = 0;
  #serial = 0;

  constructor(parts: PlayParts, settings: ReviewSettings) {
    const { world, stage, answers, invariants } = parts;
    this.#parts = parts;
    this.#settings = settings;
    this.#members = stage.validators.slice(0, world.settings.validators);
    const lying = settings.liar === 'none' || settings.liar === 'notices' ? undefined : this.#members.at(-1);
    this.#liar = lying && new LyingMember(world, lying, () => parts.callers.nextExpiryMs());
    this.rules = new ReviewRules(world, invariants, lying?.index);
    this.#follower = new Follower(world, invariants, this.#members, lying?.index);
    this.#screening = settings.isScreened ? new ScreeningPlay(parts) : undefined;
    answers.onAnswer = (call, outcome) => this.rules.answered(call, outcome);
  }

  /** The process of each member. The list changes when a member gets new keys. */
  get members(): readonly SimValidator[] {
    return this.#members;
  }

  /** The honest members' processes. */
  get honest(): SimValidator[] {
    return this.#liar === undefined ? this.#members : this.#members.slice(0, -1);
  }

  /** True when every client has its last answer, no case is open, and the follower has caught up. */
  get isDone(): boolean {
    const isIdle = this.honest.every((member) => queueAt(member)?.open === 0);
    return this.#waiting === 0 && isIdle && this.#follower.hasAllOf(this.honest[0]!);
  }

  describeWaiting(): unknown {
    const open = this.honest.map((member) => queueAt(member)?.cases.map(({ id, finding }) => [id, finding]));
    return { clients: this.#waiting, open, followed: this.#follower.rows.length };
  }

  /** Await it before the virtual clock runs. */
  prepare(): Promise<void> | undefined {
    return this.#screening?.prepare(this.#members);
  }

  /** Call it before the validators start. The users come when reviews have begun. */
  async start(): Promise<void> {
    const { world } = this.#parts;
    const random = world.streams.callers;
    this.#waiting += 1;
    while (!this.honest.some((member) => queueAt(member)?.kinds.length)) await this.#sleep(LOOK_MS);
    this.#follower.start();
    if (this.#settings.liar === 'fills') this.#liar!.fill(this.#settings.limit, () => this.#loan('----', 'ignored'));
    const sendingMs = Math.max(1, (world.settings.hostileMs - world.elapsedMs) / 2);
    for (let i = 0; i < this.#settings.records; i++) {
      const loan = this.#loan(random.pick(VOTES), random.pick(['good', 'good', 'bad', 'bad', 'ignored']));
      const { key: _, ...keyless } = loan;
      const delayMs = random.below(sendingMs);
      if (random.chance(0.2)) this.#send(keyless, delayMs);
      else {
        this.#send(loan, delayMs);
        if (random.chance(0.4)) this.#send(loan, delayMs + random.below(30));
        if (random.chance(0.4)) this.#sendRival(loan, random.pick(VOTES), delayMs + random.below(sendingMs));
      }
    }
    if (this.#settings.newKeys !== undefined) void this.#replaceKeys(this.#settings.newKeys);
    this.#waiting -= 1;
    for (; world.isHostile; await this.#sleep(VISIT_MS)) {
      this.#visit(random.below(this.honest.length));
      this.#liar?.act();
      if (this.#settings.liar !== 'none') sendFalseNotices(this.#members.at(-1)!);
    }
  }

  /** Call it when the network is quiet. Checks the follower, and then every answer of every honest member. */
  check(): Promise<void> {
    this.#follower.check(this.honest[0]!);
    return this.rules.checkAll(this.honest);
  }

  #loan(votes: string, truth: Loan['data']['truth']): Loan {
    // A process with new keys has the models of the member that it replaces.
    const ofAll = votes + votes[this.#settings.newKeys?.member ?? 0]!;
    const payee = this.#screening && { payee: this.#parts.world.streams.callers.pick(PAYEES) };
    const data = { votes: ofAll, truth, serial: ++this.#serial, ...payee };
    return { kind: 'loan', key: `loan ${this.#serial}`, data };
  }

  #sendRival({ key }: Loan, votes: string, delayMs: number): void {
    this.#send({ ...this.#loan(votes, this.#parts.world.streams.callers.pick(['good', 'bad'])), key: key! }, delayMs);
  }

  #send(loan: Loan, delayMs: number): void {
    this.#waiting += 1;
    void this.#sleep(delayMs)
      .then(() => this.#client(loan))
      .then(() => this.#waiting--);
  }

  /** One client, which acts as the manual says: it asks again or repeats its call until it has a yes or a no. It may reconsider a no. */
  async #client(loan: Loan, reconsider = false): Promise<void> {
    const { world, callers } = this.#parts;
    const random = world.streams.callers;
    let id: string | undefined;
    for (let isFirst = true; ; isFirst = false) {
      const at = random.pick(this.honest);
      const asks = id !== undefined && (loan.key === undefined || random.chance(0.7));
      const made = {
        salt: Uint8Array.from({ length: SALT_BYTES }, () => random.below(256)),
        expiryMs: callers.nextExpiryMs(),
      };
      if (!asks && at.node !== null) this.#liar?.copy(loan, made);
      const outcome = await (asks
        ? callers.get(at, loan, id)
        : callers.propose(at, loan, { ...made, reconsider: reconsider && isFirst }));
      const mustRepeat =
        outcome?.review?.state === 'QUEUE_FULL' || (outcome?.decision === 'EXPIRED' && !outcome.review);
      // A proposal that no commit holds is known only to its node.
      id = mustRepeat || (outcome === undefined && random.chance(0.2)) ? undefined : (outcome?.id ?? id);
      if (outcome?.act === 'YES' || (outcome === undefined && this.rules.isTaken(loan))) return;
      if (outcome?.act === 'NO' && !mustRepeat) break;
      await this.#sleep(world.isHostile ? random.between(100, 600) : 2_000);
    }
    if (loan.key !== undefined && !reconsider && world.isHostile && random.chance(0.6)) await this.#client(loan, true);
  }

  /** People look at the queue of one member. They answer some cases, mostly by the truth, and change some earlier answers. */
  #visit(member: number): void {
    const { world } = this.#parts;
    const random = world.streams.callers;
    const { node, life } = this.#members[member]!;
    if (node === null) return;
    life.do(() => {
      for (const shown of queueAt(this.#members[member]!)?.cases ?? []) {
        const loan = shown.record as Loan;
        this.rules.shown(member, shown);
        const chance = (shown.finding?.source === 'PERSON' ? 0.1 : 0.6) * (this.#screening ? SLOW_DESK : 1);
        if (loan.data.truth === 'ignored' || !random.chance(chance)) continue;
        const answer = (loan.data.truth === 'good') !== random.chance(0.1) ? 'APPROVE' : 'REJECT';
        const given = this.rules.giving(member, shown, answer);
        world.counters.findings += 1;
        const overrule = answer === 'APPROVE' ? this.#screening?.approving(member, shown) : undefined;
        node.service.reviews.answer(shown.id, answer, 'desk', { overrule }).then(
          () => life.ended || given.acknowledge(),
          () => life.ended || given.withdraw(),
        );
        // A rival that the models approve may come between the ruling and the claim.
        if (answer === 'APPROVE' && loan.key && random.chance(0.1)) this.#sendRival(loan, 'aaaa', random.below(400));
      }
    });
  }

  /** Gives a member new keys. Its new home reads the findings of the old one, unless that one is lost. */
  async #replaceKeys({ member, atMs, isHomeLost }: NonNullable<ReviewSettings['newKeys']>): Promise<void> {
    const { world, stage, invariants } = this.#parts;
    const [old, successor] = [this.#members[member]!, stage.validators.at(-1)!];
    const keyOf = ({ index }: SimValidator): string => toHex(world.seats[index]!.publicKey);
    this.#waiting += 1;
    await this.#sleep(atMs - world.elapsedMs);
    for (let looks = 0; toHex(invariants.committee.validators[member]!.publicKey) !== keyOf(successor); looks++) {
      if (looks % 40 === 0) stage.rotate(old, successor);
      await this.#sleep(LOOK_MS);
    }
    await this.#sleep(world.streams.callers.below(600));
    old.crash('kill');
    successor.crash('kill');
    if (isHomeLost) this.rules.forget(member);
    else successor.previousFindings = previousFindingsIn(old.disk.openStore(old.life), keyOf(old), world.clock.nowMs);
    this.#members[member] = successor;
    stage.start(successor);
    this.#waiting -= 1;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.world.clock.after(ms, resolve));
  }
}
