/** Tries new models on recent records before they replace others. */
import { isDeepStrictEqual } from 'node:util';
import { PqError, type Refuse, throwAtOnce } from '../common/errors.ts';
import { cannotJudgeText, WHOLE_RECORD } from '../records/fields.ts';
import { ANY_KIND, type ProposalData } from '../records/proposals.ts';
import { isAbsent } from '../records/values.ts';
import type { Model } from './model.ts';
import { leafAt, leavesOf } from './reasons/leaves.ts';
import { kindLost } from './vote/jury.ts';

/** Number of recent records of each kind. */
export const TRIAL_RECORDS = 100;

/**
 * Throws `MODEL_KINDS` if an old model has the kind `*`, and no new model judges the kind of a recent record.
 * Throws `MODEL_CARD_GONE` if a model has lost its card, which may have reversed its classes. Throws `MODEL_UNREADABLE` if a new model can read none of the records that one of the `old` ones can read. Returns warnings: about a model
 * that reads none of its records, as the old ones, and about fields that no record has.
 */
export function tryModels(
  added: readonly Model[],
  old: readonly Model[],
  recent: readonly ProposalData[],
  refuse: Refuse = throwAtOnce,
): string[] {
  const wasRead = (item: ProposalData): boolean =>
    old.some((each) => isFor(each, old, item) && (each.reader?.missing(item).length ?? 0) === 0);
  const lost = recent.find((item) => !added.some((model) => isFor(model, added, item)) && wasRead(item));
  // The jury itself refuses to lose a kind that a model names.
  if (lost !== undefined && old.some(({ kind }) => kind === ANY_KIND)) throw kindLost(lost.kind);
  return added.flatMap((model) => {
    const { name, reader } = model;
    if (!hasCard(model) && old.some((each) => each.name === name && hasCard(each)))
      refuse(new PqError('MODEL_CARD_GONE', `The model ${name} had a card, and has none now: put it back.`, { name }));
    const items = recent.filter((item) => !item.kind.startsWith('pq.') && isFor(model, added, item));
    if (reader === undefined || items.length === 0) return [];
    const records = items.length === 1 ? 'the only recent record' : `any of the ${items.length} recent records`;
    if (items.every((item) => reader.missing(item).length > 0)) {
      const message = `The model ${name} cannot judge ${records}: it ${cannotJudgeText(reader.missing(items[0]!))}.`;
      const isNew = !old.some(
        ({ sha256, reader: own }) => sha256 === model.sha256 && isDeepStrictEqual(own?.fields, reader.fields),
      );
      if (isNew && items.some(wasRead)) refuse(new PqError('MODEL_UNREADABLE', message, { name }));
      return [message];
    }
    const absent = reader.fields.filter(
      (field) =>
        field.path !== WHOLE_RECORD &&
        items.every(({ data }) => leavesOf([data], [field]).every((steps) => isAbsent(leafAt(data, steps)))),
    );
    const paths = [...new Set(absent.map(({ path }) => path))].join(', ');
    return paths === ''
      ? []
      : [`The model ${name} reads ${paths}, and finds no value in ${records}: check the spelling.`];
  });
}

const hasCard = ({ source }: Model): boolean => source?.card !== undefined && !source.isCardInferred;

/** A model for every kind judges only the kinds that have no model of their own. */
function isFor({ kind }: Model, all: readonly Model[], item: ProposalData): boolean {
  return kind === item.kind || (kind === ANY_KIND && !all.some((other) => other.kind === item.kind));
}
