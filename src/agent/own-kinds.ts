/** The kinds that a program names for its models, modules and checks. A misspelt one would leave that code out of every vote. */
import { PqError } from '../common/errors.ts';
import { ANY_KIND, KIND_NAME, PROTOCOL_DATA } from '../records/proposals.ts';

const OTHER_KINDS: readonly unknown[] = Object.values(PROTOCOL_DATA);

/** The kinds that no proposal can have. A check judges only records and payments. */
export function unknownKinds(kinds: readonly unknown[], role: 'model' | 'module' | 'check'): unknown[] {
  return kinds.filter((kind) => {
    if (typeof kind === 'string' && (kind === ANY_KIND || KIND_NAME.test(kind))) return false;
    return role === 'check' || !OTHER_KINDS.includes(kind);
  });
}

/** Throws `MODEL_INVALID` or `MODULE_INVALID`. */
export function requireKinds(role: 'model' | 'module', name: string, kinds: readonly unknown[]): void {
  const unknown = unknownKinds(kinds, role);
  if (unknown.length === 0) return;
  const message = `The ${role} "${name}" would never be asked about ${JSON.stringify(unknown[0])}, which is no kind: write a kind in small letters, such as 'order'.`;
  throw new PqError(role === 'model' ? 'MODEL_INVALID' : 'MODULE_INVALID', message, { name });
}
