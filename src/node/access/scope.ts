/** The part of the records that a client may see. `src/member/owners/visibility.ts` applies it. */
import type { Refusal } from '../../client/messages.ts';
import type { ClientName } from '../../qzmq/shares.ts';

/** `own`: the records that this client has submitted. `member`: those of any client of this validator. */
export const SCOPES = ['own', 'member', 'all'] as const;
export type Scope = (typeof SCOPES)[number];

export interface Scoped {
  /** Default: `all`. */
  readonly scope?: Scope | undefined;
  /** The kinds that it may propose and see. Default: every kind, and the proposals that are no records. */
  readonly kinds?: readonly string[] | undefined;
  /** 16 hex digits that stand for a named client as the owner of records. A later client with the same name has others. */
  readonly owner?: string | undefined;
}

/** The author of a call. Its `session` and `host` name its share of the node. */
export interface Submitter extends ClientName, Scoped {
  /** The name of a named client. */
  readonly client?: string;
  /** Present if this call may wait longer for room after a start: see `Backlog`. */
  readonly isPatient?: true;
}

/** True if some records are hidden from this client. */
export function isLimited({ scope = 'all', kinds }: Scoped): boolean {
  return scope !== 'all' || kinds !== undefined;
}

export function hasKind({ kinds }: Scoped, kind: string): boolean {
  return kinds === undefined || kinds.includes(kind);
}

export function isSameScope(a: Scoped, b: Scoped): boolean {
  if (!isLimited(a) || !isLimited(b)) return isLimited(a) === isLimited(b);
  return a.scope === b.scope && a.owner === b.owner && a.kinds?.join() === b.kinds?.join();
}

/** The answer to a proposal whose kind the client lacks. */
export const KIND_DENIED: Refusal = {
  code: 'CLIENT_DENIED',
  message: "This client may not propose this kind. The node's operator can add it with pq clients change.",
};
