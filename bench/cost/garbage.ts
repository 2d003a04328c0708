/** Counts the bytes that validators allocate on their main threads, by function. The count hardly depends on the machine's load. */
import { existsSync, readFileSync } from 'node:fs';
import type { HeapProfiler } from 'node:inspector';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { RecordsNetwork } from '../consensus/records/network.ts';

/** The options of Node.js that let a validator be sampled. */
export const PROBE_FLAGS = ['--import', join(import.meta.dirname, 'probe.ts')];
const POLL_MS = 100;

export type HeapProfile = HeapProfiler.SamplingHeapProfile;

/** The profile of each of these validators during `work`. */
export async function sampled(
  network: RecordsNetwork,
  validators: readonly number[],
  work: () => Promise<void>,
): Promise<HeapProfile[]> {
  const pids = validators.map((validator) => network.pidOf(validator));
  for (const pid of pids) process.kill(pid, 'SIGUSR2');
  await work();
  for (const pid of pids) process.kill(pid, 'SIGUSR2');
  const files = pids.map((pid) => join(network.folder, `${pid}.heapprofile`));
  while (!files.every((file) => existsSync(file))) await delay(POLL_MS);
  return files.map((file) => JSON.parse(readFileSync(file, 'utf8')));
}

/** Bytes by `function, in its caller`. Functions without a name, and those of the engine such as `map`, count for their callers. */
export function bytesByFunction({ head }: HeapProfile): Map<string, number> {
  const bytes = new Map<string, number>();
  const waiting = [{ node: head, names: ['the event loop'] }];
  for (const { node, names: outer } of waiting) {
    const { url, functionName } = node.callFrame;
    const names = url === '' || functionName === '' ? outer : [functionName, outer[0]!];
    const name = names.join(', in ');
    bytes.set(name, (bytes.get(name) ?? 0) + node.selfSize);
    for (const child of node.children) waiting.push({ node: child, names });
  }
  return bytes;
}
