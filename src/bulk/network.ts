/**
 * This folder sends the rows of a table to a network: as records, or as labels. It may import `backtest`, but no command line, and it
 * prints nothing.
 */

import type { AnswerVerifier, Submission } from '../client/http/answer-verifier.ts';
import type { HttpNode } from '../client/http/http-node.ts';
import type { MaskCalls } from '../client/http/mask-calls.ts';

/** The network that gets the rows. */
export interface Network {
  /** The kinds for which the first node has a veto. Undefined if that node has not answered. */
  readonly vetoKinds?: readonly string[] | undefined;
  readonly nodes: readonly HttpNode[];
  /** The calls of `Mask` at the first node. */
  readonly masks: MaskCalls;
  /** The kinds that the first node to answer takes, if it has masks. */
  readonly onlyKinds?: readonly string[];
  /** The id that a record gets in this network. */
  readonly idOf: (submission: Submission) => string;
  /** Null without a genesis document. */
  readonly verifier: AnswerVerifier | null;
}
