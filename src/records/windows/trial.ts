/** Checks a change of the windows before it is made. */
import { PqError, type Refuse, throwAtOnce } from '../../common/errors.ts';
import type { ReadingModel } from '../kind-readers.ts';
import { ANY_KIND, type ProposalData } from '../proposals.ts';
import type { Rulebook } from '../rules/rulebook.ts';
import { Unusable } from '../values.ts';
import { computedNamed } from './computed-fields.ts';
import { addedNamesOf, sourcesOf, type WindowSet } from './window-set.ts';

/** Throws `MODEL_UNREADABLE` if a window or a computed field goes while something reads it. A client could then send that field itself. */
export function requireWindows(
  before: readonly WindowSet[],
  after: readonly WindowSet[],
  models: readonly ReadingModel[],
  rulebook: Rulebook,
  refuse: Refuse = throwAtOnce,
): void {
  const readers = [
    ...after.flatMap(({ kind, fields = [] }) =>
      fields.map(({ name, reads }) => ({ name: `the field ${name}`, kind, fields: reads })),
    ),
    ...models.map(({ name, kind, reader }) => ({ name, kind, fields: reader?.fields ?? [] })),
    ...rulebook.rules.map((rule) => ({ ...rule, name: `the rule ${rule.name}`, fields: rulebook.fieldsOf(rule) })),
    ...after.flatMap((set) =>
      set.windows.map((window) => ({
        name: `the window ${window.name}`,
        kind: set.kind,
        fields: sourcesOf(set, [window]),
      })),
    ),
  ];
  for (const set of before) {
    const { kind, windows } = set;
    const kept = addedNamesOf(after.find((each) => each.kind === kind));
    for (const name of addedNamesOf(set).filter((each) => !kept.includes(each))) {
      const reader = readers.find(
        (each) => [kind, ANY_KIND].includes(each.kind) && each.fields.some(({ path }) => path === name),
      );
      if (reader === undefined) continue;
      const subject = windows.some((window) => window.name === name) ? 'window' : 'computed field';
      const message = `The ${subject} ${name} is gone, but ${reader.name} reads it, and would take a client's word for it: put it back into the setting windows.`;
      refuse(new PqError('MODEL_UNREADABLE', message, { name: reader.name }));
    }
  }
}

/**
 * Throws `MODEL_UNREADABLE` if a window reads a new expression that cannot be computed for any recent record. Returns warnings about other
 * such fields. `recent`: records with the fields of `after`.
 */
export function tryFields(
  before: readonly WindowSet[],
  after: readonly WindowSet[],
  recent: readonly ProposalData[],
  refuse: Refuse = throwAtOnce,
): string[] {
  return after.flatMap(({ kind, fields = [], windows }) => {
    const items = recent.filter((item) => item.kind === kind);
    const earlier = before.find((set) => set.kind === kind);
    return fields.flatMap(({ name, text }) => {
      const values = items.map(({ data }) => data[name] as unknown);
      if (items.length === 0 || !values.every((value) => value instanceof Unusable)) return [];
      const message = `In all recent records of ${kind}, the field ${name} ${values[0]!.problem}.`;
      const isCounted = windows.some(({ computed }) => computed?.[name] !== undefined);
      if (isCounted && computedNamed(earlier, name)?.text !== text)
        refuse(new PqError('MODEL_UNREADABLE', message, { name }));
      return message;
    });
  });
}
