/** Forests and shared models go to all members, and name their categories. So they learn a masked kind only from open fields and windows. */
import { isMaskedKind } from '../app/masked-format.ts';
import { isJsonObject } from '../common/json.ts';
import type { PolicyReaders } from './kind-readers.ts';
import type { Data } from './values.ts';
import { addedNamesOf } from './windows/window-set.ts';

export type MaskedPolicy = Pick<PolicyReaders, 'schemas' | 'windows'>;

/** Undefined for a kind without a mask. */
export function openTestOf({ schemas, windows }: MaskedPolicy, kind: string): ((path: string) => boolean) | undefined {
  const mask = schemas.get(kind)?.mask;
  if (mask === undefined) return undefined;
  const names = addedNamesOf(windows.find((set) => set.kind === kind));
  return (path) => mask.isOpen(path) || names.includes(path);
}

/** Undefined if the kind needs a mask and has none. `plainKinds`: the kinds named `masked.…` that need none. */
export function learnableData<Given extends Data>(
  { kind, data }: { readonly kind: string; readonly data: Given },
  policy: MaskedPolicy | undefined,
  plainKinds?: ReadonlySet<string>,
): Given | undefined {
  const isOpen = policy && openTestOf(policy, kind);
  if (isOpen === undefined) return isMaskedKind(kind) && !plainKinds?.has(kind) ? undefined : data;
  const { fields } = policy!.schemas.get(kind)!;
  // The recursion is as deep as the masked schema.
  const openPart = (holder: Data, before: string): Data =>
    Object.fromEntries(
      Object.entries(holder).flatMap(([name, value]) => {
        const path = before + name;
        if (isOpen(path)) return [[name, value]];
        return fields.has(path) && isJsonObject(value) ? [[name, openPart(value, `${path}.`)]] : [];
      }),
    );
  return openPart(data, '') as Given;
}
