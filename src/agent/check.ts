/** Checks: conditions in the operator's own code. A check runs as a module without weight, and its rejection counts like that of a rule. */
import { PqError } from '../errors.ts';
import { ANY_KIND, KIND_NAME, type ProposalData } from '../records/proposals.ts';
import { hashOfModule, withHash } from './module-hash.ts';
import type { Module, ModuleContext, ModuleSum, ModuleVerdict } from './modules.ts';

/** Only `true` lets a record pass. `false` rejects it, and so does a text, which is the reason. Any other answer is a failure. */
export type Check = (item: ProposalData, context: ModuleContext) => boolean | string | Promise<boolean | string>;

/** Throws `MODULE_INVALID`. */
export function moduleOfCheck(name: string, check: Check, kinds: readonly string[]): Module {
  const isKind = (kind: unknown): boolean => kind === ANY_KIND || (typeof kind === 'string' && KIND_NAME.test(kind));
  if (typeof check !== 'function' || !Array.isArray(kinds) || kinds.length === 0 || !kinds.every(isKind)) {
    const message = `The check "${name}" needs a function, and a list of kinds in small letters: write addCheck(name, check, ['order']).`;
    throw new PqError('MODULE_INVALID', message, { name });
  }
  const verdictOf = (answer: unknown): ModuleVerdict => {
    if (answer === true) return { verdict: 'abstain', weight: 0 };
    if (answer === false || answer === '') return { verdict: 'reject', weight: 0 };
    if (typeof answer === 'string') return { verdict: 'reject', weight: 0, reason: answer };
    throw new PqError('MODULE_INVALID', 'It must return true, false, or the reason for a rejection.', { name });
  };
  return withHash<Module>(hashOfModule(check), (item, context) => {
    const answer = check(item, context);
    return typeof answer === 'object' ? Promise.resolve(answer).then(verdictOf) : verdictOf(answer);
  });
}

/** Adds the checks that have rejected a record to the outcome of its rules. */
export function withChecks(sum: ModuleSum): ModuleSum {
  const checks = sum.fired?.flatMap(({ name, isCheck }) => (isCheck ? name : []));
  if (!checks?.length) return sum;
  const verdict = sum.rules?.verdict === 'veto' ? 'veto' : 'reject';
  return { ...sum, rules: { fired: [], ...sum.rules, verdict, checks } };
}
