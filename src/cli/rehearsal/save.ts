/** `pq rehearse --save`: writes the chosen thresholds into the cards of the models. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { likelyCardPathsOf } from '../../agent/card-paths.ts';
import { MAX_CARD_BYTES } from '../../agent/limits.ts';
import type { Model } from '../../agent/model.ts';
import { parseModelJson } from '../../agent/onnx/card.ts';
import { treeFormOf } from '../../agent/trees/forms.ts';
import type { Member, Rehearsal } from '../../backtest/rehearsal/rehearsal.ts';
import { UsageError } from '../../common/errors.ts';
import { readTextSync } from '../../disk/input-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { judgesOf } from '../../records/proposals.ts';

/** Returns a line for each card. Throws `USAGE_SAVE` before it writes any. */
export async function saveThresholds(members: readonly Member[], figures: Rehearsal): Promise<string[]> {
  const { kind, budgets } = figures;
  if (budgets.length === 0)
    refuse('This rehearsal has chosen no thresholds. With combine: worst, rehearse each model alone, with --member.');
  const cards = new Map<string, { file: string; text: string; line: string }>();
  for (const [i, { name, agent }] of members.entries()) {
    const [model, other] = judgesOf(agent.models(), kind);
    if (other !== undefined || (model?.kind !== kind && model?.thresholds === undefined))
      refuse(`${name} has no model that judges only ${kind}, and judges it alone. ${INTO_SETTINGS}`);
    const file = (await cardFileOf(model)) ?? refuse(`${model.name} has no file with a card. ${INTO_SETTINGS}`);
    const thresholds = figures.members[i]!.thresholds!;
    const old = parseModelJson(readTextSync(file), file) as object;
    const card = 'thresholds' in old ? { ...old, thresholds } : { thresholds, ...old };
    const indented = JSON.stringify(card, null, 2);
    const text = Buffer.byteLength(indented) < MAX_CARD_BYTES ? indented : JSON.stringify(card);
    const line = `${file} now has the thresholds ${thresholds.approveBelow} to ${thresholds.rejectAbove}.`;
    // The first member stands for the user.
    cards.getOrInsert(resolve(file), { file, text, line });
  }
  for (const { file, text } of cards.values()) replaceFile(file, `${text}\n`);
  return Array.from(cards.values(), ({ line }) => line);
}

const INTO_SETTINGS = 'Leave out --save, and write the thresholds where the rehearsal says.';

/** A model in JSON is its own card. A new card would hide the one in the metadata of an ONNX file, so none is made. */
async function cardFileOf({ name, source }: Model): Promise<string | undefined> {
  if (typeof source?.file !== 'string') return name.endsWith('.json') && existsSync(name) ? name : undefined;
  for (const path of likelyCardPathsOf(existsSync(name) && resolve(name) === source.file ? name : source.file))
    if (existsSync(path) && (await treeFormOf(path)) === undefined) return path;
  return undefined;
}

function refuse(message: string): never {
  throw new UsageError('USAGE_SAVE', `Nothing is saved. ${message}`);
}
