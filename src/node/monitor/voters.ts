/**
 * Finds out whether enough members can approve the records that this node takes. A member without a note is taken to judge every kind.
 *
 * A note only takes its author's own stake out of the count of a kind. So a liar stops no kind that it could not stop by not voting.
 *
 * The nodes stop counting on a member if its model has scored nothing while others approve. It counts again after a score, or after a
 * reload that changes its policy. Only a record can bring a score, so a few records pass despite `NODE_BUSY`.
 */

import { PAYMENT_DATA } from '../../app/payments-format.ts';
import type { NodeProblem, Refusal } from '../../client/messages.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { AuthorIndex } from '../../protocol/types.ts';
import { ANY_KIND, PROTOCOL_DATA } from '../../records/proposals.ts';
import type { Feature } from '../feature.ts';
import type { CoreParts } from '../node-parts.ts';
import { type Hindrance, isClientKind, type MemberNote } from './member-notes.ts';

type Cause = Exclude<Hindrance, 'REVIEW_ONLY'> | 'NODE_NO_MODELS';

const CAUSES: Readonly<Record<Cause, string>> = {
  NODE_NO_MODELS: 'has no model or rule for them',
  MODEL_UNREACHABLE: 'gets no usable answer from the server of its model',
  WINDOWS_UNKNOWN: 'does not know a window',
  NO_SCORES: 'has a model that has scored none of them',
};

export interface Voters {
  readonly committee: Pick<Committee, 'validators' | 'requiredVotes' | 'quorum' | 'total'>;
  readonly self: AuthorIndex;
  readonly signers: readonly AuthorIndex[];
  /** The newest note of each member, this node included. */
  readonly notes: ReadonlyMap<AuthorIndex, MemberNote>;
  readonly agent: Pick<CoreParts['agent'], 'isIdle' | 'judgedKinds'>;
  readonly review: CoreParts['review'];
}

export interface Shortage {
  /** Null if some kind can be approved, unless this node lacks windows for all its kinds. The node then stays ready, and refuses the others. */
  readonly code: NodeProblem | null;
  /** Sentences for the operator. */
  readonly messages: readonly string[];
  /** The kinds of a ready node's own models and rules that too few members can approve. */
  readonly stoppedKinds?: readonly string[];
  /** For each kind that a ready node takes, the refusal of its records, or null. {@link ANY_KIND} stands for all other kinds. */
  readonly refusals?: ReadonlyMap<string, Refusal | null>;
  /** The kinds that are stopped by models that give no scores. An unready node has refusals for these too. */
  readonly unscored?: readonly string[];
}

/** The kinds of this node's note. */
export function ownKindsOf(
  { agent, review = {} }: Pick<CoreParts, 'agent' | 'review'>,
  features: readonly Pick<Feature, 'kindsWithoutWindows'>[],
): Map<string, Hindrance | null> {
  const kinds = new Map<string, Hindrance | null>();
  for (const [kind, isOut] of judgedBy(agent)) kinds.set(kind, isOut ? 'MODEL_UNREACHABLE' : null);
  if (!agent.isIdle && !kinds.has(ANY_KIND))
    for (const kind of Object.keys(review)) if (!kinds.has(kind)) kinds.set(kind, 'REVIEW_ONLY');
  for (const feature of features)
    for (const kind of feature.kindsWithoutWindows?.() ?? []) kinds.set(kind, 'WINDOWS_UNKNOWN');
  return kinds;
}

