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

type Cause = Hindrance | 'NODE_NO_MODELS';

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
}

export interface Shortage {
  readonly code: NodeProblem;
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
  // An abstention is enough to open a case for people.
  if (!agent.isIdle && !kinds.has(ANY_KIND))
    for (const kind of Object.keys(review)) kinds.set(kind, kinds.get(kind) ?? null);
  for (const feature of features)
    for (const kind of feature.kindsWithoutWindows?.() ?? []) kinds.set(kind, 'WINDOWS_UNKNOWN');
  return kinds;
}

/** Undefined if nothing is known that keeps the signers from approving. */
export function shortageOf({ committee, signers, notes, agent }: Voters): Shortage | undefined {
  const { validators, requiredVotes, total } = committee;
  const causeOf = (member: AuthorIndex, kind: string): Cause | null => {
    const kinds = notes.get(member)?.kinds;
    if (kinds === undefined) return null;
    const cause = kinds.get(kinds.has(kind) ? kind : ANY_KIND);
    return cause === undefined ? 'NODE_NO_MODELS' : cause;
  };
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
    const isAble = (cause: Cause | null): boolean => cause === null || (mayLack && cause === 'NODE_NO_MODELS');
    return stakeOf(signers.filter((member) => isAble(causeOf(member, kind)))) < requiredVotes;
  };
  const kind = inUse.length === 0 ? taken[0] : inUse.find(isShort);
  if (kind === undefined) return undefined;
  const hindered = signers.flatMap((member) => {
    const cause = causeOf(member, kind);
    return cause === null ? [] : { cause, text: `${validators[member]!.name} ${CAUSES[cause]}` };
  });
  const records = kind === ANY_KIND ? 'records' : `records of kind ${kind}`;
  return {
    code: hindered.find(({ cause }) => cause !== 'NODE_NO_MODELS')?.cause ?? 'NODE_NO_MODELS',
    message: `Too few members can approve ${records}: ${hindered.map(({ text }) => text).join('; ')}.`,
  };
}

function judgedBy(agent: Voters['agent']): Map<string, boolean> {
  return new Map([...(agent.judgedKinds?.() ?? [[ANY_KIND, false]])].filter(([kind]) => isClientKind(kind)));
}
