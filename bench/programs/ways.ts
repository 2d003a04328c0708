/** The ways in which a program gets decisions. One process keeps 250 records under way at each validator, except for lone records. */
import { execFile } from 'node:child_process';
import { Agent, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { type Connection, connect } from '../../src/connect.ts';
import { recordJson } from '../consensus/records/workload.ts';

const UNDER_WAY = 250;
const BATCH_RECORDS = 25;
/** Calls begin for so long. The time of a turn runs until the last one has ended. */
const TURN_MS = 3000;
const LONE_TURN_MS = 1500;
/** Python gets its records beforehand. Its turn ends early if it uses them all. */
const PYTHON_RECORDS = 30_000;

export interface Target {
  readonly urls: readonly string[];
  readonly genesis: unknown;
}

interface Turn {
  readonly approved: number;
  readonly failed: number;
  readonly elapsedMs: number;
  readonly callsMs: readonly number[];
  /** The CPU time of a client in another process, without its start and with it. */
  readonly child?: { readonly turnCpuMs: number; readonly wholeCpuMs: number };
}

export type Way = () => Promise<Turn>;
/** Tells for each of its records whether it got a `YES`. */
type Call = () => Promise<readonly boolean[]>;

const agent = new Agent({ keepAlive: true, timeout: 4000 });
let made = 0;
const nextRecord = (): string => recordJson(made++, true);

/** `ProposeMany` with `wait`. The client checks nothing. */
export function bareBatches({ urls }: Target): Way {
  const calls = urls.map((url) => async () => {
    const records = Array.from({ length: BATCH_RECORDS }, nextRecord);
    const body = `{"records":[${records.join()}],"wait":"30s"}`;
    const { results } = await post<{ results?: { proposal?: { act: string } }[] }>(url, 'ProposeMany', body);
    return records.map((_, i) => results?.[i]?.proposal?.act === 'YES');
  });
  return () => repeat(calls, UNDER_WAY / BATCH_RECORDS, TURN_MS);
}

/** One `Propose` with `wait` for each record. The client checks nothing. */
export function singleCalls({ urls }: Target): Way {
  const calls = urls.map((url) => async () => {
    const { act } = await post<{ act?: string }>(url, 'Propose', `{"record":${nextRecord()},"wait":"30s"}`);
    return [act === 'YES'];
  });
  return () => repeat(calls, UNDER_WAY, TURN_MS);
}

/** Each validator has a connection, and so a verifier, of its own. */
export async function verifiedCalls({ urls, genesis }: Target, open = connect): Promise<Way> {
  const connections = await Promise.all(urls.map((url) => open(url, { genesis })));
  return () => repeat(connections.map(verifiedCall), UNDER_WAY, TURN_MS);
}

/** One verified record at a time in the whole network. */
export async function loneRecords({ urls, genesis }: Target, open: typeof connect): Promise<Way> {
  const call = verifiedCall(await open(urls[0]!, { genesis }));
  return () => repeat([call], 1, LONE_TURN_MS);
}

/** Verified `propose_many`, with the batches of {@link bareBatches}. */
export function pythonBatches(target: Target, python: string): Way {
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, '../../python/src') };
  const task = { ...target, threads: UNDER_WAY / BATCH_RECORDS, seconds: TURN_MS / 1000 };
  const nextBatch = (): string => `[${Array.from({ length: BATCH_RECORDS }, nextRecord).join()}]`;
  return async () => {
    const running = promisify(execFile)(python, [join(import.meta.dirname, 'client.py')], { env });
    const batches = Array.from({ length: PYTHON_RECORDS / BATCH_RECORDS }, nextBatch);
    running.child.stdin!.end([JSON.stringify(task), ...batches].join('\n'));
    return JSON.parse((await running).stdout) as Turn;
  };
}

function verifiedCall(connection: Connection): Call {
  return async () => {
    const { act, verified } = await connection.propose(JSON.parse(nextRecord()));
    return [act === 'YES' && verified === true];
  };
}

async function repeat(calls: readonly Call[], atOnce: number, forMs: number): Promise<Turn> {
  const beganMs = performance.now();
  const results: boolean[] = [];
  const callsMs: number[] = [];
  const loop = async (call: Call): Promise<void> => {
    for (let atMs = performance.now(); atMs < beganMs + forMs; atMs = performance.now()) {
      results.push(...(await call()));
      callsMs.push(performance.now() - atMs);
    }
  };
  await Promise.all(calls.flatMap((call) => Array.from({ length: atOnce }, () => loop(call))));
  const approved = results.filter(Boolean).length;
  return { approved, failed: results.length - approved, elapsedMs: performance.now() - beganMs, callsMs };
}

async function post<Answer>(url: string, method: string, body: string): Promise<Answer> {
  const options = { method: 'POST', agent, headers: { 'content-type': 'application/json' } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${url}/pq.v1.Decisions/${method}`, options, resolve).once('error', reject).end(body);
  });
  return JSON.parse(await text(response)) as Answer;
}
