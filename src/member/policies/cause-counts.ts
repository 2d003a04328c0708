/** Counts the records of this member's clients that have no `YES`: each once, under the cause that stopped it first. */
import { textIn } from '../../app/record-format.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import { type Cause, causeName, causeText } from '../../common/cause.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import type { NodeMetrics } from '../../node/metrics/metrics.ts';
import type { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';

const MAX_CAUSES = 256;
/** A record counts again if it is sent again after so many other stopped records. */
const MAX_RECORDS = 50_000;

type Sent = Pick<IdentifiedProposal, 'id' | 'proposal'>;

/** All ids of a record with a key have one name. */
export function recordNameOf({ id, proposal }: Sent): string {
  return toHex(proposal.sender.length > 0 ? sha3_256(textIn(proposal)) : id);
}

const prefixAt = (bytes: Uint8Array, at: number): number => (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;

export class CauseCounts {
  readonly #metrics: Pick<NodeMetrics, 'count'> | undefined;
  readonly #byText = new Map<string, [cause: Cause, count: number]>();
  /** The count that has each record, by the record's name. Null if none has it. */
  readonly #records = new BoundedMap<string, [Cause, number] | null>(MAX_RECORDS);
  /** The beginnings of their keys' hashes. Every approved record is looked up here. */
  readonly #keys = new BoundedMap<number, true>(MAX_RECORDS);

  constructor(metrics: Pick<NodeMetrics, 'count'> | undefined) {
    this.#metrics = metrics;
  }

  list(): [cause: Cause, count: number][] {
    return [...this.#byText.values()].filter(([, count]) => count > 0);
  }

  /** Returns false if the record has counted before. */
  add(kind: string, cause: Cause, sent: Sent): boolean {
    const name = recordNameOf(sent);
    if (this.#records.has(name)) return false;
    const text = causeText(cause);
    if (this.#byText.size < MAX_CAUSES) this.#byText.getOrInsert(text, [cause, 0]);
    const counted = this.#byText.get(text) ?? null;
    if (counted !== null) counted[1]++;
    this.#records.set(name, counted);
    if (sent.proposal.sender.length > 0) this.#keys.set(prefixAt(sent.proposal.sender, 0), true);
    this.#metrics?.count('causes_total', [kind, cause.code, causeName(cause)]);
    return true;
  }

  /** False if no counted record has the key of this proposal. */
  mayHave(proposals: ProposalList, i: number): boolean {
    if (this.#keys.size === 0) return false;
    const payload = proposals.payloads[i]!;
    const position = proposals.positions[i]!;
    return payload.senderBytes(position) > 0 && this.#keys.has(prefixAt(payload.bytes, payload.senderStart(position)));
  }

  /** Takes a record out that has its `YES` now. The metric is a counter, and cannot fall. */
  drop(name: string): void {
    const counted = this.#records.get(name);
    if (!counted) return;
    counted[1]--;
    this.#records.set(name, null);
  }
}
