/** The kinds that a program names for its models, modules and checks. A misspelt one would leave that code out of every vote. */
import { PqError } from '../common/errors.ts';
import { ANY_KIND, KIND_NAME, PROTOCOL_DATA } from '../records/proposals.ts';
import type { Policy } from './policy.ts';

const OTHER_KINDS: readonly unknown[] = Object.values(PROTOCOL_DATA);

/** The kinds that no proposal can have. A check judges only records and payments. */
export function unknownKinds(kinds: readonly unknown[], role: 'model' | 'module' | 'check'): unknown[] {
  return kinds.filter((kind) => {
    if (typeof kind === 'string' && (kind === ANY_KIND || KIND_NAME.test(kind))) return false;
    return role === 'check' || !OTHER_KINDS.includes(kind);
  });
}

const strayTests = new WeakMap<Policy, (kind: string) => boolean>();

/** A kind is stray if no part names it, while some kind has a rule, check or schema. A sender may have misspelt that kind. */
export function strayTestOf(policy: Policy): (kind: string) => boolean {
  return strayTests.getOrInsertComputed(
    policy,
    ({ models, modules, rules = [], schemas, windows = [], forests = [] }) => {
      const guarded = [
        ...rules.flatMap(({ kind, verdict }) => (verdict === 'approve' ? [] : kind)),
        ...modules.flatMap(({ kinds, isCheck }) => (isCheck && kinds) || []),
        ...Object.keys(schemas ?? {}),
      ].filter((kind) => kind !== ANY_KIND);
      const others = [...models, ...rules, ...windows, ...forests].map(({ kind }) => kind);
      const named = new Set([...guarded, ...others, ...modules.flatMap(({ kinds }) => kinds ?? [])]);
      return (kind) => guarded.length > 0 && KIND_NAME.test(kind) && !named.has(kind);
    },
  );
}

/** Throws `MODEL_INVALID` or `MODULE_INVALID`. */
export function requireKinds(role: 'model' | 'module', name: string, kinds: readonly unknown[]): void {
  const unknown = unknownKinds(kinds, role);
  if (unknown.length === 0) return;
  const message = `The ${role} "${name}" would never be asked about ${JSON.stringify(unknown[0])}, which is no kind: write a kind in small letters, such as 'order'.`;
  throw new PqError(role === 'model' ? 'MODEL_INVALID' : 'MODULE_INVALID', message, { name });
}
