/** The figures of a run: decisions, agreement with the labels, time to finality, cost. */
import { cpus, totalmem } from 'node:os';
import {
  falseAlarmRate,
  type Judgement,
  type Percentiles,
  type Quality,
  qualityOf,
  recallAt,
} from '../backtest/statistics.ts';
import type { NodeStats, ProposalOpinion } from '../client/events.ts';
import type { Outcome } from '../devnet/replay.ts';
import type { DecisionName } from '../protocol/types.ts';
import { countDecisions, finalityOf } from './client-report.ts';

/** The machine that figures were measured on. */
export interface Machine {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly platform: string;
  readonly node: string;
}

/** Cost of one node over the run. CPU: 100 is one core fully used. */
export interface NodeCost {
  readonly validator: number;
  readonly cpuPercent: number;
  /** CPU of the processes that run the models. It is not in `cpuPercent`. */
  readonly aiCpuPercent: number;
  /** Bytes received and sent. */
  readonly bytesPerSecond: number;
  readonly rssBytes: number;
  /** Opinions that were formed, were late, or failed because of a model; and model processes that replaced a dead one. */
  readonly opinions: NodeStats['opinions'];
}

export interface NodeQuality extends Quality {
  readonly validator: number;
}

/** The share of bad records that are found, when the network and every node reject the same share of good ones. */
export interface EqualFalseAlarms {
  /** The share of good records that the network rejected. */
  readonly rate: number;
  readonly network: number;
  /** Each node alone, with the threshold that gives this rate. */
  readonly nodes: readonly number[];
}

/** Finality while few records a second are submitted. */
export interface LightLoad {
  readonly perSecond: number;
  readonly records: number;
  readonly finalityMs: Percentiles | null;
  /** The share (0 … 1) of the machine's CPU that other programs took meanwhile; null where the system does not tell it. */
  readonly otherPrograms: number | null;
}

/** A replay at a pace that the machine handles easily. */
export interface LightRun extends Pick<LightLoad, 'perSecond' | 'otherPrograms'> {
  readonly outcomes: readonly Outcome[];
}

/** The content of the file that `--json FILE` writes. Shares and scores are 0 … 1. */
export interface Summary {
  readonly machine: Machine;
  readonly validators: number;
  readonly records: number;
  /** From the first submission to the certified decision, at the client. Null when nothing was decided. */
  readonly finalityMs: Percentiles | null;
  /** The same at light load. */
  readonly lightLoad: LightLoad;
  readonly proposalsPerSecond: number;
  readonly decisions: Readonly<Record<DecisionName, number>>;
  /** Approved proposals that failed in execution. */
  readonly failedReceipts: number;
  /** Records without a certified decision, by the code of the error. */
  readonly undelivered: Readonly<Record<string, number>>;
  /** Agreement with the labels. Positive: the record should be rejected. */
  readonly labels: {
    readonly network: Quality;
    readonly nodes: readonly NodeQuality[];
    /** Null unless there are records of both labels. */
    readonly atEqualFalseAlarms: EqualFalseAlarms | null;
  };
  readonly nodes: readonly NodeCost[];
  readonly rounds: number;
  readonly blocks: number;
  readonly commits: number;
  readonly seconds: number;
}

export interface RunData {
  /** Records that were submitted after the replay. No other figure includes them. */
  readonly lightLoad: LightRun;
  readonly outcomes: readonly Outcome[];
  /** The outcomes that `seconds` and `proposalsPerSecond` are measured on. Default: all. */
  readonly paced?: readonly Outcome[];
  /** For each validator, the opinions of its models by proposal id in hex. */
  readonly opinions: readonly ReadonlyMap<string, ProposalOpinion>[];
  readonly before: readonly NodeStats[];
  readonly after: readonly NodeStats[];
}

export function summarize({ outcomes, paced = outcomes, lightLoad, opinions, before, after }: RunData): Summary {
  const decided = outcomes.flatMap((outcome) => (outcome.certified === null ? [] : [outcome.certified]));
  const seconds = spanSeconds(paced);
  const network = outcomes.flatMap(networkJudgement);
  const nodes = opinions.map((byId) => nodeJudgements(outcomes, byId));
  return {
    machine: thisMachine(),
    validators: after.length,
    records: outcomes.length,
    finalityMs: finalityOf(outcomes),
    lightLoad: lightLoadOf(lightLoad),
    proposalsPerSecond: seconds === 0 ? 0 : paced.filter(({ certified }) => certified !== null).length / seconds,
    decisions: countDecisions(outcomes),
    failedReceipts: decided.filter(({ decision }) => decision.receipt !== 0).length,
    undelivered: undeliveredOf(outcomes),
    labels: {
      network: qualityOf(network),
      nodes: nodes.map((judgements, validator) => ({ validator, ...qualityOf(judgements) })),
      atEqualFalseAlarms: atEqualFalseAlarms(network, nodes),
    },
    nodes: after.map((stats, i) => costOf(i, before[i]!, stats)),
    rounds: span(before, after, (stats) => stats.round),
    blocks: span(before, after, (stats) => stats.blocksAccepted),
    commits: span(before, after, (stats) => stats.commitIndex),
    seconds,
  };
}

