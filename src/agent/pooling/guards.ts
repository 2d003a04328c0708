/**
 * A guard is a score that can stop a record alone. The vote follows the worst guard.
 *
 * - With `combine: mean`, each set of the record's lists gives one guard: the mean of their models and of the models of the whole record. So
 *   a harmless list hides no other one, and doubtful lists still add up. Choosing the worst list before the mean would be wrong, because a
 *   higher score could then select a list with more models, which dilute the others.
 * - With `combine: worst`, each of the agent's models is a guard. An ensemble, and the mean with a shared model, count as with `mean`.
 */
import { type Assessment, GAP, type Guards, type Mean, type Part } from '../assessment.ts';
import { EachModel } from '../each-model.ts';
import type { Model } from '../model.ts';
import { meanThresholds } from '../thresholds.ts';
import { UntrainedModel } from '../untrained-model.ts';
import { pooledOpinion } from './pooled-opinion.ts';

/** Each list doubles the number of sets. If a kind's models judge more lists, each list counts only alone. */
const MAX_JOINED_LISTS = 4;

/** Adds the guards of each proposal, unless the mean says all. `worst`: for each proposal, true if its kind has `combine: worst`. */
export function withGuards(all: Assessment, worst: readonly boolean[] = []): Assessment {
  const { voices = [], parts = [] } = all;
  const mayDiffer = voices.length > 1 && voices.some(({ model }) => model.thresholds ?? listOf(model));
  if (!mayDiffer && !worst.includes(true)) return all;
  const guards = Array.from(all.p, (_, i) =>
    worst[i] ? guardsOfWorst(parts, i) : { scores: meansByList(parts, i), isWorst: false, lacking: [] },
  );
  const p = all.p.map((mean, i) =>
    Number.isNaN(mean) ? mean : Math.max(...guards[i]!.scores.map(({ score }) => score)),
  );
  return { ...all, p, guards };
}

function guardsOfWorst(parts: readonly Part[], i: number): Guards {
  const own = parts.filter(({ isShared }) => !isShared);
  const scores = own.flatMap((part) => meansByList([part], i));
  if (parts.some((part) => part.isShared && hasScore(part, i))) scores.push(...meansByList(parts, i));
  const lacking = singlesOf(own).flatMap((part) => (isLacking(part, i) ? part.model.name : []));
  return { scores, isWorst: true, lacking };
}

/** An empty list objects to nothing. An untrained model never has a score, because the shared model votes in its place. */
function isLacking(part: Part, i: number): boolean {
  const { model, answer } = part;
  if (answer === undefined || (answer.gaps?.[i] ?? GAP.NONE) >= GAP.UNREADABLE) return true;
  return !hasScore(part, i) && listOf(model) === undefined && !(model instanceof UntrainedModel);
}

function meansByList(parts: readonly Part[], i: number): Mean[] {
  const ofLists = singlesOf(parts).filter(({ model }) => listOf(model) !== undefined);
  const mayJoin = new Set(ofLists.map(({ model }) => listOf(model))).size <= MAX_JOINED_LISTS;
  const sets: string[][] = [];
  for (const list of new Set(ofLists.flatMap((part) => (hasScore(part, i) ? listOf(part.model)! : []))))
    sets.push([list], ...(mayJoin ? sets.map((set) => [...set, list]) : []));
  return (sets.length === 0 ? [[]] : sets).flatMap((lists) => meanWithShared(parts, i, lists) ?? []);
}

/** A shared model has half of the weight, and is judged by the thresholds of the agent's own models. */
function meanWithShared(parts: readonly Part[], i: number, lists: readonly string[]): Mean | undefined {
  const ownParts = parts.filter(({ isShared }) => !isShared);
  const own = meanOf(ownParts, i, lists);
  const shared = parts.find((part) => part.isShared && hasScore(part, i));
  if (shared === undefined) return own;
  const thresholds = own
    ? own.thresholds
    : meanThresholds(ownParts.flatMap(({ model, answer }) => (answer ? [model.thresholds] : [])));
  const alone = { model: shared.model, score: shared.answer!.p[i]!, thresholds };
  const score = pooledOpinion([own?.score ?? Number.NaN, alone.score].map((p) => ({ p, loss: 0 })));
  return { score, thresholds, singles: [...(own?.singles ?? []), alone] };
}

/** Leaves out the models of other lists. Undefined if no model has a score. */
function meanOf(parts: readonly Part[], i: number, lists: readonly string[]): Mean | undefined {
  const heard = parts.flatMap((part) => {
    const mean = part.answer?.parts ? meanOf(part.answer.parts, i, lists) : singleOf(part, i, lists);
    return mean ? { mean, p: mean.score, loss: part.loss } : [];
  });
  if (heard.length < 2) return heard[0]?.mean;
  return {
    score: pooledOpinion(heard),
    thresholds: meanThresholds(heard.map(({ mean }) => mean.thresholds)),
    singles: heard.flatMap(({ mean }) => mean.singles),
  };
}

function singleOf(part: Part, i: number, lists: readonly string[]): Mean | undefined {
  const { model, answer } = part;
  const list = listOf(model);
  if (!hasScore(part, i) || (list !== undefined && !lists.includes(list))) return undefined;
  const { thresholds } = model;
  const score = answer!.p[i]!;
  return { score, thresholds, singles: [{ model, score, thresholds }] };
}

const singlesOf = (parts: readonly Part[]): Part[] =>
  parts.flatMap((part) => (part.answer?.parts ? singlesOf(part.answer.parts) : part));

const hasScore = ({ answer }: Part, i: number): boolean => answer !== undefined && !Number.isNaN(answer.p[i]);

const listOf = (model: Model): string | undefined => (model instanceof EachModel ? model.inner.each : undefined);
