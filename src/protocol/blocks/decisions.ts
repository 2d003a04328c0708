import { copyBytes } from '../../common/bytes.ts';
import { DECISION, type DecisionName, REASON, type ReasonName } from '../types.ts';
import { DECISION_LEAF_BYTES, type DecisionFields, decodeDecisionLeaf, type ExecutedDecision } from './commit.ts';
import { DIGEST_BYTES } from './header.ts';

const DECISION_NAMES = namesOf<DecisionName>(DECISION);
const REASON_NAMES = namesOf<ReasonName>(REASON);

/**
 * The decisions of one commit, in order, as the leaves that the commit names. The store, the proofs and the clients get the same bytes. An
 * object for a decision is made only when somebody asks for it.
 */
export class DecisionList implements Iterable<ExecutedDecision> {
  readonly length: number;
  /** 40 bytes for each decision, without gaps. */
  readonly leaves: Uint8Array;

  constructor(leaves: Uint8Array) {
    this.leaves = leaves;
    this.length = leaves.length / DECISION_LEAF_BYTES;
  }

  /** A list whose decisions are still to be written with {@link put}. */
  static blank(length: number): DecisionList {
    return new DecisionList(new Uint8Array(length * DECISION_LEAF_BYTES));
  }

  /** `receipts`: 0 for each decision if left out. */
  static of(decisions: readonly DecisionFields[], receipts?: ArrayLike<number>): DecisionList {
    const list = DecisionList.blank(decisions.length);
    for (const [i, { id, decision, reason, confidence }] of decisions.entries()) {
      list.put(i, id, decision, reason, confidence);
    }
    return receipts === undefined ? list : list.withReceipts(receipts);
  }

  /** Writes decision `i`, with receipt 0. `ids` has its id from `idAt` on. */
  put(i: number, ids: Uint8Array, decision: DecisionName, reason: ReasonName, confidence: number, idAt = 0): void {
    const at = i * DECISION_LEAF_BYTES;
    copyBytes(ids, idAt, idAt + DIGEST_BYTES, this.leaves, at);
    this.leaves[at + DIGEST_BYTES] = DECISION[decision];
    this.leaves[at + DIGEST_BYTES + 1] = REASON[reason];
    this.leaves[at + DIGEST_BYTES + 2] = confidence;
    this.leaves[at + DIGEST_BYTES + 3] = confidence >>> 8;
  }

  /** These decisions with the receipts of their execution. */
  withReceipts(receipts: ArrayLike<number>): DecisionList {
    let list: DecisionList = this;
    for (let i = 0; i < this.length; i++) {
      if (receipts[i] === 0) continue;
      if (list === this) list = new DecisionList(this.leaves.slice());
      const at = i * DECISION_LEAF_BYTES + DIGEST_BYTES + 4;
      for (let k = 0; k < 4; k++) list.leaves[at + k] = receipts[i]! >>> (8 * k);
    }
    return list;
  }

  /** Where the id of decision `i` begins in {@link leaves}. */
  idAt(i: number): number {
    return i * DECISION_LEAF_BYTES;
  }

  decisionOf(i: number): DecisionName {
    return DECISION_NAMES[this.leaves[i * DECISION_LEAF_BYTES + DIGEST_BYTES]!]!;
  }

  reasonOf(i: number): ReasonName {
    return REASON_NAMES[this.leaves[i * DECISION_LEAF_BYTES + DIGEST_BYTES + 1]!]!;
  }

  confidenceOf(i: number): number {
    const at = i * DECISION_LEAF_BYTES + DIGEST_BYTES + 2;
    return this.leaves[at]! | (this.leaves[at + 1]! << 8);
  }

  receiptOf(i: number): number {
    const at = i * DECISION_LEAF_BYTES + DIGEST_BYTES + 4;
    return (
      (this.leaves[at]! | (this.leaves[at + 1]! << 8) | (this.leaves[at + 2]! << 16) | (this.leaves[at + 3]! << 24)) >>>
      0
    );
  }

  /** The id is a view of {@link leaves}. */
  at(i: number): ExecutedDecision {
    return decodeDecisionLeaf(this.leaves.subarray(i * DECISION_LEAF_BYTES, (i + 1) * DECISION_LEAF_BYTES));
  }

  /** The decisions at these positions, which must ascend. */
  pick(positions: readonly number[]): DecisionList {
    if (positions.length === this.length) return this;
    const leaves = new Uint8Array(positions.length * DECISION_LEAF_BYTES);
    for (const [i, position] of positions.entries()) {
      const at = position * DECISION_LEAF_BYTES;
      leaves.set(this.leaves.subarray(at, at + DECISION_LEAF_BYTES), i * DECISION_LEAF_BYTES);
    }
    return new DecisionList(leaves);
  }

  *[Symbol.iterator](): Generator<ExecutedDecision> {
    for (let i = 0; i < this.length; i++) yield this.at(i);
  }
}

export const NO_DECISIONS = new DecisionList(new Uint8Array(0));

/** The names by their numbers. */
function namesOf<Name extends string>(numbers: Readonly<Record<Name, number>>): Name[] {
  const names: Name[] = [];
  for (const name of Object.keys(numbers) as Name[]) names[numbers[name]] = name;
  return names;
}
