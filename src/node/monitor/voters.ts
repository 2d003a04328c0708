/**
 * Finds out whether enough members can approve the records that this node takes. A member without a note is taken to judge every kind.
 *
 * A note only takes its author's own stake out of the count, as a report that it does not sign would. So it gives a liar no new power.
 */
import { ANY_KIND, PROTOCOL_DATA } from '../../agent/proposals.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import type { NodeProblem } from '../../client/messages.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { AuthorIndex } from '../../protocol/types.ts';
import type { Feature } from '../feature.ts';
import type { NodeParts } from '../node-parts.ts';
import { type Hindrance, isClientKind, type MemberNote } from './member-notes.ts';

type Cause = Exclude<Hindrance, 'REVIEW_ONLY'> | 'NODE_NO_MODELS';

const CAUSES: Readonly<Record<Cause, string>> = {
  NODE_NO_MODELS: 'has no model or rule for them',
  MODEL_UNREACHABLE: 'gets no answer from its language model',
  WINDOWS_UNKNOWN: 'does not know a window',
};

export interface Voters {
  readonly committee: Pick<Committee, 'validators' | 'requiredVotes' | 'total'>;
  readonly signers: readonly AuthorIndex[];
  /** The newest note of each member, this node included. */
  readonly notes: ReadonlyMap<AuthorIndex, MemberNote>;
  readonly agent: Pick<NodeParts['agent'], 'isIdle' | 'judgedKinds'>;
  readonly review: NodeParts['review'];
}

export interface Shortage {
  /** Null if it only concerns a kind that too few members have yet. The node then stays ready for the other kinds. */
  readonly code: NodeProblem | null;
  /** A sentence for the operator. */
  readonly message: string;
}

/** The kinds of this node's note. */
export function ownKindsOf(
  { agent, review = {} }: Pick<NodeParts, 'agent' | 'review'>,
  features: readonly Pick<Feature, 'kindsWithoutWindows'>[],
): MemberNote['kinds'] {
  const kinds = new Map<string, Hindrance | null>();
  for (const [kind, isOut] of judgedBy(agent)) kinds.set(kind, isOut ? 'MODEL_UNREACHABLE' : null);
  if (!agent.isIdle && !kinds.has(ANY_KIND))
    for (const kind of Object.keys(review)) if (!kinds.has(kind)) kinds.set(kind, 'REVIEW_ONLY');
  for (const feature of features)
    for (const kind of feature.kindsWithoutWindows?.() ?? []) kinds.set(kind, 'WINDOWS_UNKNOWN');
  return kinds;
}

/** Undefined if nothing is known that keeps the signers from approving. */
export function shortageOf({ committee, signers, notes, agent, review = {} }: Voters): Shortage | undefined {
  const { validators, requiredVotes, total } = committee;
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
    return { code: 'NODE_NO_MODELS', message: 'This validator has no model or rule, so it refuses all records.' };
  // Members get a new kind one after the other. That must not stop the kinds which are in use.
  const inUse = taken.filter((kind) => total - stakeOf(lackingOf(kind)) >= requiredVotes);
  const isShort = (kind: string): boolean => {
    // A model for every kind may only be meant for the kinds that other members name.
    const mayLack = kind === ANY_KIND && inUse.length > 1;
    const isAble = (member: AuthorIndex): boolean => {
      const cause = causeOf(member, kind);
      return cause === null || (mayLack && cause === 'NODE_NO_MODELS') || reviewsWith(member, kind);
    };
    return stakeOf(signers.filter(isAble)) < requiredVotes;
  };
  const stopped = (inUse.length === 0 ? taken : inUse).find(isShort);
  const rare = [...own.keys()].filter((each) => each !== ANY_KIND && !inUse.includes(each));
  const kind = stopped ?? rare[0];
  if (kind === undefined) return undefined;
  const hindered = signers.flatMap((member) => {
    const cause = causeOf(member, kind);
    return cause === null ? [] : { cause, text: `${validators[member]!.name} ${CAUSES[cause]}` };
  });
  const records = kind === ANY_KIND ? 'records' : `records of kind ${kind}`;
  const further = rare.filter((each) => each !== kind);
  const more = further.length === 0 ? '' : ` Too few also have a model or rule for: ${further.join(', ')}.`;
  const code = hindered.find(({ cause }) => cause !== 'NODE_NO_MODELS')?.cause ?? 'NODE_NO_MODELS';
  return {
    code: stopped === undefined ? null : code,
    message: `Too few members can approve ${records}: ${hindered.map(({ text }) => text).join('; ')}.${more}`,
  };
}

function judgedBy(agent: Voters['agent']): Map<string, boolean> {
  return new Map([...(agent.judgedKinds?.() ?? [[ANY_KIND, false]])].filter(([kind]) => isClientKind(kind)));
}
