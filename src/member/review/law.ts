/**
 * The law of reviews: no finding approves what this member's rules or checks reject now, unless a person here has seen that objection.
 *
 * A case has three lists of objections: those at its vote, those of today's rules, and the last answer of its checks and models. An approval
 * with an unseen objection is not deleted, but counts as no finding. All functions here are pure; `objections.ts` keeps the lists up to date.
 *
 * Each new failure or request for a person is an objection. An outage takes back no objection.
 */
import { VERDICT, type Verdict } from '../../agent/opinion.ts';
import type { CaseCause } from '../../client/review.ts';
import type { Finding } from './case-book.ts';
import { isOfCheck, isSame, type Named, type Objection, silences } from './causes.ts';

/** The state of a case at its vote. `objections` is undefined if this member's opinion is not known. */
export interface Start {
  readonly verdict: Verdict | undefined;
  readonly cause: CaseCause;
  readonly objections: readonly Objection[] | undefined;
}

export interface Facts {
  readonly start: Start;
  readonly rules: readonly Named[];
  /** Undefined until checks or models have answered. */
  readonly asked: readonly Named[] | undefined;
  readonly finding: Pick<Finding, 'source' | 'seen'> | undefined;
}

export function presentIn({ rules, asked = [] }: Facts): Named[] {
  return [...rules, ...asked];
}

/** The objections that a person must overrule: the case did not have them at its vote, and no approval here has covered them. */
export function unseenIn(facts: Facts): Named[] {
  const seen = facts.finding?.seen;
  return presentIn(facts).filter((now) => {
    if (now.type === 'MODELS' || isCovered(now, seen)) return false;
    const { objections, verdict } = facts.start;
    if (objections !== undefined) return !objections.some((each) => isSame(each, now));
    // Without the log, only a doubt can have been there from the start, and only if the member did not approve.
    return now.type === 'REJECTION' || verdict === VERDICT.APPROVE || seen !== undefined;
  });
}

/** The objections that stop an approving finding. Only a person can have seen any. */
export function stoppingIn(facts: Facts): Named[] {
  return facts.finding?.source === 'PERSON' ? unseenIn(facts) : presentIn(facts);
}

/** The ids that a person's approval covers from now on. */
export function seenAfter(facts: Facts, overrule: readonly string[]): string[] {
  const ids = presentIn(facts).map(({ id, wideId }) => (wideId && overrule.includes(wideId) ? wideId : id));
  return [...new Set([...ids, ...(facts.finding?.seen ?? [])])];
}

/** The causes of a case without its vetoes: today's objections, and then those of the vote. */
export function causesIn(facts: Facts): CaseCause[] {
  const { objections, cause } = facts.start;
  // The models' objection stands for any other that has no name.
  const present = presentIn(facts).filter(({ type }, _, all) => type !== 'MODELS' || all.length === 1);
  const unseen = unseenIn(facts);
  const shown = ({ type, name, text }: Objection): CaseCause => ({ type, text, ...(name && { name }) });
  const earlier = (objections ?? []).filter((then) => !present.some((each) => isSame(each, then)));
  const hasCause = (objections ?? present).length > 0;
  return [
    ...unseen.map(offered).map((each) => ({ ...shown(each), newId: each.id })),
    ...present.filter((each) => !unseen.includes(each)).map(shown),
    ...earlier.map((each) => ({ ...shown(each), ...((each.isRule || facts.asked) && { isPast: true }) })),
    ...(hasCause ? [] : [{ ...cause, ...(present.length > 0 && { isPast: true }) }]),
  ];
}

/** The checks' objections after a new answer. `before`: their earlier objections, the newest first. */
export function afterAnswer(before: readonly Named[], answer: readonly Named[]): Named[] {
  const lastOf = (name: string | undefined): Named | undefined =>
    before.find((each) => isOfCheck(each) && each.name === name);
  // A failure must not take back an objection, or a repeated approval would pass during an outage.
  const standing = before.filter(
    (each) =>
      each === lastOf(each.name) &&
      answer.some((now) => silences(now, each.name)) &&
      !answer.some(({ name }) => name === each.name),
  );
  const marked = answer.map((now): Named => {
    const last = lastOf(now.name);
    return last?.type === now.type && (last.isChanging || last.key !== now.key) ? { ...now, isChanging: true } : now;
  });
  return [...standing, ...marked];
}

/** True if one of these ids stands for an objection. */
export function isCovered({ id, wideId }: Named, ids: readonly string[] = []): boolean {
  return ids.includes(id) || (wideId !== undefined && ids.includes(wideId));
}

/** A new objection as a person gets it. */
export function offered(objection: Named): Named {
  if (!objection.isChanging) return objection;
  const text = `${objection.text.replace(/[^.!?]$/, '$&.')} The text of this check has changed, so overruling it covers all its later texts on this record.`;
  return { ...objection, id: objection.wideId!, text };
}