/** Says which kinds the signers cannot approve. */
export function shortageOf({ committee, self, signers, notes, agent, review = {} }: Voters): Shortage {
  const { validators, requiredVotes, quorum, total } = committee;
  const causeOf = (member: AuthorIndex, kind: string): Cause | null => {
    const kinds = notes.get(member)?.kinds;
    if (kinds === undefined) return null;
    const cause = kinds.get(kinds.has(kind) ? kind : ANY_KIND);
    return cause === undefined || cause === 'REVIEW_ONLY' ? 'NODE_NO_MODELS' : cause;
  };
  // An abstention is enough to open a case for people, but only if this node opens one too.
  const reviewsWith = (member: AuthorIndex, kind: string): boolean =>
    Object.hasOwn(review, kind) && notes.get(member)?.kinds.get(kind) === 'REVIEW_ONLY';
  const stakeOf = (members: readonly AuthorIndex[]): number =>
    members.reduce((sum, member) => sum + validators[member]!.stake, 0);
  const lackingOf = (kind: string): AuthorIndex[] =>
    [...notes.keys()].filter((member) => causeOf(member, kind) === 'NODE_NO_MODELS');
  const own = judgedBy(agent);
  // A node with nothing at all takes every record, and leaves it to the others. No node refuses a payment for its kind.
  const takes = (kind: string): boolean =>
    agent.isIdle || own.has(kind) || own.has(ANY_KIND) || kind === PAYMENT_DATA || kind === PROTOCOL_DATA.OTHER;
  const named = [...notes.values()].flatMap(({ kinds }) => [...kinds.keys()]);
  const taken = [...new Set([ANY_KIND, ...own.keys(), ...named])].filter(takes);
  if (taken.length === 0)
    return { code: 'NODE_NO_MODELS', messages: ['This validator has no model or rule, so it refuses all records.'] };
  const isAble = (member: AuthorIndex, kind: string): boolean =>
    causeOf(member, kind) === null || reviewsWith(member, kind);
  const short = taken.filter((kind) => stakeOf(signers.filter((member) => isAble(member, kind))) < requiredVotes);
  // Members get a new kind one after the other, and it is in use once enough of them have it.
  const isInUse = (kind: string): boolean => total - stakeOf(lackingOf(kind)) >= requiredVotes;
  const hinderedOf = (kind: string): { readonly name: string; readonly cause: Cause }[] =>
    signers.flatMap((member) => {
      const cause = causeOf(member, kind);
      return cause === null ? [] : { name: validators[member]!.name, cause };
    });
  const messageOf = (kind: string): string => {
    const away = validators.filter(({ index }) => !signers.includes(index)).map(({ name }) => `${name} does not sign`);
    const causes = [...hinderedOf(kind).map(({ name, cause }) => `${name} ${CAUSES[cause]}`), ...away];
    return `Too few members can approve ${kind === ANY_KIND ? 'records' : `records of kind ${kind}`}: ${causes.join('; ')}.`;
  };
  const isOwnFault = (kind: string): boolean => ![null, 'NODE_NO_MODELS'].includes(causeOf(self, kind));
  const unscored = short.filter((kind) => isInUse(kind) && hinderedOf(kind).some(({ cause }) => cause === 'NO_SCORES'));
  // While another kind works, only this node's own hindrance makes it unready. Otherwise one member could take all of them out of service.
  // The same holds if other members score nothing: a load balancer must still bring the record that can end this.
  const fatal =
    short.length === taken.length && unscored.length === 0
      ? (short.findLast(isInUse) ?? short.at(-1))
      : short.find((kind) => isInUse(kind) && isOwnFault(kind));
  const refusalOf = (kind: string): Refusal | null => {
    // A hindered member may abstain.
    const mayAbstain = (member: AuthorIndex): boolean =>
      isAble(member, kind) || (Object.hasOwn(review, kind) && isOutage(causeOf(member, kind)));
    // The votes of a quorum are enough for a case, and for a pooled score.
    if (stakeOf(signers.filter(mayAbstain)) >= quorum) return null;
    // The clients of every release repeat a record after NODE_BUSY, as they do after a timeout.
    const code = kind !== ANY_KIND && !isInUse(kind) ? 'KIND_UNJUDGED' : 'NODE_BUSY';
    return { code, message: `${messageOf(kind)} Tell the operators, and send the record again later.` };
  };
  const refused = fatal === undefined ? short : unscored;
  const refusals = new Map(taken.map((kind) => [kind, refused.includes(kind) ? refusalOf(kind) : null]));
  if (fatal !== undefined) {
    const causes = hinderedOf(fatal).map(({ cause }) => cause);
    return { code: causes.find(isOutage) ?? 'NODE_NO_MODELS', messages: [messageOf(fatal)], refusals, unscored };
  }
  // A model for every kind may only be meant for the kinds that other members name.
  const stoppedKinds = short.filter((kind) => kind !== ANY_KIND && (own.has(kind) || unscored.includes(kind)));
  const ownNamed = [...(notes.get(self)?.kinds ?? [])].filter(([kind]) => kind !== ANY_KIND);
  const isBlind = ownNamed.length > 0 && ownNamed.every(([, cause]) => cause === 'WINDOWS_UNKNOWN');
  const code = isBlind ? 'WINDOWS_UNKNOWN' : null;
  return { code, messages: stoppedKinds.map(messageOf), stoppedKinds, refusals, unscored };
}

function isOutage(cause: Cause | null): cause is 'MODEL_UNREACHABLE' | 'WINDOWS_UNKNOWN' {
  return cause === 'MODEL_UNREACHABLE' || cause === 'WINDOWS_UNKNOWN';
}

function judgedBy(agent: Voters['agent']): Map<string, boolean> {
  return new Map([...(agent.judgedKinds?.() ?? [[ANY_KIND, false]])].filter(([kind]) => isClientKind(kind)));
}
