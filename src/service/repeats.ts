/**
 * Decides what a record with a key becomes. The same record under the same key becomes the same proposal again, unless that one expired. So
 * a client that did not hear an answer may repeat itself, at any node. This file reads no clock, and keeps no state.
 */
import { SALT_BYTES, saltIn, textIn } from '../app/record-format.ts';
import { concatBytes, equalBytes, toHex, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { type ArchivedDecision, proposalWith } from '../node/archive/archived-decision.ts';
import type { Proposal } from '../protocol/types.ts';

/** The newest decisions under a key that are searched for the same record. */
const MAX_COMPARED_DECISIONS = 100;
const OWNER_PREFIX = utf8('pq/owner-salt/1');

/** The things that a node knows about the key of a record. */
export interface KeyFacts {
  /** The proposal that was approved under the key, and its decision if the node has it. */
  readonly winner: { readonly id: Uint8Array; readonly decision: ArchivedDecision | undefined } | undefined;
  /** True if a refusal must not name that proposal. */
  readonly hidesWinner: boolean;
  /** The proposals that this node has made under the key, and that have no decision yet. */
  readonly pending: readonly Proposal[];
  /** The decisions under the key, the newest first. Empty if the client wants its record judged again. */
  readonly decisions: IteratorObject<ArchivedDecision>;
  /** True if an earlier decision answers a repetition of its record. */
  readonly stands: (earlier: ArchivedDecision) => boolean;
}

export type Repeat =
  | { readonly becomes: 'new' | 'pending'; readonly proposal: Proposal }
  | { readonly becomes: 'approved' | 'decided'; readonly proposal: Proposal; readonly id: Uint8Array }
  | { readonly becomes: 'refused'; readonly error: PqError };

/** A node's way to make salts. `saltKey`: see `Identity`. */
export interface Salting {
  readonly kernels: Kernels;
  readonly saltKey: Uint8Array;
}

/** The salting for one owner. If two owners got the same id for a record, one could find the other's records by guessing their content. */
export function saltingFor({ kernels, saltKey }: Salting, owner: string): Salting {
  return { kernels, saltKey: kernels.sha3_256(OWNER_PREFIX, utf8(owner), saltKey).slice() };
}

/** The salt that `RecordBatch` gives to a record's text at this node. Nobody else can compute it. */
function saltOf({ kernels, saltKey }: Salting, text: Uint8Array): Uint8Array {
  return kernels.sha3_256(saltKey, text).slice(0, SALT_BYTES);
}

/** `proposal`: the new proposal that the record would become. `key`: the record's key, for messages. */
export function repeatOf(salting: Salting, proposal: Proposal, key: string, facts: KeyFacts): Repeat {
  const { winner, pending, decisions, stands } = facts;
  if (winner !== undefined) {
    const same = winner.decision && sameIn(salting, winner.decision, proposal);
    if (same !== undefined) return { becomes: 'approved', proposal: same, id: winner.id };
    const named = facts.hidesWinner ? undefined : toHex(winner.id);
    return { becomes: 'refused', error: keyTaken(key, named, winner.decision?.proposal() !== undefined) };
  }
  const waiting = pending.find((each) => equalBytes(textIn(each), textIn(proposal)));
  if (waiting !== undefined) return { becomes: 'pending', proposal: waiting };
  for (const earlier of decisions.take(MAX_COMPARED_DECISIONS)) {
    const same = stands(earlier) ? sameIn(salting, earlier, proposal) : undefined;
    if (same !== undefined) return { becomes: 'decided', proposal: same, id: earlier.decided.id };
  }
  return { becomes: 'new', proposal };
}

/** The proposal of a decision, if it has the same record as `proposal`. Once its body is deleted, only the same salt can show that. */
function sameIn(salting: Salting, earlier: ArchivedDecision, proposal: Proposal): Proposal | undefined {
  if (earlier.entry.proposalKind !== proposal.kind) return undefined;
  const text = textIn(proposal);
  const held = earlier.proposal()?.proposal;
  if (held !== undefined) return equalBytes(textIn(held), text) ? held : undefined;
  for (const salt of [saltIn(proposal), saltOf(salting, text)]) {
    const same = proposalWith(salting.kernels, earlier.entry, concatBytes(salt, text));
    if (same !== undefined) return same.proposal;
  }
  return undefined;
}

/** The refusal for a client whose scope hides the proposal that has the key. It does not tell whether that has the same record. */
export function keyTakenOutsideScope(key: string, lostText: string): PqError {
  const message = `A record that this client may not see was approved under the key ${JSON.stringify(key)}. It may be yours, if you sent it through another node or client, or before this node was upgraded or restored. Its operator can tell.${lostText}`;
  return new PqError('KEY_TAKEN', message);
}

/** `winner` is undefined if the caller may not learn it. */
function keyTaken(key: string, winner: string | undefined, isKnownToDiffer: boolean): PqError {
  const where = `under the key ${JSON.stringify(key)}${winner === undefined ? '' : `, as proposal ${winner}`}`;
  const data = winner === undefined ? {} : { winner };
  if (!isKnownToDiffer) {
    const deleted = `A record was approved ${where}. This node no longer has its content: this may be your own record.`;
    return new PqError('KEY_TAKEN', deleted, data);
  }
  const message = `Another record was approved ${where}. It may be the same event in another form, such as before a schema. Only for another event, choose another key.`;
  return new PqError('KEY_TAKEN', message, data);
}
