/** Finds the records that a veto has refused. They have no decision, so only the audit log knows them. */

import type { NodeParts } from '../member/host.ts';
import { hasKind, type Submitter } from '../node/access/scope.ts';

const MAX_VETOES = 20;

/** The newest vetoes under a key that the caller may see. Without `isWhole`, the audit log may have older ones. */
export async function vetoesUnder(
  { agent: { readers }, searchVetoes }: Pick<NodeParts, 'agent' | 'searchVetoes'>,
  key: string,
  caller: Submitter,
): Promise<{ vetoes: object[]; isWhole: boolean }> {
  const masked = Array.from(readers.policy.schemas.keys(), (kind) => readers.keyOf(kind, key));
  const keys = [...new Set([key, ...masked])];
  const vetoes: object[] = [];
  for await (const entry of searchVetoes?.(keys) ?? []) {
    if (entry === null || vetoes.length === MAX_VETOES) return { vetoes, isWhole: false };
    const { kind, key: noted, rules, owner } = entry.details;
    // A later client may have the name of a removed one, but not its owner.
    const isVisible = hasKind(caller, String(kind)) && (caller.scope !== 'own' || owner === caller.owner);
    const code = entry.action === 'fired' ? 'VETO' : 'RULE_FAILED';
    if (isVisible && keys.includes(noted as string))
      vetoes.push({ kind, time: entry.time, cause: { code, rule: [rules].flat()[0] } });
  }
  return { vetoes, isWhole: true };
}
