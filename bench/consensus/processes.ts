/** Measures the processes of a benchmark. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** For a profile: `PQ_BENCH_NODE_FLAGS="--cpu-prof --cpu-prof-dir=…"`. */
export const FLAGS_GIVEN = process.env.PQ_BENCH_NODE_FLAGS?.split(' ') ?? [];

/**
 * The private memory of the largest process, in megabytes. It leaves out the pages of the store's file, which the system takes back when
 * others need them. 0 on other systems than Linux.
 */
export function anonymousMbOf(children: readonly ChildProcess[]): number {
  if (process.platform !== 'linux') return 0;
  const kilobytes = children.map(({ pid }) => {
    return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
  });
  return (Math.max(...kilobytes) * 1024) / 1e6;
}
