/** The reasons of a validator, for people. */

import { harmless, plural, shorten } from '../../common/format.ts';
import { table } from './table.ts';
import type { Terminal } from './terminal.ts';
import { type JsonWindow, windowLines } from './windows.ts';

/** A longer value of a field is cut. */
const MAX_VALUE_LENGTH = 40;
const NOT_COUNTED =
  'No vote of this validator was counted for this record. The voting ended before its vote arrived, which is usual when the other votes are enough.';

export interface JsonField {
  readonly field: string;
  readonly value: string;
  readonly effect: number;
  readonly absent?: boolean;
  readonly code?: string;
  readonly text?: string;
}

/** The value of a field, for people. */
export function valueText({ value, absent }: JsonField): string {
  return absent === true ? 'absent' : shorten(value, MAX_VALUE_LENGTH);
}

/** Up to three fields that speak for rejection, the strongest first. */
export function adverseFields({ fields = [], contributions = fields }: JsonReasons): JsonField[] {
  return contributions.filter(({ effect }) => effect > 0).slice(0, 3);
}

/** `ExplainResponse` of the API's schema in its JSON form, which leaves out zeros and empty lists. */
export interface JsonReasons {
  readonly verdict: string;
  readonly vote?: string;
  readonly changed?: boolean;
  readonly unrecorded?: boolean;
  readonly p?: number;
  readonly approveBelow: number;
  readonly rejectAbove: number;
  readonly models?: readonly { readonly name: string; readonly p?: number; readonly reason?: string }[];
  readonly forests?: {
    readonly rarity: number;
    readonly approveBelow: number;
    readonly rejectAbove: number;
    readonly isLeading?: boolean;
    readonly members: readonly { readonly member?: string; readonly isOwn?: boolean; readonly rarity: number }[];
  };
  readonly modules?: readonly {
    readonly name: string;
    readonly verdict: string;
    readonly weight?: number;
    readonly reason?: string;
    /** The condition of a rule. */
    readonly rule?: string;
    readonly isCheck?: boolean;
  }[];
  readonly fields?: readonly JsonField[];
  readonly contributions?: readonly JsonField[];
  readonly windows?: readonly JsonWindow[];
  readonly policy?: {
    readonly id: string;
    readonly fromTime: string;
    readonly untilTime?: string;
    readonly models?: readonly { readonly name: string; readonly sha256: string }[];
    readonly modules?: readonly string[];
    readonly checks?: readonly string[];
    readonly rules?: readonly string[];
    readonly lists?: readonly { readonly name: string; readonly sha256: string }[];
  };
  readonly notes?: readonly string[];
}

const scoreText = (p: number | undefined): string => (p === undefined ? 'no score' : `P(reject) = ${p.toPrecision(3)}`);

const rarityText = (rarity: number): string => String(Number(rarity.toPrecision(3)));

const objectionText = (part: string, name: string): string =>
  `The ${part} "${name}" objects, and no score outweighs that.`;

