/** Checks a change of the windows before it is made. */
import { PqError } from '../../errors.ts';
import type { ReadingModel } from '../kind-readers.ts';
import { ANY_KIND } from '../proposals.ts';
import type { Rulebook } from '../rules/rulebook.ts';
import type { WindowSet } from './window-set.ts';

/** Throws `MODEL_UNREADABLE` if a window goes while something reads it. A client could then send that field itself. */
export function requireWindows(
  before: readonly WindowSet[],
  after: readonly WindowSet[],
  models: readonly ReadingModel[],
  rulebook: Rulebook,
): void {
  const readers = [
    ...models.map(({ name, kind, reader }) => ({ name, kind, fields: reader?.fields ?? [] })),
    ...rulebook.rules.map((rule) => ({ ...rule, name: `the rule ${rule.name}`, fields: rulebook.fieldsOf(rule) })),
  ];
  for (const { kind, windows } of before) {
    const kept = after.find((set) => set.kind === kind)?.windows.map(({ name }) => name) ?? [];
    for (const { name } of windows.filter((window) => !kept.includes(window.name))) {
      const reader = readers.find(
        (each) => [kind, ANY_KIND].includes(each.kind) && each.fields.some(({ path }) => path === name),
      );
      if (reader === undefined) continue;
      const message = `The window ${name} is gone, but ${reader.name} reads it, and would take a client's word for it: put it back into the setting windows.`;
      throw new PqError('MODEL_UNREADABLE', message, { name: reader.name });
    }
  }
}
