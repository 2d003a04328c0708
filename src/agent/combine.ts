/** The setting `combine`: how several models of one kind become one vote. */
import { PqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import { ANY_KIND, entryFor, KIND_NAME } from '../records/proposals.ts';

/**
 * By default the models' scores are averaged, but an approval needs a score from each model, and none that would reject. With `mean`, the
 * average alone counts. With `worst`, each model must approve. `*` stands for all kinds that are not named.
 */
export type CombineByKind = Readonly<Record<string, 'mean' | 'worst'>>;

/** Throws `CONFIG_VALUE`. */
export function parseCombine(value: unknown): CombineByKind {
  const isEntry = ([kind, way]: [string, unknown]): boolean =>
    (kind === ANY_KIND || KIND_NAME.test(kind)) && (way === 'mean' || way === 'worst');
  if (isJsonObject(value) && Object.entries(value).every(isEntry)) return { ...value } as CombineByKind;
  const message = 'combine must give mean or worst for each kind of records, as in {order: worst}.';
  throw new PqError('CONFIG_VALUE', message, { name: 'combine' });
}

export function takesWorst(combine: CombineByKind | undefined, kind: string): boolean {
  return combine !== undefined && entryFor(combine, kind) === 'worst';
}
