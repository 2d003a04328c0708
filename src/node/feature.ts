/** The calls that the core of a node makes to its features. The core knows them only by these types. */

import type { NodeProblem } from '../client/messages.ts';
import type { PqError } from '../common/errors.ts';
import type { ConsensusEvent } from '../consensus/events.ts';
import type { Payload } from '../protocol/blocks/payload.ts';
import type { AcceptedBlock } from '../protocol/types.ts';
import type { ClientName } from '../qzmq/shares.ts';
import type { Screening } from './admission/screening.ts';
import type { Judgement, JudgeParts } from './drive/judge.ts';
import type { Problem } from './problem.ts';

type Executed = Extract<ConsensusEvent, { type: 'executed' }>;

/** The life of a feature, in the order of the calls. Each call goes to the features in the order of their list. */
export interface Feature {
  /** Throws if the node must not start with its settings. It changes nothing. */
  check?(): void;
  /** Called before the recovery. */
  open?(): Promise<void>;
  /** Called at the start, and whenever a snapshot from peers has replaced the state. */
  recovered?(from: 'store' | 'snapshot'): void;
  /** The archive has the event's decisions already. Events also come during a recovery. */
  onEvent?(event: ConsensusEvent): void;
  /** Called when this node has judged a block, also if that is too late for a vote. */
  onOpinion?(block: AcceptedBlock, judgement: Judgement): void;
  /** Called when the agent's models, rules or windows may have changed. */
  onPolicy?(): void;
  problems?(): readonly Problem[];
  /** The reason why this node refuses ordinary records. */
  obstacle?(): NodeProblem | undefined;
  /** The kinds of which this node approves no record, because a window that it reads is unknown. */
  kindsWithoutWindows?(): readonly string[];
  /** Ends timers at once. */
  stop?(): void;
  /** The first part of the core that {@link close} needs. They close in this order, with the sessions after the archive. Default: the store. */
  readonly closesBefore?: 'archive' | 'agent' | 'store';
  close?(): Promise<void>;
}

/** The list of features, and the calls whose place or result matters to the core. */
export interface FeatureHooks extends Pick<JudgeParts, 'windows' | 'policies' | 'agreement'> {
  readonly all: readonly Feature[];
  readonly screening: Screening;
  readonly owners: {
    /** Called before new proposals go to the log. */
    take(ids: Uint8Array, client: ClientName): void;
    /** Called before the archive gets the commit. Returns the client of each decision. */
    executed(commit: Executed['commit'], decisions: Executed['decisions']): (i: number) => string;
    lapsed(id: Uint8Array): void;
  };
  /** The reason why a client must not send this proposal; null if there is none. */
  problemOf(payload: Payload, position: number): PqError | null;
  /** P(should be rejected) of a proposal that a feature judges in place of the models. */
  ruleOn(payload: Payload, position: number): number | undefined;
}
