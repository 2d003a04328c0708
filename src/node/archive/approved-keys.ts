import type { RecordKeys } from '../../app/records.ts';
import { equalBytes } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { ArchivedDecision } from './archived-decision.ts';
import type { ArchiveContext } from './context.ts';
import { APPROVED_KEY_BYTES } from './indexes.ts';

/** Keys that wait in memory while those of the state are copied. */
const KEYS_PER_RUN = 2 ** 17;

/** `taken`: another record was approved under the key. `unknown`: this node cannot tell yet. */
export type KeyProblem = 'taken' | 'unknown';

/** The approved keys of all time. The application's state has only the newest ones, and would execute a second record under an older key. */
export class ApprovedKeys {
  readonly #context: Pick<ArchiveContext, 'archive' | 'reader'>;
  readonly #stateOf: (() => RecordKeys | undefined) | undefined;

  /** `stateOf` gives the keys of the present state, and undefined in a chain without records. */
  constructor(
    context: Pick<ArchiveContext, 'archive' | 'reader'>,
    stateOf: (() => RecordKeys | undefined) | undefined,
  ) {
    this.#context = context;
    this.#stateOf = stateOf;
  }

  get #state(): RecordKeys | undefined {
    return this.#stateOf?.();
  }

  /** True once the state has dropped a key. */
  get hasForgotten(): boolean {
    return this.#state !== undefined && this.#state.approved > this.#state.limit;
  }

  /** True once the state may forget a key soon. From then on, validators check keys before they vote. */
  get areGuarded(): boolean {
    return this.#state !== undefined && this.#state.approved >= this.#safeAge;
  }

  /** The state goes on between a vote and the execution. So a key in the oldest quarter of a full table counts as forgotten. */
  get #safeAge(): number {
    return (3 * (this.#state?.limit ?? 0)) / 4;
  }

  /** True if a key that {@link winner} does not find was never approved. */
  get areComplete(): boolean {
    if (!this.hasForgotten) return true;
    const { wanted, isIndexed } = this.#context.archive;
    return wanted.keys.isEmpty && isIndexed;
  }

  /** The id of the record that was approved under a key. Throws `ARCHIVE_DAMAGED`. */
  winner(keyHash: Uint8Array): Uint8Array | undefined {
    return this.#state?.idOf(keyHash) ?? (this.hasForgotten ? this.#context.reader.approvedUnder(keyHash) : undefined);
  }

  /** The decision on the record of {@link winner}, if the archive has it. Throws `ARCHIVE_DAMAGED`. */
  approval(keyHash: Uint8Array): ArchivedDecision | undefined {
    const { reader } = this.#context;
    const id = this.#state?.idOf(keyHash);
    if (id !== undefined) return reader.byId(id);
    return this.hasForgotten ? reader.approvalUnder(keyHash) : undefined;
  }

  /** The reason why this validator must not approve a proposal, whatever its models say. */
  problemOf(payload: Payload, position: number): KeyProblem | undefined {
    if (!this.areGuarded || !isRecordKind(payload.kinds[position]!) || payload.senderBytes(position) !== DIGEST_BYTES)
      return undefined;
    const sender = payload.senderOf(position);
    if ((this.#state!.ageOf(sender) ?? this.#safeAge) < this.#safeAge) return undefined;
    try {
      const winner = this.winner(sender);
      if (winner !== undefined) return equalBytes(winner, payload.idOf(position)) ? undefined : 'taken';
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
      return 'unknown';
    }
    return this.areComplete ? undefined : 'unknown';
  }

  /** Copies the state's keys into the archive. Call it when the state comes from commits that the archive lacks. */
  copyState(): void {
    const { approved } = this.#context.archive.indexes;
    for (const page of this.#state?.pages() ?? []) {
      for (let at = 0; at < page.length; at += APPROVED_KEY_BYTES) {
        approved.add(page.subarray(at, at + APPROVED_KEY_BYTES));
      }
      if (approved.waiting >= KEYS_PER_RUN) approved.flush();
    }
    approved.flush();
  }
}
