/** Checks that models and windows read only the parts of a record that its mask leaves to all members. */
import { PqError } from '../common/errors.ts';
import { type DeclaredFields, declaredAt } from './declared-fields.ts';
import { type Field, WHOLE_RECORD } from './fields.ts';
import type { PolicyReaders } from './kind-readers.ts';
import type { Mask } from './mask.ts';
import { judgesOf } from './proposals.ts';
import { spelt } from './spellings.ts';
import { addedNamesOf, type WindowSet } from './windows/window-set.ts';

export interface CheckedModel {
  readonly name: string;
  readonly kind: string;
  readonly reader?: { readonly fields: readonly Field[] } | undefined;
}

function hiddenRead(user: string, field: string, { kind }: Mask, remedy: string): PqError {
  return new PqError('MASK_READ', `${user} reads ${field}, which the mask of ${kind} hides. ${remedy}`, {
    kind,
    field,
  });
}

/** Throws `MASK_READ` unless the models read only open fields and windows. */
export function requireOpenInputs(
  models: readonly CheckedModel[],
  { schemas, windows }: Pick<PolicyReaders, 'schemas' | 'windows'>,
): void {
  for (const [kind, { mask, plain }] of schemas) {
    if (mask === undefined) continue;
    const declared = plain!.fields;
    const names = addedNamesOf(windows.find((set) => set.kind === kind));
    const isDeclared = ({ path, spelling }: Field): boolean => declaredAt(declared, path, spelling) !== undefined;
    for (const model of judgesOf(models, kind)) {
      const fields = model.reader?.fields.filter(({ path }) => path !== WHOLE_RECORD && !names.includes(path)) ?? [];
      const isGeneral = model.kind !== kind;
      // A model for every kind judges only the records that have its fields.
      if (isGeneral && fields.some((field) => !field.isOptional && !isDeclared(field))) continue;
      const paths = (isGeneral ? fields.filter(isDeclared) : fields).map((field) => declaredPathOf(field, declared));
      const hidden = paths.find((path) => !mask.isOpen(path));
      if (hidden !== undefined)
        throw hiddenRead(
          `The model ${model.name}`,
          hidden,
          mask,
          'Use a model that reads only open fields and windows.',
        );
    }
  }
}

/** A library may have changed the name of a model's field. */
function declaredPathOf({ path, spelling }: Field, declared: DeclaredFields): string {
  return declared.has(path) ? path : (declared.keys().find((name) => spelt(name, spelling) === path) ?? path);
}

/** Throws `MASK_READ` for a window or a computed field that needs more than a masked record has. */
export function requireCountable(set: WindowSet, mask: Mask): void {
  const { kind, time, windows, fields = [] } = set;
  const isOpen = (path: string): boolean => mask.isOpen(path) || addedNamesOf(set).includes(path);
  for (const { name, reads } of fields) {
    const hidden = reads.find(({ path }) => !isOpen(path))?.path;
    if (hidden !== undefined)
      throw hiddenRead(`The field ${name}`, hidden, mask, 'Compute it from open fields and windows.');
  }
  const formOf = (path: string): string => (isOpen(path) ? 'open' : `${mask.modes.get(path)} ${mask.nameOf(path)}`);
  for (const { name, by, for: lookups = by, measure, field = [], where } of windows) {
    const user = `The window ${name}`;
    const filtered = where?.fields.map(({ path }) => path) ?? [];
    const value = filtered.concat(time ?? [], measure === 'distinct' ? [] : field).find((path) => !isOpen(path));
    if (value !== undefined) throw hiddenRead(user, value, mask, 'Times, numbers and "where" need open fields.');
    const id = by.concat(lookups, field).find((path) => !isOpen(path) && !mask.modes.has(path));
    if (id !== undefined) throw hiddenRead(user, id, mask, 'Name it under own or shared, or remove the window.');
    for (const [i, path] of by.entries()) {
      const partner = lookups[i]!;
      if (formOf(path) === formOf(partner)) continue;
      const message = `${user} looks for ${partner} among the values of ${path}, but the mask of ${kind} never makes them equal. Give both one mode, and one name: names: {account: [${path}, ${partner}]}.`;
      throw new PqError('MASK_READ', message, { kind, field: partner });
    }
  }
}
