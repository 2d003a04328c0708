import { toHex } from '../../common/bytes.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import type { ArchiveContext } from './context.ts';
import { PeerRows } from './peer-rows.ts';
import { type Answer, type ArchivePeers, matching } from './peers.ts';
import type { Cursor } from './segment.ts';

/** Gets single entries from peers. Those may be damaged in other places of the same segment, so that none can offer all of it. */
export class BorrowedRows {
  /** The peers on whose word alone an entry was taken. */
  readonly unconfirmed = new Set<PeerNumber>();
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;
  readonly #last: number;
  readonly #validators: number;
  #sources: readonly PeerRows[] | undefined;

  /** `last`: the last commit of the file. */
  constructor(context: ArchiveContext, peers: ArchivePeers, last: number, validators: number) {
    this.#context = context;
    this.#peers = peers;
    this.#last = last;
    this.#validators = validators;
  }

  /** Call it after a run of damaged rows. A peer that lacked one of those may have later ones. */
  endRun(): void {
    this.#sources = undefined;
  }

  /** The first entry at or after a cursor, if peers with f + 1 stake agree on it. `isChecked`: the caller has the root, so one is enough. */
  async from(cursor: Cursor, isChecked: boolean): Promise<Uint8Array | undefined> {
    const peers = this.#peers;
    this.#sources ??= peers
      .connected()
      .map((peer) => new PeerRows(this.#context, peers, peer, this.#last, this.#validators));
    const answers: Answer<Uint8Array>[] = [];
    for (const source of this.#sources) {
      const row = await source.from(cursor);
      if (row !== undefined) answers.push({ peer: source.peer, stake: source.stake, value: row.entry });
      const agreed = matching(answers, peers.committee.validity, toHex);
      if (agreed !== undefined) return agreed[0]!.value;
    }
    const [only] = isChecked ? answers : [];
    if (only !== undefined) this.unconfirmed.add(only.peer);
    return only?.value;
  }
}
