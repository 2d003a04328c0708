import { setTimeout as delay } from 'node:timers/promises';
import { Counter, Gauge, Histogram, Registry } from '@prometheus-io/client';
import { ID_BYTES, type Submitted } from '../../client/messages.ts';
import type { Expiry } from '../../crypto/tls-files.ts';
import { type ClientName, LABELS_CLIENT, LEARNING_CLIENT, LOCAL_CLIENT, REVIEW_CLIENT } from '../../qzmq/shares.ts';
import type { Caller } from '../access/access.ts';
import type { Clock } from '../clock.ts';
import { type Definition, type Figures, METRICS, type MetricName, PREFIX } from './definitions.ts';
import { type DiskUse, diskUseOf } from './disk-use.ts';

/** Upper limits of the buckets of every histogram, in seconds. */
const BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];
/** Series of one counter. Further ones are counted together, with {@link OTHER} for every label. */
export const MAX_SERIES = 1_000;
const OTHER = '(other)';
const OK = 'OK';
/** Least time between two readings of the disk, because anybody at `metricsListen` may scrape. Milliseconds. */
const DISK_EVERY_MS = 10_000;
/** A scrape waits so long for the disk, and then reports the previous reading. Milliseconds. */
const DISK_WAIT_MS = 1_000;
const LOOP_TIMER_MS = 100;
/** Submits that are decided and wait for their certificate. More are left out of the histogram. */
const MAX_UNCERTIFIED = 65_536;

export interface MetricsParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly figures: () => Figures;
}

