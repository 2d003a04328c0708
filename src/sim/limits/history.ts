/** Draws what happens to some cards that have a limit. A history is a list of steps, so it shrinks when steps are deleted. */
import type { SeededRandom } from '../random.ts';

/** A card may pay so much in its window. */
export const LIMIT = 1000;
/** The ways to begin the name of a card. */
export const SPELLINGS = ['C', 'c', 'c ', '0C-', 'C.'];
/** The ways to write the limit. Only a veto binds a review, so the last two are for histories without cases. */
const SHAPES = ['rule', 'ratio', 'rule with a gap', 'check', 'module'] as const;
/** The cards of a scene share its rounds and its faults. */
const CARDS = 4;
/** The share of histories with each feature. With all of them at once, one failure would hide the others. */
const FEATURES = {
  repeats: 0.4,
  reviews: 0.4,
  lateReviews: 0.12,
  imports: 0.15,
  stops: 0.3,
  reloads: 0.3,
  kills: 0.45,
  outages: 0.35,
  epochs: 0.2,
  masks: 0.15,
  liar: 0.3,
  negatives: 0.25,
  spellings: 0.25,
};

export interface Payment {
  readonly n: number;
  readonly card: number;
  readonly amount: number;
  /** Its stated time, since the start of the run. All times here are milliseconds. */
  readonly atMs: number;
  readonly needsPerson?: boolean;
  /** Present in a refund: the time of its payment. */
  readonly paidMs?: number;
  /** The number of a way to write its card. Default: 0. With `none`, the record lacks its card. */
  readonly spelling?: number | 'none';
  /** `none`: each sending is a payment of its own. `with salt`: sendings at the same time have the same id. */
  readonly key?: 'none' | 'with salt' | undefined;
}

/** By default, the person at each member answers all cases in their order. */
export interface Reviewers {
  readonly members?: readonly number[];
  /** Each person answers so many cases, and begins with another one. */
  readonly among?: number;
}

export type Action =
  | { readonly act: 'pay'; readonly payment: Payment; readonly member: number; readonly lifeMs?: number | undefined }
  | { readonly act: 'import'; readonly payment: Payment }
  | { readonly act: 'report' | 'block'; readonly card: number }
  | ({ readonly act: 'approve'; readonly card: number } & Reviewers)
  | { readonly act: 'reload'; readonly variant: number }
  | {
      readonly act: 'kill' | 'power' | 'stop' | 'freeze' | 'cut' | 'silence';
      readonly members: number[];
      readonly forMs: number;
    }
  | { readonly act: 'epoch' };

export type Step = Action & { readonly atMs: number };

export interface History {
  readonly has: Readonly<Record<keyof typeof FEATURES, boolean>>;
  readonly verdict: 'veto' | 'reject';
  readonly shape?: (typeof SHAPES)[number];
  /** True if the setting `limits` states the limit, in place of {@link shape}. */
  readonly isDeclared?: boolean;
  /** Present if that limit is for a calendar day, and takes refunds: the stated time at which the second day begins. */
  readonly midnightMs?: number;
  readonly overMs: number;
  /** The delay between the members that are farthest apart. */
  readonly farMs: number;
  readonly steps: readonly Step[];
}

export function drawHistory(random: SeededRandom, members: number): History {
  const has = Object.fromEntries(Object.entries(FEATURES).map(([name, share]) => [name, random.chance(share)]));
  has.reviews ||= has.lateReviews!;
  // The simulated disk keeps no imported rows, from which a new window would fill itself.
  has.imports &&= !has.reloads && !has.masks && !has.lateReviews;
  // A mask with `exact` gives each spelling its own pseudonym.
  has.spellings &&= !has.masks;
  const writer = new SceneWriter(random, members, has as History['has']);
  for (let scene = 0; scene < 2; scene++) writer.addScene(scene * CARDS + 1);
  const verdict = has.reviews || random.chance(0.5) ? 'veto' : 'reject';
  const farMs = random.pick([10, 40, 80]);
  if (has.reviews && has.kills) writer.addRestartAfterRuling(2 * CARDS + 1, farMs);
  if (random.chance(0.3)) writer.addWithoutCard();
  return {
    has: has as History['has'],
    verdict,
    shape: random.pick(has.reviews ? SHAPES.slice(0, -2) : SHAPES),
    overMs: has.lateReviews ? 120_000 : 86_400_000,
    farMs,
    steps: writer.steps.toSorted((a, b) => a.atMs - b.atMs),
  };
}

