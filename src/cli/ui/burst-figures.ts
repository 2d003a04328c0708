/** Measures each burst of proposals at one node, and prints its figures when the network has become quiet. */

import { percentiles } from '../../backtest/statistics.ts';
import type { NodeEvent, NodeStats } from '../../client/events.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { duration, percent } from '../../common/format.ts';
import { isLearning } from './record-phases.ts';
import type { Terminal } from './terminal.ts';

/** A burst ends after this time without a new proposal. Milliseconds. */
const QUIET_MS = 1000;
/** The least number of decisions that make a burst. */
const MIN_DECISIONS = 2;
/** Limits the proposals that are followed, and the latencies that are kept. */
const MAX_FOLLOWED = 16_384;
/** A proposal that has no decision after this time is given up. Milliseconds. */
const GIVE_UP_MS = 60_000;

type Counters = Pick<NodeStats, 'cpuMs' | 'aiCpuMs' | 'bytesIn' | 'bytesOut'> & { readonly atMs: number };
type EventOf<Type extends NodeEvent['type']> = Extract<NodeEvent, { type: Type }>;

interface Burst {
  readonly start: Counters;
  /** Events describe only the first proposals of each block, so only these have a latency. */
  readonly latencies: number[];
  decisions: number;
}

export class BurstFigures {
  readonly #terminal: Terminal;
  readonly #stats: () => NodeStats;
  /** The time at which each undecided proposal entered the DAG. */
  readonly #seenMs = new BoundedMap<string, number>(MAX_FOLLOWED);
  /** The proposals of learning, which do not count. */
  readonly #ignored = new BoundedMap<string, true>(MAX_FOLLOWED);
  #uncertified: { readonly index: number; readonly count: number; readonly seenMs: readonly number[] }[] = [];
  #burst: Burst | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The models' CPU time before the burst. They judge an own proposal before its block exists, and rest between bursts. */
  #restingAiCpuMs: number;

  constructor(terminal: Terminal, stats: () => NodeStats) {
    this.#terminal = terminal;
    this.#stats = stats;
    this.#restingAiCpuMs = stats().aiCpuMs;
  }

  handle(event: NodeEvent): void {
    if (event.type === 'dag') this.#entered(event);
    else if (event.type === 'prism') this.#decided(event);
    else if (event.type === 'horizon') this.#certified(event);
  }

  #entered({ described, atMs }: EventOf<'dag'>): void {
    for (const { id, summary } of described) {
      if (isLearning(summary)) {
        this.#ignored.set(id, true);
        continue;
      }
      if (!this.#seenMs.has(id)) this.#seenMs.set(id, atMs);
      this.#burst ??= { start: { ...this.#stats(), aiCpuMs: this.#restingAiCpuMs, atMs }, latencies: [], decisions: 0 };
      clearTimeout(this.#timer);
    }
  }

  #decided({ index, decisions }: EventOf<'prism'>): void {
    const ids = decisions.map(({ id }) => id).filter((id) => !this.#ignored.has(id));
    if (this.#burst === undefined || ids.length === 0) return;
    this.#uncertified.push({ index, count: ids.length, seenMs: ids.flatMap((id) => this.#seenMs.get(id) ?? []) });
    for (const id of ids) this.#seenMs.delete(id);
  }

  #certified({ index, atMs }: EventOf<'horizon'>): void {
    const burst = this.#burst;
    const final = this.#uncertified.filter((commit) => commit.index <= index);
    if (burst === undefined || final.length === 0) return;
    this.#uncertified = this.#uncertified.slice(final.length);
    for (const { count, seenMs } of final) {
      burst.decisions += count;
      if (burst.latencies.length < MAX_FOLLOWED) burst.latencies.push(...seenMs.map((each) => atMs - each));
    }
    this.#seenMs.deleteOldestWhile((seenMs) => seenMs < atMs - GIVE_UP_MS);
    clearTimeout(this.#timer);
    if (this.#seenMs.size > 0 || this.#uncertified.length > 0) return;
    const end = { ...this.#stats(), atMs };
    this.#timer = setTimeout(() => {
      this.#burst = undefined;
      this.#restingAiCpuMs = end.aiCpuMs;
      if (burst.decisions >= MIN_DECISIONS) for (const line of linesOf(burst, end)) this.#terminal.line(line);
    }, QUIET_MS).unref();
  }
}

function linesOf({ start, latencies, decisions }: Burst, end: Counters): string[] {
  const ms = Math.max(1, end.atMs - start.atMs);
  const { p50, p99 } = percentiles(latencies);
  const modelsMs = end.aiCpuMs - start.aiCpuMs;
  const share = percent(modelsMs / Math.max(1, modelsMs + end.cpuMs - start.cpuMs));
  const rateOf = (name: 'bytesIn' | 'bytesOut'): string => `${((end[name] - start[name]) / ms).toFixed(0)} KB/s`;
  return [
    `This node measured ${decisions} decisions in ${duration(ms)}:`,
    `  latency     ${duration(p50)} from block to certificate (median), ${duration(p99)} (p99)`,
    `  throughput  ${((1000 * decisions) / ms).toFixed(1)} decisions a second`,
    `  models      ${end.aiCpuMs === 0 ? "run in the node's process, so their CPU time is not known" : `${share} of the CPU time`}`,
    `  network     ${rateOf('bytesIn')} in, ${rateOf('bytesOut')} out`,
  ];
}