export function showReasons(terminal: Terminal, reasons: JsonReasons): void {
  const { verdict, vote, p, approveBelow, rejectAbove, models = [], modules = [], fields = [], notes = [] } = reasons;
  const say = (line: string): void => terminal.line(harmless(line));
  const { forests } = reasons;
  const limits = (low: number | string, high: number | string): string =>
    `This validator approves below ${low}, and rejects above ${high}.`;
  const hasScore = p !== undefined || modules.some(({ weight = 0 }) => weight > 0);
  const own = hasScore ? `${scoreText(p)}. ${limits(approveBelow, rejectAbove)}` : `${scoreText(p)}.`;
  const scores = [
    ...(forests !== undefined && p === undefined ? [] : [own]),
    ...(forests === undefined
      ? []
      : [
          `The forests' mean rarity is ${rarityText(forests.rarity)}. ${limits(rarityText(forests.approveBelow), rarityText(forests.rejectAbove))}`,
        ]),
  ];
  const objector = modules.find(({ verdict, rule, isCheck }) => verdict === 'REJECT' && (rule || isCheck));
  say(`${verdict}: ${objector?.isCheck ? objectionText('check', objector.name) : scores.join(' ')}`);
  // For a rule, the first line keeps its released form, because scripts may read it.
  if (objector?.rule && (hasScore || forests)) say(objectionText('rule', objector.name));
  if (reasons.changed === true)
    say(`Its models or rules have changed since it voted ${vote}. These reasons are those of the present ones.`);
  if (vote === undefined && reasons.unrecorded !== true) say(NOT_COUNTED);
  for (const { name, p, reason } of models) {
    say(`  model ${name}: ${scoreText(p)}`);
    if (reason !== undefined) say(`    it writes: ${JSON.stringify(reason)}`);
  }
  for (const { member = '', isOwn, rarity } of forests?.members ?? [])
    say(`  ${isOwn ? 'own forest' : `forest of ${member}`}: rarity ${rarityText(rarity)}`);
  for (const module of modules)
    say(`  ${verdictText(module)}${module.reason === undefined ? '' : `: ${module.reason}`}`);
  const adverse = verdict === 'APPROVE' ? [] : adverseFields(reasons);
  const more = adverse.filter(({ field }) => !fields.some((each) => each.field === field));
  const rows = [...fields, ...more].map((each) => [
    harmless(each.field),
    valueText(each),
    Math.abs(each.effect).toFixed(2),
    each.effect > 0 ? 'reject' : 'approve',
  ]);
  if (rows.length > 0) for (const line of table(['field', 'value', 'log-odds', 'speaks for'], rows)) say(`  ${line}`);
  for (const line of windowLines(reasons.windows ?? [], 'value at the vote')) say(`  ${line}`);
  for (const { field, code, text } of adverse)
    if (code ?? text) say(`  for the customer: ${code === undefined ? '' : `${code} `}${text ?? field}`);
  for (const note of notes) say(note);
  if (reasons.policy !== undefined) say(policyText(reasons.policy, reasons));
  say('These are the reasons of this validator alone. They are not certified.');
}

function verdictText({
  name,
  verdict,
  weight = 0,
  rule,
  isCheck,
}: NonNullable<JsonReasons['modules']>[number]): string {
  const said = verdict === 'ABSTAIN' ? 'REVIEW' : verdict;
  if (rule) return `rule ${name} (${rule}): ${said}`;
  return isCheck ? `check ${name}: ${said}` : `module ${name}: ${verdict} with weight ${weight}`;
}

/** A policy covers all kinds, so the text leaves out the models and modules that had no say in this record. */
function policyText(
  policy: NonNullable<JsonReasons['policy']>,
  { forests, models: scored = [], modules: heard = [] }: JsonReasons,
): string {
  const { id, fromTime, untilTime, models = [], modules = [], checks = [], rules = [], lists = [] } = policy;
  const times = untilTime === undefined ? `since ${fromTime}` : `from ${fromTime} until ${untilTime}`;
  const asked = new Set([...scored, ...heard].map(({ name }) => name));
  const parts = [
    ...models
      .filter(({ name }) => asked.has(name))
      .map(({ name, sha256 }) => `${name} (sha256 ${sha256.slice(0, 12)})`),
    ...(forests?.members.length ? [plural(forests.members.length, 'forest')] : []),
    ...modules.filter((name) => asked.has(name) && !checks.includes(name)).map((name) => `module ${name}`),
    ...(checks.length > 0 ? [plural(checks.length, 'check')] : []),
    ...(rules.length > 0 ? [plural(rules.length, 'rule')] : []),
    ...lists.map(({ name, sha256 }) => `list ${name} (sha256 ${sha256.slice(0, 12)})`),
  ];
  return `Policy ${id.slice(0, 16)}, in use ${times}: ${parts.join(', ') || 'no model'}.`;
}
