import { indexesWhere } from '../../common/indexes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { MAX_PROPOSALS } from '../constants.ts';
import type { IdentifiedProposal } from '../types.ts';
import { Payload } from './payload.ts';

/**
 * Proposals that stay in the payloads that brought them: number i is at `positions[i]` of `payloads[i]`. The stages of a node hand on such
 * lists, and a proposal becomes an object only when somebody asks for it.
 */
export class ProposalList implements Iterable<IdentifiedProposal> {
  readonly payloads: readonly Payload[];
  readonly positions: readonly number[];

  constructor(payloads: readonly Payload[], positions: readonly number[]) {
    this.payloads = payloads;
    this.positions = positions;
  }

  /** Some proposals of one payload. Default: all. */
  static in(payload: Payload, positions: readonly number[] = indexesWhere(payload.count, () => true)): ProposalList {
    return new ProposalList(new Array<Payload>(positions.length).fill(payload), positions);
  }

  /** Proposals that came without a payload, such as those of a snapshot. */
  static of(kernels: Kernels, proposals: readonly IdentifiedProposal[]): ProposalList {
    const payloads = new Array<Payload>(proposals.length);
    for (let from = 0; from < proposals.length; from += MAX_PROPOSALS) {
      payloads.fill(Payload.of(kernels, proposals.slice(from, from + MAX_PROPOSALS)), from, from + MAX_PROPOSALS);
    }
    return new ProposalList(
      payloads,
      proposals.map((_, i) => i % MAX_PROPOSALS),
    );
  }

  /** The proposals of all lists, one after another. */
  static joined(lists: readonly ProposalList[]): ProposalList {
    if (lists.length === 1) return lists[0]!;
    return new ProposalList(
      lists.flatMap(({ payloads }) => payloads),
      lists.flatMap(({ positions }) => positions),
    );
  }

  get length(): number {
    return this.positions.length;
  }

  /** The `kind` in the head of proposal i. */
  kindOf(i: number): number {
    return this.payloads[i]!.kinds[this.positions[i]!]!;
  }

  /** See {@link Payload.statedKindOf}. */
  statedKindOf(i: number): string | undefined {
    return this.payloads[i]!.statedKindOf(this.positions[i]!);
  }

  at(i: number): IdentifiedProposal {
    return this.payloads[i]!.at(this.positions[i]!);
  }

  /** The proposals with these numbers, which must ascend. */
  pick(indexes: readonly number[]): ProposalList {
    if (indexes.length === this.length) return this;
    return new ProposalList(
      indexes.map((i) => this.payloads[i]!),
      indexes.map((i) => this.positions[i]!),
    );
  }

  /** The proposals [start, end). */
  slice(start: number, end: number): ProposalList {
    if (end - start === this.length) return this;
    return new ProposalList(this.payloads.slice(start, end), this.positions.slice(start, end));
  }

  /** These proposals as one payload. Throws `SSZ_LIMIT`. */
  toPayload(kernels: Kernels): Payload {
    const [first] = this.payloads;
    const isWhole =
      first?.count === this.length && this.positions.every((at, i) => at === i && this.payloads[i] === first);
    return isWhole ? first : Payload.gather(kernels, this.payloads, this.positions);
  }

  *[Symbol.iterator](): Generator<IdentifiedProposal> {
    for (let i = 0; i < this.length; i++) yield this.at(i);
  }
}

export const NO_PROPOSALS = new ProposalList([], []);
