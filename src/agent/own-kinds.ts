/** The kinds that a program names for its models, modules and checks. A misspelt one would leave that code out of every vote. */
import { ANY_KIND, KIND_NAME, PROTOCOL_DATA } from '../records/proposals.ts';

const OTHER_KINDS: readonly unknown[] = Object.values(PROTOCOL_DATA);

/** The kinds that no proposal can have. A check judges only records and payments. */
export function unknownKinds(kinds: readonly unknown[], role: 'model' | 'module' | 'check'): unknown[] {
  return kinds.filter((kind) => {
    if (typeof kind === 'string' && (kind === ANY_KIND || KIND_NAME.test(kind))) return false;
    return role === 'check' || !OTHER_KINDS.includes(kind);
  });
}

/** Earlier releases accepted such kinds, so they are no error. */
export function kindWarnings(role: 'model' | 'module', name: string, kinds: readonly unknown[]): string[] {
  return unknownKinds(kinds, role).map(
    (kind) =>
      `The ${role} "${name}" is never asked about ${JSON.stringify(kind)}, which is no kind: write a kind in small letters, such as 'order'.`,
  );
}