export function lightLoadOf({ perSecond, outcomes, otherPrograms }: LightRun): LightLoad {
  return { perSecond, records: outcomes.length, finalityMs: finalityOf(outcomes), otherPrograms };
}

export function thisMachine(): Machine {
  const all = cpus();
  return {
    cpu: all[0]?.model.trim() ?? 'unknown',
    cores: all.length,
    memoryBytes: totalmem(),
    platform: `${process.platform} ${process.arch}`,
    node: process.version,
  };
}

/** Seconds from the first submission to the last certified decision. */
function spanSeconds(outcomes: readonly Outcome[]): number {
  let firstMs = Number.POSITIVE_INFINITY;
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const { submittedMs, certified } of outcomes) {
    firstMs = Math.min(firstMs, submittedMs);
    if (certified !== null) lastMs = Math.max(lastMs, certified.certifiedMs);
  }
  return lastMs > firstMs ? (lastMs - firstMs) / 1000 : 0;
}

function undeliveredOf(outcomes: readonly Outcome[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { error } of outcomes) if (error !== null) counts[error.code] = (counts[error.code] ?? 0) + 1;
  return counts;
}

/**
 * The network's score is the confidence for REJECTED, 1 − confidence for APPROVED, and 0.5 otherwise. EXPIRED and a missing
 * decision count as wrong, whatever the label.
 */
function networkJudgement({ record, certified }: Outcome): Judgement[] {
  if (record.positive === undefined) return [];
  const { positive } = record;
  if (certified === null) return [{ positive, score: 0.5, verdict: 'undecided' }];
  const { decision, confidence } = certified.decision;
  const sure = confidence / 10_000;
  if (decision === 'REJECTED') return [{ positive, score: sure, verdict: 'reject' }];
  if (decision === 'APPROVED') return [{ positive, score: 1 - sure, verdict: 'approve' }];
  // The models approved a proposal in conflict; only the conflict check refused it.
  return [{ positive, score: 0.5, verdict: decision === 'CONFLICT' ? 'approve' : 'undecided' }];
}

/** A node's score is the p of its models, and its verdict is its vote. An abstention and a missing opinion are no verdicts. */
function nodeJudgements(outcomes: readonly Outcome[], byId: ReadonlyMap<string, ProposalOpinion>): Judgement[] {
  return outcomes.flatMap(({ record, certified }): Judgement[] => {
    if (record.positive === undefined || certified === null) return [];
    const opinion = byId.get(Buffer.from(certified.id).toString('hex'));
    const { positive } = record;
    if (opinion === undefined) return [{ positive, score: 0.5, verdict: 'undecided' }];
    return [{ positive, score: opinion.p, verdict: VERDICTS[opinion.verdict] }];
  });
}

function atEqualFalseAlarms(
  network: readonly Judgement[],
  nodes: readonly (readonly Judgement[])[],
): EqualFalseAlarms | null {
  const [rate, { recall }] = [falseAlarmRate(network), qualityOf(network)];
  if (rate === null || recall === null) return null;
  const recalls = nodes.map((judgements) => recallAt(judgements, rate));
  return recalls.includes(null) ? null : { rate, network: recall, nodes: recalls as number[] };
}

const VERDICTS = { APPROVE: 'approve', REJECT: 'reject', ABSTAIN: 'undecided' } as const;

function costOf(validator: number, before: NodeStats, after: NodeStats): NodeCost {
  const ms = Math.max(1, after.uptimeMs - before.uptimeMs);
  return {
    validator,
    cpuPercent: (100 * (after.cpuMs - before.cpuMs)) / ms,
    aiCpuPercent: (100 * (after.aiCpuMs - before.aiCpuMs)) / ms,
    bytesPerSecond: (1000 * (after.bytesIn + after.bytesOut - before.bytesIn - before.bytesOut)) / ms,
    rssBytes: after.rssBytes,
    opinions: {
      scored: after.opinions.scored - before.opinions.scored,
      late: after.opinions.late - before.opinions.late,
      failed: after.opinions.failed - before.opinions.failed,
      restarts: after.opinions.restarts - before.opinions.restarts,
    },
  };
}

/** The growth of a counter at the node where it grew most. */
function span(before: readonly NodeStats[], after: readonly NodeStats[], of: (stats: NodeStats) => number): number {
  return Math.max(0, ...after.map((stats, i) => of(stats) - of(before[i]!)));
}
