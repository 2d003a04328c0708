/** Names the cause of a vote that does not approve. */

import { basename } from 'node:path';
import type { Cause } from '../../common/cause.ts';
import { fieldValue } from '../../records/fields.ts';
import type { ProposalData } from '../../records/proposals.ts';
import type { RecordData } from '../../records/reader.ts';
import { GAP } from '../assessment.ts';
import { hidesText } from '../features/invisible-text.ts';
import type { Model } from '../model.ts';
import { isAsked } from '../modules.ts';
import { VERDICT } from '../opinion.ts';
import type { Policy } from '../policy.ts';
import type { Thresholds } from '../thresholds.ts';
import { untrainedGapsOf } from '../untrained-gaps.ts';
import type { Answers, Judges } from './answers.ts';
import { gapOf, verdictWithoutModules } from './ballot.ts';

const RULE_CODES = { veto: 'VETO', reject: 'RULE_REJECTS', review: 'RULE_ASKS' } as const;

/** Says why an opinion of the models or forests on a record is missing, if one is. No threshold changes that. */
export function lackAt(answers: Answers, i: number, item: ProposalData, panels: Judges['panels']): Cause | undefined {
  const gap = gapOf(answers, i);
  return gap === GAP.NONE && !Number.isNaN(answers.scores[i]) ? undefined : namedLack(answers, i, item, panels, gap);
}

function namedLack(
  answers: Answers,
  i: number,
  item: ProposalData,
  panels: Judges['panels'],
  gap: number,
): Cause | undefined {
  const lacking = answers.guards[i]?.lacking ?? [];
  let silent = lacking[0];
  for (const { model, p } of answers.voices[i]!) {
    const hasScore = !Number.isNaN(p[answers.voicedAt[i]!]);
    // A model for every kind may leave a record to others.
    if (!hasScore && lacking.length > 0 && !lacking.includes(model.name)) continue;
    const unread = unreadBy(model, item);
    if (unread !== undefined) return unread;
    if (!hasScore) silent ??= model.name;
  }
  if (gap === GAP.NONE) return undefined;
  const forest = answers.forests[i]?.gap ? { name: 'forest', reader: panels.get(item.kind)?.reader } : undefined;
  const unread = forest?.reader && unreadBy({ name: forest.name, reader: forest.reader }, item);
  if (unread !== undefined) return unread;
  const name = silent ?? forest?.name;
  if (name === undefined) return gap === GAP.FAILED ? { code: 'MODEL_FAILED' } : undefined;
  return { code: gap === GAP.SILENT ? 'MODEL_UNSURE' : 'MODEL_FAILED', model: basename(name) };
}

/** The field with hidden text, or else the longest one. */
function partlyRead(reader: NonNullable<Model['reader']>, item: RecordData): string | undefined {
  const texts = reader.fields.flatMap(({ path, wants }) =>
    wants === 'text' ? { path, text: String(fieldValue(item, path) ?? '') } : [],
  );
  return (texts.find(({ text }) => hidesText(text)) ?? texts.sort((a, b) => b.text.length - a.text.length)[0])?.path;
}

export function unreadBy(
  model: Pick<Model, 'name' | 'reader' | 'absentIn' | 'isPartial'>,
  item: ProposalData & RecordData,
): Cause | undefined {
  const { name, reader } = model;
  const [unread] = reader?.missing(item) ?? [];
  const absent = unread ? undefined : untrainedGapsOf(model, item)[0];
  if (!unread && absent === undefined && model.isPartial?.(item) !== true) return undefined;
  const paths = reader?.fields.map(({ path }) => path) ?? [];
  // The text of a feature may have constants of the model, so the cause names only its field.
  const named =
    unread && (paths.find((path) => path === unread.path) ?? paths.find((path) => unread.path.includes(path)));
  const read = absent ?? (unread ? named : reader && partlyRead(reader, item));
  const isGap = unread ? (unread.problem?.startsWith('is missing') ?? true) : absent !== undefined;
  // A sender can correct only its own fields, and no window.
  const field = read && (item.faultBehind?.(read, isGap) ?? read);
  return { code: isGap ? 'GAP' : 'FIELD_UNUSABLE', ...(field !== undefined && { field }), model: basename(name) };
}

/** The terms of a vote on a record. `configured`: the thresholds that have replaced those of the models' files. */
interface Weighing {
  readonly policy: Policy;
  readonly kind: string;
  readonly configured: Thresholds | undefined;
}

/** The cause of a verdict on record `i` that is no approval. */
export function causeAt(answers: Answers, i: number, verdict: number, { policy, kind, configured }: Weighing): Cause {
  const { rules, failed, fired, weight, rejectWeight } = answers.sums[i]!;
  const byRule = (code: Cause['code'], rule: string | undefined): Cause => ({ code, ...(rule && { rule }) });
  if (rules?.verdict !== undefined && rules.verdict !== 'approve') {
    const rule = policy.rules?.find((each) => each.verdict === rules.verdict && rules.fired.includes(each.name));
    return byRule(RULE_CODES[rules.verdict], rule?.name ?? (rules.checks ?? rules.asking)?.[0]);
  }
  const score = answers.scores[i]!;
  const hasForest = answers.forests[i] !== undefined;
  if (verdict === VERDICT.ABSTAIN) {
    if (rules?.breach !== undefined) return { code: 'SCHEMA' };
    const broken = rules?.failed?.[0] ?? failed?.[0];
    if (broken !== undefined) return byRule('RULE_FAILED', broken.name);
    if (answers.lacks[i] !== undefined) return answers.lacks[i];
    if (Number.isNaN(score) && !hasForest && weight === 0) return { code: 'UNJUDGED' };
  }
  const alone = weight === 0 ? verdict : verdictWithoutModules(answers, i, policy, configured);
  const isByModule = alone === VERDICT.APPROVE || (alone === VERDICT.ABSTAIN && verdict === VERDICT.REJECT);
  if (rejectWeight > 0 && (isByModule || (Number.isNaN(score) && !hasForest))) {
    const fixed = policy.modules.find((each) => each.verdict?.verdict === 'reject' && isAsked(each, kind));
    return byRule('RULE_REJECTS', (fired?.find((each) => each.verdict === 'reject') ?? fixed)?.name);
  }
  const scored = answers.voices[i]!.filter(({ p }) => p[answers.voicedAt[i]!]! >= 0);
  const [worst] = scored.sort((a, b) => b.p[answers.voicedAt[i]!]! - a.p[answers.voicedAt[i]!]!);
  const model = worst && !hasForest && { model: basename(worst.model.name) };
  return { code: alone === VERDICT.REJECT ? 'MODEL_REJECTS' : 'MODEL_UNSURE', ...model };
}
