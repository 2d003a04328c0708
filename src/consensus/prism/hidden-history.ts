import type { Committee } from '../../protocol/committee/committee.ts';
import { hiddenWith } from './burden.ts';
import type { Dag, Vertex } from './dag.ts';

/**
 * The block, and the blocks in its history that the others may lack, children first, at most `limit` together. A liar can give a
 * long chain of its blocks to one validator alone. As soon as this validator links the newest one, all others need the whole
 * chain, and each block names only its parents. So an answer with one block at a time would stop the network for as many round
 * trips. A block is likely to be known if authors with more than f of the stake have linked it.
 */
export function withHiddenHistory(dag: Dag, block: Vertex, validity: number, limit: number): readonly Vertex[] {
  const found = new Set([block]);
  // The loop also visits blocks that are added to the set while it runs.
  for (const { block: child } of found) {
    for (const ref of child.header.parents) {
      if (found.size >= limit) return [...found];
      const parent = dag.find(ref);
      if (parent && parent.holders.stake < validity) found.add(parent);
    }
  }
  return [...found];
}

/** True if the blocks of `round` that own blocks may link at any time form a quorum. */
export function hasCleanQuorum(dag: Dag, committee: Committee, round: number): boolean {
  if (dag.exposures.size === 0 || round === 0) return dag.hasQuorumAt(round);
  let stake = 0;
  for (const { index, stake: own } of committee.validators) {
    if (dag.slot(round, index).some((block) => dag.isClean(block))) stake += own;
  }
  return stake >= committee.quorum;
}

/** True if authors that are not exposed have a quorum of blocks in `round`. */
export function hasUnexposedQuorum(dag: Dag, { validators, quorum }: Committee, round: number): boolean {
  let stake = 0;
  for (const { index, stake: own } of validators) {
    if (!dag.isExposed(index) && dag.slot(round, index).length > 0) stake += own;
  }
  return stake >= quorum;
}

/** A block, and how many blocks the others may have to fetch if an own block links it. 0 if own blocks may link it at any time. */
interface Choice {
  readonly block: Vertex;
  readonly hidden: number;
}

/**
 * One block of each author in `round`, in the order in which own blocks link them where a quorum needs them. Exposed authors come last.
 * `limit`: see {@link hiddenWith}.
 */
export function choicesAt(dag: Dag, committee: Committee, round: number, limit = Number.POSITIVE_INFINITY): Choice[] {
  const choices = committee.validators.flatMap(({ index }) => {
    const [block] = dag.slot(round, index);
    if (!block) return [];
    return [{ block, hidden: dag.isClean(block) ? 0 : hiddenWith(block, dag, limit) }];
  });
  const isExposed = ({ block }: Choice) => +dag.isExposed(block.block.ref.author);
  return choices.sort((a, b) => isExposed(a) - isExposed(b) || a.hidden - b.hidden);
}

/** How many hidden blocks come with a quorum of `round`. `limit`: see {@link hiddenWith}. */
export function hiddenInQuorum(dag: Dag, committee: Committee, round: number, limit?: number): number {
  let stake = 0;
  let sum = 0;
  for (const { block, hidden } of choicesAt(dag, committee, round, limit)) {
    if (stake >= committee.quorum) break;
    stake += committee.stakes[block.block.ref.author]!;
    sum += hidden;
  }
  return sum;
}
