/** The real agents, rules, windows and masks by which simulated members keep a limit. */
import { Agent } from '../../agent/agent.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import type { SeenWindows } from '../../node/drive/judge.ts';
import { Mask } from '../../records/mask.ts';
import { maskedSchemaOf } from '../../records/masked-schema.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { Rulebook } from '../../records/rules/rulebook.ts';
import { type Schemas, schemaOf } from '../../records/schema.ts';
import type { Limit } from '../../records/windows/declared-limits.ts';
import { type WindowSet, windowSetOf } from '../../records/windows/window-set.ts';
import { openRules } from '../../validator/policy/rules.ts';
import type { Life } from '../life.ts';
import type { Stage } from '../stage.ts';
import { START_MS } from '../world.ts';
import { type History, LIMIT, type Payment, SPELLINGS } from './history.ts';

/** The virtual time of an opinion, and a budget that no real machine uses up. Milliseconds. */
const JUDGING_MS = 1;
const ENDLESS_MS = 3_600_000;
/** A day begins in this zone so long after the start. Clients' clocks are ahead, so that they reach it at the history's midnight. */
const MIDNIGHT_MS = 40_000;
const ZONE = `-${new Date(START_MS + MIDNIGHT_MS).toISOString().slice(11, 16)}`;

export interface LimitPolicy {
  readonly rulebook: Rulebook;
  readonly windows: readonly WindowSet[];
  readonly schemas: Schemas;
  /** Present if users' code keeps the limit. */
  readonly code?: 'check' | 'module' | undefined;
}

/**
 * A member's files. Each variant states the same limit: 1 under another name, and 2 beside a further window. If the limit is declared, 1
 * has a rule in its place or needs a new window, and 2 has another text for the maximum.
 */
export interface PolicyFiles {
  readonly variant: number;
  readonly blocked: readonly number[];
}

export const kindOf = ({ has }: History): string => (has.masks ? 'masked.card' : 'card');
export const cardName = (card: number, spelling = 0): string => `${SPELLINGS[spelling]}${card}`;

export function recordOf(history: History, payment: Payment): JsonRecord {
  const { n, card, amount, atMs, paidMs, needsPerson, key, spelling } = payment;
  const aheadMs = MIDNIGHT_MS - (history.midnightMs ?? MIDNIGHT_MS);
  const timeOf = (ms: number): string => new Date(START_MS + aheadMs + ms).toISOString();
  const data = {
    n,
    ...(spelling !== 'none' && { card: cardName(card, spelling) }),
    amount,
    manual: needsPerson ? 1 : 0,
    time: timeOf(atMs),
    ...(paidMs !== undefined && { paid: timeOf(paidMs) }),
  };
  return { kind: kindOf(history), ...(key !== 'none' && { key: `P${n}` }), data };
}

export async function schemasOf(history: History, member: number): Promise<Schemas> {
  if (!history.has.masks) return new Map();
  const kind = kindOf(history);
  const number = { type: 'number' };
  const text = { type: 'string' };
  const properties = {
    n: number,
    amount: number,
    manual: number,
    time: text,
    ...(history.isDeclared && { paid: text }),
    card: text,
  };
  const declared = Object.keys(properties);
  const fields = { open: declared.slice(0, -1), shared: ['card'], exact: ['card'], key: 'shared' as const };
  const mask = new Mask(kind, fields, Buffer.alloc(32, member), Buffer.alloc(32, 255), declared);
  return new Map([[kind, await maskedSchemaOf(await schemaOf({ type: 'object', properties }), mask)]]);
}

