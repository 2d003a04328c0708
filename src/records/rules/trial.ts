/** Tries new rules on recent records before they replace others. A misspelt field shows only here. */
import { PqError, type Refuse, throwAtOnce } from '../../common/errors.ts';
import { fieldValue } from '../fields.ts';
import type { ProposalData } from '../proposals.ts';
import type { PolicyRule, Rulebook } from './rulebook.ts';

/**
 * Throws `MODEL_UNREADABLE` if a new rule fails on all recent records, or on some while none has a field that it needs. `old`: the rules that are
 * known. Returns warnings about other failures, and about other fields that no record has.
 */
export function tryRules(
  book: Rulebook,
  old: readonly PolicyRule[],
  recent: readonly ProposalData[],
  refuse: Refuse = throwAtOnce,
): string[] {
  const failures = recent.flatMap((item) => book.judge(item)?.failed ?? []);
  return book.rules.flatMap((rule) => {
    const { kind, name, when } = rule;
    const items = recent.filter((item) => item.kind === kind);
    if (items.length === 0 || book.needsPlain(rule)) return [];
    const own = failures.filter((failure) => failure.name === name);
    const unseen = book
      .fieldsOf(rule)
      .filter(({ path }) => items.every((item) => fieldValue(item, path) === undefined));
    if (unseen.length === 0 && own.length === 0) return [];
    const message =
      unseen.length === 0
        ? `The rule ${name} cannot be computed for ${own.length} of ${items.length} recent records: ${own[0]!.problem}.`
        : `The rule ${name} reads ${unseen.map(({ path }) => path).join(', ')}, which no recent record has: check the spelling.`;
    // Windows have stand-in values here, which may cause a division by zero.
    const failsOnAll = own.filter(({ problem }) => !problem.includes('divides by zero')).length === items.length;
    const isBroken = failsOnAll || (own.length > 0 && unseen.some(({ isOptional }) => !isOptional));
    if (isBroken && !old.some((each) => each.kind === kind && each.when === when))
      refuse(new PqError('MODEL_UNREADABLE', message, { name }));
    return [message];
  });
}