/** A history whose limit is declared. Most of them have refunds, and a midnight among the payments of their first scene. */
export function withDeclaredLimit(random: SeededRandom, history: History, members: number): History {
  const declared = { ...history, shape: 'rule', isDeclared: true } as const;
  if (history.has.lateReviews || random.chance(0.3)) return declared;
  const steps = [...history.steps];
  let n = 1000;
  for (const step of history.steps) {
    if (step.act !== 'pay' || step.payment.card === 0 || random.chance(0.7)) continue;
    const { card, amount, atMs: paidMs } = step.payment;
    // A refund may be repeated, or larger than its payment. Another payment wants its room at once.
    for (const refund of [random.pick([amount, -amount, 5 * LIMIT]), random.pick([amount, 0]), 0]) {
      const atMs = step.atMs + random.pick([0, 50, 700, 750, 1500]);
      const payment = { n: ++n, card, atMs, ...(refund === 0 ? { amount: 600 } : { amount: refund, paidMs }) };
      steps.push({ act: 'pay', atMs, payment, member: random.below(members) });
      // A liar's payment may break the limit at some members, and fit at those that have counted the refund.
      if (history.has.liar && refund !== 0)
        steps.push({ act: 'pay', atMs, payment: { n: ++n, card, atMs, amount: LIMIT - 300 }, member: members - 1 });
    }
  }
  return { ...declared, midnightMs: random.pick([0, 1501, 2000, 2600]), steps: steps.sort((a, b) => a.atMs - b.atMs) };
}

class SceneWriter {
  readonly steps: Step[] = [];
  readonly #random: SeededRandom;
  readonly #members: number[];
  readonly #has: History['has'];
  #startMs = 1500;
  #serial = 0;

  constructor(random: SeededRandom, members: number, has: History['has']) {
    this.#random = random;
    this.#members = [...Array(members).keys()];
    this.#has = has;
  }

  addScene(firstCard: number): void {
    const random = this.#random;
    const has = this.#has;
    const answerMs = has.lateReviews && firstCard === 1 ? 900_000 : 2000;
    const cards = Array.from({ length: CARDS }, (_, i) => firstCard + i);
    for (const card of cards) this.#addPlot(card, answerMs);
    // Old buckets are deleted by commit time, which stands still without records.
    if (answerMs > 100_000) this.#pay(answerMs - 80_000, 0, 1);
    const faultMs = has.reviews && random.chance(0.7) ? answerMs + random.below(900) : random.below(400);
    const endMs = faultMs + this.#addFault(faultMs);
    // Clients go on sending while a fault ends.
    if (endMs > faultMs) for (const card of cards) this.#pay(endMs + random.between(-500, 500), card, 600);
    this.#startMs += Math.max(endMs, answerMs) + 2500;
  }

  /** All members die between a ruling and the moment in which its record takes its key. A random fault seldom meets that gap. */
  addRestartAfterRuling(card: number, farMs: number): void {
    const killMs = 1140 + farMs * this.#random.between(2, 5);
    this.#add(0, { act: 'pay', payment: { ...this.#payment(0, card, 600), needsPerson: true }, member: 0 });
    this.#add(1000, { act: 'approve', card });
    this.#add(killMs, { act: 'kill', members: this.#members, forMs: 100 });
    this.#pay(killMs + 110, card, 600);
  }

  /** This payment alone exceeds the limit. */
  addWithoutCard(): void {
    const payment = { ...this.#payment(0, 0, 5 * LIMIT), spelling: 'none' as const };
    this.#add(0, { act: 'pay', payment, member: this.#random.pick(this.#members) });
  }

  /** `answerMs`: the time at which people answer the card's case. */
  #addPlot(card: number, answerMs: number): void {
    const random = this.#random;
    const has = this.#has;
    const plots = ['pair', 'crowd', 'crowd', has.repeats && 'copies', has.reviews && 'case', has.stops && 'stop'];
    if (has.reviews) plots.push('cases', 'cases');
    const plot = has.reviews && card % CARDS === 1 ? 'case' : random.pick(plots.filter(Boolean));
    if (has.imports && random.chance(0.5)) this.#add(-600, { act: 'import', payment: this.#payment(-5000, card, 300) });
    if (has.negatives && random.chance(0.5)) this.#pay(random.pick([-400, 0, 200]), card, -5000);
    if (plot === 'cases') this.#addCases(card, answerMs);
    if (plot === 'pair') for (const ms of [0, random.pick([0, 20, 100, 300])]) this.#pay(ms, card, 600);
    if (plot === 'crowd') this.#addCrowd(card);
    if (plot === 'copies') this.#addCopies(card);
    if (plot === 'case' || plot === 'stop') this.#addCase(card, answerMs, plot === 'stop' || random.chance(0.2));
  }

