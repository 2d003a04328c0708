/** Lets the operator give records to a client. A home from a backup does not know who sent the later records. */

import { recordKey, recordText } from '../app/record-format.ts';
import { MAX_BATCH } from '../client/limits.ts';
import { toHex } from '../common/bytes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import type { NodeParts } from '../member/host.ts';
import { idOf } from '../member/review/rulings.ts';
import { hasKind, type Submitter } from '../node/access/scope.ts';
import type { ArchivedDecision } from '../node/archive/archived-decision.ts';
import type { Audit } from '../node/audit-log.ts';
import type { Freshness } from '../node/freshness.ts';
import type { Store } from '../store/store.ts';
import { type Lookup, parseId } from './lookup.ts';
import { firstProposalOf, isOwnRecord, type OwnRecordParts, ownUnderKey } from './own-records.ts';

/** Ids in one entry of the audit log. */
const AUDITED_AT_ONCE = 20;

export interface AssignmentParts extends OwnRecordParts, Pick<NodeParts, 'agent'> {
  readonly kernels: Kernels;
  readonly store: Pick<Store, 'owners'>;
  readonly lookup: Lookup;
  readonly freshness: Freshness;
  readonly audit?: Audit | undefined;
  /** Makes the client an owner of proposals, and of their rulings and claims. Resolves when that is durable. */
  readonly own: (ids: readonly Uint8Array[], client: Submitter) => Promise<void>;
}

export interface Assignment {
  /** Ids, or keys if `kind` is not empty. */
  readonly records: readonly string[];
  readonly kind: string;
  readonly force: boolean;
}

export type Assigned = { readonly id: string } | { readonly code: string; readonly message: string };

/** One result for each record. Throws `BATCH_BIG`. */
export async function assignRecords(parts: AssignmentParts, client: Submitter, asked: Assignment): Promise<Assigned[]> {
  const { records, kind, force } = asked;
  if (records.length > MAX_BATCH) throw new PqError('BATCH_BIG', `Send at most ${MAX_BATCH} records in one call.`);
  await parts.freshness.catchUp();
  const ids = new Set<string>();
  const results = records.map((name): Assigned => {
    try {
      const lapsed = kind === '' ? parts.store.owners.lapsed.get(parseId(name)) : undefined;
      if (lapsed !== undefined && parts.archive.byId(parseId(name)) === undefined) {
        if (!force && !lapsed.owners.includes(client.owner!)) throw ownedBy('client');
        const id = toHex(parseId(name));
        ids.add(id);
        return { id };
      }
      const decision = find(parts, kind, name);
      if (!hasKind(client, decision.kind))
        throw new PqError('CLIENT_DENIED', 'The client lacks the kind of this record: add it with pq clients change.');
      if (!force) requireUnowned(parts, decision, client);
      ids.add(idOf(firstProposalOf(parts, decision))).add(idOf(decision));
      return { id: idOf(decision) };
    } catch (error) {
      if (!isPqError(error)) throw error;
      return { code: error.code, message: error.message };
    }
  });
  const all = [...ids];
  const parsed = all.map((id) => parseId(id));
  await parts.own(parsed, client);
  for (let from = 0; from < all.length; from += AUDITED_AT_ONCE) {
    const details = { name: client.client, ids: all.slice(from, from + AUDITED_AT_ONCE), force };
    await parts.audit?.({ subject: 'clients', action: 'assigned', via: 'client', by: '', details });
  }
  return results;
}

function find(parts: AssignmentParts, kind: string, name: string): ArchivedDecision {
  const { kernels, lookup, freshness, agent } = parts;
  if (kind !== '') recordText({ kind, key: name, data: {} });
  freshness.require(kind === '' ? 'this decision was made' : 'no other decision has this key');
  const found =
    kind === '' ? lookup.byId(parseId(name)) : lookup.byKey(recordKey(kernels, kind, agent.readers.keyOf(kind, name)));
  const decision = found?.state === 'decided' ? found.archived : undefined;
  if (decision !== undefined) return (kind !== '' && ownUnderKey(parts, decision, undefined)) || decision;
  freshness.require('no decision has this id');
  throw new PqError(
    'PROPOSAL_UNKNOWN',
    `No commit that this node keeps has a decision on it.${parts.archive.deletedText}`,
  );
}

/** The list often comes from the client itself. Two owners of one record could both act on its `YES`. */
function requireUnowned(parts: AssignmentParts, decision: ArchivedDecision, { owner }: Submitter): void {
  const owners = parts.owners.at(decision.cursor, decision.decided.id);
  if (owners.includes(owner!) || (owners.length === 0 && isOwnRecord(parts, decision))) return;
  throw ownedBy(owners.length > 0 ? 'client' : 'member');
}

function ownedBy(sender: 'client' | 'member'): PqError {
  const message = `Another ${sender} has sent this record. Use --force only if this client may see it and act on it.`;
  return new PqError('RECORD_OWNED', message);
}