/** The metrics of one node. Each node has a registry of its own, so that several can run in one process. */
export class NodeMetrics {
  readonly #parts: MetricsParts;
  readonly #registry = new Registry();
  readonly #metrics = new Map<string, Counter | Gauge | Histogram>();
  /** The label values that {@link count} has seen, by metric. */
  readonly #series = new Map<MetricName, Set<string>>();
  readonly #uncertified: { readonly index: number; readonly takenMs: number }[] = [];
  #directory: string | undefined;
  #expiries: (() => readonly Expiry[]) | undefined;
  #disk: DiskUse | undefined;
  #diskReading: Promise<void> | undefined;
  #diskReadMs = Number.NEGATIVE_INFINITY;
  #loopTimer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(parts: MetricsParts) {
    this.#parts = parts;
    for (const [name, { type, help, labels }] of Object.entries(METRICS)) {
      const options = { name: PREFIX + name, help, labelNames: labels, registers: [this.#registry] };
      if (type === 'histogram') this.#metrics.set(name, new Histogram({ ...options, buckets: BUCKETS }));
      else this.#metrics.set(name, type === 'gauge' ? new Gauge(options) : new Counter(options));
    }
  }

  /** Reports the size of this folder, and the free space on its disk. */
  watchDisk(directory: string): void {
    this.#directory = directory;
  }

  /** Reports when these TLS certificates expire. */
  watchTls(expiries: () => readonly Expiry[]): void {
    this.#expiries = expiries;
  }

  /** Adds to a counter that has no `read`. `labels`: the values, in the order of the definition. */
  count(name: MetricName, labels: readonly string[] = [], amount = 1): void {
    const seen = this.#series.get(name) ?? new Set();
    const key = labels.join('\n');
    if (seen.size < MAX_SERIES) this.#series.set(name, seen.add(key));
    (this.#metrics.get(name) as Counter).labels(...(seen.has(key) ? labels : labels.map(() => OTHER))).inc(amount);
  }

  /** Returns a function that adds the time since this call to a histogram. */
  startTimer(name: MetricName): () => void {
    // The library's timer takes several times as long, and each block has several timers.
    const startMs = performance.now();
    return () => this.observe(name, (performance.now() - startMs) / 1000);
  }

  /** Adds a time to a histogram. */
  observe(name: MetricName, seconds: number): void {
    (this.#metrics.get(name) as Histogram).observe(seconds);
  }

  /** Counts a call of the API that has ended. `code`: that of its error; undefined if it has none. */
  called(caller: ClientName | undefined, method: string, code = OK): void {
    this.count('api_calls_total', [labelOf(caller), method, code]);
  }

  /** Counts the proposals of a submit. */
  submitted(caller: ClientName, { ids, refusals }: Submitted): void {
    const counts = new Map([[OK, ids.length / ID_BYTES - refusals.size]]);
    for (const { code } of refusals.values()) counts.set(code, (counts.get(code) ?? 0) + 1);
    for (const [code, count] of counts) this.count('proposals_submitted_total', [labelOf(caller), code], count);
  }

  /** Commit `index` has decided the last proposals of submits that were taken at these times. */
  decided(index: number, times: readonly number[]): void {
    for (const takenMs of times)
      if (this.#uncertified.length < MAX_UNCERTIFIED) this.#uncertified.push({ index, takenMs });
  }

  /** All commits up to `index` are final. */
  certified(index: number): void {
    const final = this.#uncertified.findLastIndex((submit) => submit.index <= index) + 1;
    for (const { takenMs } of this.#uncertified.splice(0, final)) {
      this.observe('finality_seconds', (this.#parts.clock.now() - takenMs) / 1000);
    }
  }

  /** All metrics in the text format of Prometheus. */
  async text(): Promise<string> {
    this.#watchLoop();
    await this.#readDisk();
    const figures = { ...this.#parts.figures(), disk: this.#disk, tls: this.#expiries?.() };
    for (const [name, definition] of Object.entries(METRICS)) this.#read(name, definition, figures);
    return this.#registry.metrics();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#loopTimer);
  }

  #read(name: string, { read }: Definition, figures: Figures): void {
    if (read === undefined) return;
    const metric = this.#metrics.get(name) as Counter | Gauge;
    const value = read(figures);
    metric.reset();
    if (value === undefined) metric.remove();
    else if (typeof value === 'number') metric.inc(value);
    else for (const series of value) metric.labels(...(series.slice(0, -1) as string[])).inc(series.at(-1) as number);
  }

  async #readDisk(): Promise<void> {
    const { clock } = this.#parts;
    const directory = this.#directory;
    if (directory === undefined || clock.now() < this.#diskReadMs + DISK_EVERY_MS) return;
    const beginMs = clock.now();
    // A disk that cannot be read has no series. The store reports its own failures.
    this.#diskReading ??= diskUseOf(directory)
      .catch(() => undefined)
      .then((disk) => {
        this.#disk = disk;
        // An old archive has very many files. Reading their sizes may take a twentieth of the time.
        this.#diskReadMs = clock.now() + Math.max(0, 20 * (clock.now() - beginMs) - DISK_EVERY_MS);
        this.#diskReading = undefined;
      });
    await Promise.race([this.#diskReading, delay(DISK_WAIT_MS, undefined, { ref: false })]);
  }

  /** Begins at the first scrape, so that a node that nobody scrapes is not woken. */
  #watchLoop(): void {
    if (this.#loopTimer !== undefined || this.#isStopped) return;
    let lastMs = performance.now();
    this.#loopTimer = setInterval(() => {
      const nowMs = performance.now();
      this.observe('event_loop_delay_seconds', Math.max(0, nowMs - lastMs - LOOP_TIMER_MS) / 1000);
      lastMs = nowMs;
    }, LOOP_TIMER_MS).unref();
  }
}

/** The label of a caller. Network addresses are no labels, because there is no limit to their number. */
function labelOf(caller: (ClientName & Pick<Caller, 'client'>) | undefined): string {
  if (caller?.client !== undefined) return caller.client;
  if (caller === LOCAL_CLIENT) return '(local)';
  if (caller === LABELS_CLIENT) return '(labels)';
  if (caller === REVIEW_CLIENT) return '(review)';
  return caller === LEARNING_CLIENT ? '(learning)' : '(unnamed)';
}
