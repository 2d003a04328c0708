/** Stores the certificates that closed earlier epochs. Peers that are behind need them, and so does everybody who verifies proofs. */
import type { Kernels } from '../../kernels/kernels.ts';
import { commitDigest } from '../../protocol/blocks/commit.ts';
import { type Committee, committeeAfter } from '../../protocol/committee/committee.ts';
import {
  decodeEpochLink,
  type EpochLink,
  encodeEpochChain,
  encodeEpochLink,
} from '../../protocol/proofs/epoch-chain.ts';
import { isRecovery } from '../../protocol/proofs/recovery.ts';
import type { Certificate } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';

type EpochStore = Pick<Store, 'getMeta' | 'setMeta'>;

/** Bytes of links in one answer; the first one is sent whatever its size. */
const MAX_CHAIN_BYTES = 512 * 1024;

export class Epochs {
  readonly #store: EpochStore;

  constructor(store: EpochStore) {
    this.#store = store;
  }

  /** Stores the end of an epoch. It is durable before this node signs anything in the next one. */
  close(link: EpochLink): void {
    this.#store.setMeta(nameOf(link.certificate.commits[0]!.epoch), encodeEpochLink(link));
  }

  /** The closing certificate of an epoch, with the next committee. Undefined while the epoch is not over. */
  link(epoch: number): EpochLink | undefined {
    const bytes = this.#store.getMeta(nameOf(epoch));
    return bytes && decodeEpochLink(bytes);
  }

  /** The committee of an epoch; `first` is that of epoch 0. Undefined if this node does not know the end of the epoch before it. */
  committee(kernels: Kernels, first: Committee, epoch: number): Committee | undefined {
    if (epoch === 0) return first;
    const link = this.link(epoch - 1);
    if (link === undefined) return undefined;
    const { index, timestampMs } = link.certificate.commits[0]!;
    const digest = commitDigest(kernels, link.certificate.commits[0]!);
    return committeeAfter(kernels, { ...first, epoch: epoch - 1 }, link.members, {
      index,
      digest,
      timestampMs,
    });
  }

  /**
   * The committee at this commit time, not later than `present`. `first` is that of epoch 0. Undefined if this node does not know the ends
   * of the epochs since then.
   */
  committeeAt(kernels: Kernels, first: Committee, present: Committee, timeMs: number): Committee | undefined {
    let found: Committee | undefined = present;
    // An epoch begins with the time of the last commit before it.
    while (found && found.epoch > 0 && timeMs <= found.genesisTimeMs) {
      found = this.committee(kernels, first, found.epoch - 1);
    }
    return found;
  }

  /** The certificate of the last commit of an epoch, if it is over. */
  closing(epoch: number): Certificate | undefined {
    return this.link(epoch)?.certificate;
  }

  /** The stored links from the end of `epoch` on. */
  *linksFrom(epoch: number): Generator<EpochLink> {
    for (let [next, link] = [epoch, this.link(epoch)]; link !== undefined; link = this.link(++next)) yield link;
  }

  /** The links from the end of `epoch` on that operators have signed offline. */
  recoveriesFrom(epoch: number): EpochLink[] {
    return [...this.linksFrom(epoch).filter(({ certificate }) => isRecovery(certificate))];
  }

  /** The encoded chain from the committee of `epoch` on, as far as it fits one answer. To get the rest, ask again from a later epoch. */
  chainFrom(epoch: number): Uint8Array {
    const links: Uint8Array[] = [];
    let bytes = 0;
    for (let next = epoch; ; next++) {
      const link = this.#store.getMeta(nameOf(next));
      bytes += link?.length ?? 0;
      if (link === undefined || (links.length > 0 && bytes > MAX_CHAIN_BYTES)) return encodeEpochChain(links);
      links.push(link);
    }
  }
}

function nameOf(epoch: number): string {
  return `epoch/${epoch}`;
}
