/**
 * An open loop over HTTP: records are sent when they are due, whatever became of the earlier ones, and refused ones are not repeated. The
 * event stream of the first validator tells when each is final.
 */
import { once } from 'node:events';
import { Agent, get, type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { readCpu, shareOfOthers } from '../../../src/cli/machine-load.ts';
import type { NodeEvent } from '../../../src/client/events.ts';
import { DEFAULT_EXPIRY_MS, MAX_BATCH } from '../../../src/client/limits.ts';
import { type Outcome, Tally } from '../tally.ts';
import type { RecordsNetwork } from './network.ts';
import { recordJson } from './workload.ts';

/** Time between two calls to one validator, and the rate below which each record has a call of its own. */
const CALL_MS = 40;
const SINGLE_CALLS_BELOW = 100;
/** Records that wait at the same time in a closed loop, and those of one call. */
const [IN_FLIGHT, SATURATING_BATCH] = [2000, 250];
const [MAX_REFUSED_CALLS, REFUSED_PAUSE_MS] = [2000, 500];

export interface RecordsLoad extends Outcome {
  readonly perSecond: number;
  /** Records that were accepted and then expired or got no decision, and those of calls without an answer. */
  readonly lost: number;
  readonly approved: number;
  readonly refused: number;
  readonly rounds: number;
  /** Processor time for one approved record, in microseconds: of all validators with their models, and of this client. */
  readonly cpuUs: number;
  readonly clientCpuUs: number;
  readonly anonymousMb: number;
  /** The share (0 … 1) of the machine that other programs took. */
  readonly others: number | null;
}

/** The result of a call for one record: its id, or the code of its refusal. */
type Taken = { readonly id?: string; readonly code?: string };

/** A network as the client needs it. Another product can stand in. */
export interface Loaded extends Pick<RecordsNetwork, 'ports' | 'meters' | 'round' | 'anonymousMb'> {
  /** Takes the place of `ProposeMany`. */
  call?(port: number, records: readonly string[]): Promise<Taken[]>;
  /** Takes the place of the event stream. */
  follow?(onFinal: (id: string, decision: string) => void): Promise<void>;
}

export class RecordsClient {
  /** Tells the builds apart in the output. */
  readonly name: string;
  /** Is told of each id, and of the port that has acknowledged it. */
  onAcknowledged: ((id: string, port: number) => void) | undefined;
  readonly #network: Loaded;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: 1024, timeout: 4000 });
  /** The awaited decisions, keyed by id. A decision can come before the answer with its id. */
  readonly #awaited = new Map<string, (decision: string) => void>();
  readonly #early = new Map<string, string>();
  readonly #recordOf: typeof recordJson;
  #made = 0;

  private constructor(network: Loaded, name: string, recordOf: typeof recordJson) {
    this.name = name;
    this.#recordOf = recordOf;
    this.#network = network;
  }

  static async connect(network: Loaded, name: string, recordOf = recordJson): Promise<RecordsClient> {
    const client = new RecordsClient(network, name, recordOf);
    if (network.follow !== undefined) {
      await network.follow((id, decision) => client.#final(id, decision));
      return client;
    }
    const url = `http://127.0.0.1:${network.ports[0]}/events?topics=prism,horizon`;
    const [events] = (await once(get(url, { agent: false }), 'response')) as [IncomingMessage];
    const uncertified: Extract<NodeEvent, { type: 'prism' }>[] = [];
    const lines = createInterface({ input: events });
    // The stream breaks when the network stops. If it broke earlier, the records would count as lost.
    lines.on('error', () => undefined);
    lines.on('line', (line) => {
      const event = line.startsWith('data: ') ? (JSON.parse(line.slice('data: '.length)) as NodeEvent) : undefined;
      if (event?.type === 'prism') uncertified.push(event);
      while (event?.type === 'horizon' && uncertified.length > 0 && uncertified[0]!.index <= event.index) {
        for (const { id, decision } of uncertified.shift()!.decisions) client.#final(id, decision);
      }
    });
    return client;
  }

  async load(perSecond: number, seconds: number, hasKeys = true): Promise<RecordsLoad> {
    const { ports, meters } = this.#network;
    const total = Math.ceil(perSecond * seconds);
    const tally = new Tally(total);
    const firstRound = await this.#network.round();
    const [before, ownBefore] = [await readCpu(meters), process.cpuUsage()];
    const beginMs = performance.now();
    const dueMs = (k: number): number => beginMs + (1000 * k) / perSecond;
    const size =
      perSecond < SINGLE_CALLS_BELOW ? 1 : Math.min(MAX_BATCH, Math.ceil((perSecond * CALL_MS) / 1000 / ports.length));
    for (let from = 0, call = 0; from < total; from += size, call++) {
      const due = Array.from({ length: Math.min(size, total - from) }, (_, i) => dueMs(from + i));
      const waitMs = due.at(-1)! - performance.now();
      if (waitMs > 0) await delay(waitMs);
      void this.#send(ports[call % ports.length]!, due, hasKeys, tally);
    }
    await Promise.race([tally.done, delay(DEFAULT_EXPIRY_MS + 2000, undefined, { ref: false })]);
    this.#awaited.clear();
    const { user, system } = process.cpuUsage(ownBefore);
    const after = await readCpu(meters);
    const outcome = tally.result(beginMs);
    const { APPROVED: approved = 0, EXPIRED: expired = 0 } = outcome.decisions;
    return {
      ...outcome,
      perSecond,
      approved,
      refused: Object.values(outcome.failed).reduce((sum, count) => sum + count, 0),
      rounds: (await this.#network.round()) - firstRound,
      lost: expired + total - tally.settled + (outcome.failed.NO_ANSWER ?? 0),
      cpuUs: (1000 * (after.ownMs - before.ownMs) - user - system) / approved,
      clientCpuUs: (user + system) / approved,
      anonymousMb: this.#network.anonymousMb(),
      others: shareOfOthers(before, after),
    };
  }

  /** A closed loop: keeps {@link IN_FLIGHT} records waiting until `count` are decided. Returns how many were approved. */
  async saturate(count: number, hasKeys = true): Promise<number> {
    const { ports } = this.#network;
    let [sent, approved, refusedCalls] = [0, 0, 0];
    const callers = Array.from({ length: IN_FLIGHT / SATURATING_BATCH }, async (_, caller) => {
      while (sent < count) {
        sent += SATURATING_BATCH;
        const tally = new Tally(SATURATING_BATCH);
        await this.#send(ports[caller % ports.length]!, new Array(SATURATING_BATCH).fill(0), hasKeys, tally);
        await Promise.race([tally.done, delay(DEFAULT_EXPIRY_MS + 2000, undefined, { ref: false })]);
        const { decisions, failed } = tally.result(0);
        approved += decisions.APPROVED ?? 0;
        const refused = Object.values(failed).reduce((sum, each) => sum + each, 0);
        if (refused === 0) continue;
        sent -= refused;
        if (++refusedCalls > MAX_REFUSED_CALLS) throw new Error(`The network refuses records: ${Object.keys(failed)}.`);
        await delay(REFUSED_PAUSE_MS);
      }
    });
    await Promise.all(callers);
    return approved;
  }

  /** The mean processor time of the validators since their start, with all threads and child processes. Milliseconds. */
  async cpuMs(): Promise<number> {
    const stats = await Promise.all(this.#network.meters.map((meter) => meter.stats()));
    return stats.reduce((sum, { cpuMs, aiCpuMs }) => sum + cpuMs + aiCpuMs, 0) / stats.length;
  }

  async #send(port: number, dueMs: readonly number[], hasKeys: boolean, tally: Tally): Promise<void> {
    const records = dueMs.map(() => this.#recordOf(this.#made++, hasKeys));
    const calling = this.#network.call?.(port, records) ?? this.#call(port, `{"records":[${records.join(',')}]}`);
    const results = await calling.catch(() => 'NO_ANSWER');
    for (const [i, atMs] of dueMs.entries()) {
      const { id, code } = typeof results === 'string' ? { id: undefined, code: results } : results[i]!;
      if (id !== undefined) this.onAcknowledged?.(id, port);
      if (id === undefined) tally.refused(code!);
      else this.#await(id, (decision) => tally.certified(decision, atMs));
    }
  }

  /** One result for each record, or the code with which the whole call was refused. */
  async #call(port: number, body: string): Promise<string | Taken[]> {
    const headers = { 'content-type': 'application/json' };
    const call = request(`http://127.0.0.1:${port}/pq.v1.Decisions/ProposeMany`, {
      method: 'POST',
      agent: this.#agent,
      headers,
    });
    const [response] = (await once(call.end(body), 'response')) as [IncomingMessage];
    const answer = await text(response);
    return response.statusCode === 200 ? JSON.parse(answer).results : String(response.headers['pq-code']);
  }

  #await(id: string, onFinal: (decision: string) => void): void {
    const decision = this.#early.get(id);
    if (decision === undefined) this.#awaited.set(id, onFinal);
    else onFinal(decision);
    this.#early.delete(id);
  }

  #final(id: string, decision: string): void {
    const onFinal = this.#awaited.get(id);
    if (onFinal === undefined) this.#early.set(id, decision);
    else onFinal(decision);
    this.#awaited.delete(id);
  }
}