  /** Three of these payments fit. Each member gets one, or several in an order of its own. */
  #addCrowd(card: number): void {
    const key = this.#has.repeats ? this.#random.pick([undefined, 'with salt'] as const) : undefined;
    const payments = this.#members.map(() => ({ ...this.#payment(0, card, 330), key }));
    const each = this.#has.repeats ? this.#random.pick([1, 3]) : 1;
    for (const member of this.#members)
      for (let i = 0; i < each; i++)
        this.#add(0, { act: 'pay', payment: payments[(member + i) % payments.length]!, member });
  }

  /** Three of these payments fit, and all wait for people. These approve them at once, each in an order of their own. */
  #addCases(card: number, answerMs: number): void {
    const random = this.#random;
    for (const member of this.#members.slice(0, 4)) {
      const payment = { ...this.#payment(300 * member, card, 300), needsPerson: true };
      this.#add(300 * member, { act: 'pay', payment, member });
    }
    this.#add(answerMs, { act: 'approve', card, among: random.pick([3, 3, 4]) });
    if (random.chance(0.4)) this.#pay(answerMs + random.below(600), card, 300);
  }

  /** One payment is sent twice, and one of its ids may expire. Another payment follows. */
  #addCopies(card: number): void {
    const random = this.#random;
    const payment = { ...this.#payment(0, card, 600), key: random.pick([undefined, undefined, 'none'] as const) };
    const againMs = random.pick([0, 30, 100, 600]);
    for (const ms of [0, againMs]) {
      const lifeMs = random.pick([undefined, 60, 150, 400]);
      this.#add(ms, { act: 'pay', payment, member: random.pick(this.#members), lifeMs });
    }
    this.#pay(againMs + random.below(500), card, 600);
  }

  /** A payment waits for people, while the card pays on, is reported or is blocked. */
  #addCase(card: number, answerMs: number, isStopped: boolean): void {
    const random = this.#random;
    const payment = { ...this.#payment(0, card, 600), needsPerson: this.#has.reviews };
    if (isStopped) this.#pay(-400, card, 100);
    this.#add(0, { act: 'pay', payment, member: random.pick(this.#members) });
    if (isStopped) this.#add(600, { act: random.pick(['report', 'block'] as const), card });
    else if (random.chance(0.4)) this.#pay(1000, card, 600);
    if (this.#has.reviews) this.#add(answerMs, { act: 'approve', card });
    this.#pay(answerMs + random.below(1500), card, isStopped ? 100 : 600);
  }

  /** Returns the time for which it lasts. */
  #addFault(ms: number): number {
    const random = this.#random;
    const has = this.#has;
    if (has.epochs) this.#add(ms + random.between(-200, 200), { act: 'epoch' });
    if (has.reloads) this.#add(ms + random.between(-200, 200), { act: 'reload', variant: 1 + random.below(2) });
    const acts = [
      ...(has.kills ? (['kill', 'power', 'stop'] as const) : []),
      ...(has.outages ? (['cut', 'silence', 'freeze'] as const) : []),
    ];
    if (acts.length === 0 || random.chance(0.2)) return 0;
    const act = random.pick(acts);
    const isCut = act === 'cut' || act === 'silence';
    const half = this.#members.slice(0, Math.ceil(this.#members.length / 2));
    const members = random.pick([[random.pick(this.#members)], half, isCut ? half : this.#members]);
    const forMs = random.pick(isCut || act === 'freeze' ? [300, 3000, 65_000, 65_000] : [100, 700, 30_000]);
    this.#add(ms, { act, members, forMs });
    return forMs;
  }

  #pay(ms: number, card: number, amount: number): void {
    this.#add(ms, { act: 'pay', payment: this.#payment(ms, card, amount), member: this.#random.pick(this.#members) });
  }

  #payment(ms: number, card: number, amount: number): Payment {
    const spelling = this.#has.spellings && { spelling: this.#random.below(SPELLINGS.length) };
    return { n: ++this.#serial, card, amount, atMs: Math.round(this.#startMs + ms), ...spelling };
  }

  #add(ms: number, action: Action): void {
    this.steps.push({ atMs: Math.round(this.#startMs + ms), ...action });
  }
}

/** Deletes runs of steps, and then single steps, for as long as the history still fails. */
export async function shrunk(history: History, fails: (smaller: History) => Promise<boolean>): Promise<History> {
  let { steps } = history;
  for (let size = steps.length >> 1; size >= 1; size >>= 1) {
    for (let at = Math.floor((steps.length - 1) / size) * size; at >= 0; at -= size) {
      const fewer = steps.toSpliced(at, size);
      if (await fails({ ...history, steps: fewer })) steps = fewer;
    }
  }
  return { ...history, steps };
}