/** Without `files`, it is the policy of a liar, who approves everything. */
export async function policyOf(history: History, schemas: Schemas, files?: PolicyFiles): Promise<LimitPolicy> {
  const { variant = 0, blocked = [] } = files ?? {};
  const kind = kindOf(history);
  const group = { by: 'card', over: `${history.overMs / 1000}s` };
  const { shape = 'rule' } = history;
  const isCode = shape === 'check' || shape === 'module';
  const spent = variant === 1 && !isCode ? 'spent_again' : 'spent';
  const declared = declaredLimitOf(history, variant);
  const limits = declared ? { [kind]: [declared] } : {};
  const all = {
    ...(!declared && { [spent]: { ...group, value: 'sum(amount)', only: 'approved' } }),
    frauds: { ...group, value: 'reported' },
    ...(variant === 2 && { tries: { ...group, value: 'count' } }),
  };
  const windows = [await windowSetOf({ kind, time: 'time', late: '2min', windows: all }, limits)];
  const limit = {
    rule: `${spent} + amount > ${LIMIT}`,
    ratio: `(${spent} + amount) / ${LIMIT} > 1`,
    'rule with a gap': `(has(${spent}) ? ${spent} : 0) + amount > ${LIMIT}`,
    check: [],
    module: [],
  }[shape];
  const stopping = [declared ? [] : limit, 'has(card) && (frauds > 0 || card in blocked)'].flat();
  const honest = [
    ...stopping.map((when) => ({ when, verdict: history.verdict })),
    { when: 'manual == 1', verdict: 'review' as const },
  ];
  const rules = { [kind]: [...(files ? honest : []), { otherwise: 'approve' as const }] };
  const entries = [999, ...blocked].flatMap((card) => SPELLINGS.map((_, spelling) => cardName(card, spelling)));
  const lists = { blocked: { entries, holds: 'ids', match: 'exact' } } as const;
  const { rulebook } = await openRules({ rules, lists, ...(files && { limits }) }, {}, windows, schemas);
  return { rulebook, windows, schemas, code: files && isCode ? shape : undefined };
}

function declaredLimitOf({ isDeclared, midnightMs, overMs }: History, variant: number): Limit | undefined {
  if (!isDeclared) return undefined;
  const limit = { name: 'daily', by: ['card'], sum: 'amount', max: variant === 2 ? `2 * ${LIMIT / 2}` : `${LIMIT}` };
  if (midnightMs === undefined) return variant === 1 ? undefined : { ...limit, over: `${overMs / 1000}s` };
  const refunds = { when: 'has(paid)', paid: 'paid' };
  return { ...limit, per: 'day', zone: ZONE, refunds, ...(variant === 1 && { sum: 'amount * 1' }) };
}

/** The amount that a member counts against a card's limit. */
export function usedIn({ set, values }: SeenWindows): number {
  const named = (name: RegExp): unknown => values[set.windows.findIndex((window) => name.test(window.name))];
  return Number(named(/^(?:spent|limit_daily$)/)) - Number(named(/_freed$/) ?? 0);
}

/** It answers after a fixed virtual time, so a busy machine cannot change a run. */
export class LimitAgent extends Agent {
  readonly #stage: Stage;
  readonly #life: Life;

  constructor(stage: Stage, life: Life, policy: LimitPolicy) {
    super();
    this.#stage = stage;
    this.#life = life;
    this.addModule('others', { verdict: 'approve', weight: 1 }, [PAYMENT_DATA, 'protocol/upgrade']);
    const kinds = policy.rulebook.kinds;
    const fits = ({ data }: ProposalData): boolean => Number(data.spent) + Number(data.amount) <= LIMIT;
    if (policy.code === 'check') this.addCheck('limit', fits, kinds, { windows: ['spent'] });
    if (policy.code === 'module')
      this.addModule('limit', (item) => ({ verdict: fits(item) ? 'approve' : 'reject', weight: 1 }), kinds, {
        windows: ['spent'],
      });
    this.use(policy);
  }

  override objectorsOf(item: ProposalData, owner: number): Promise<string[] | undefined> {
    return this.#stage.holdTimeFor(super.objectorsOf(item, owner, ENDLESS_MS));
  }

  override async opine(items: readonly ProposalData[], limitMs?: number, owner?: number): ReturnType<Agent['opine']> {
    const opining = this.#stage.holdTimeFor(super.opine(items, limitMs, owner, ENDLESS_MS));
    await new Promise<void>((done) => this.#stage.at(this.#stage.elapsedMs + JUDGING_MS, () => this.#life.do(done)));
    const opinion = await opining;
    return opinion && { ...opinion, workMs: 0 };
  }
}
