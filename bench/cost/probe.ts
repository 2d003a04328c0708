/**
 * Runs inside a validator, through `--import`. One SIGUSR2 begins to sample the main thread's allocations, also those that are collected
 * again. The next one writes the samples to `PID.heapprofile` in the working folder.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { isMainThread } from 'node:worker_threads';

const SAMPLING = {
  samplingInterval: 16_384,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

let session: Session | undefined;

async function toggle(): Promise<void> {
  if (session === undefined) {
    session = new Session();
    session.connect();
    await session.post('HeapProfiler.startSampling', SAMPLING);
    return;
  }
  const { profile } = await session.post('HeapProfiler.stopSampling');
  writeFileSync(`${process.pid}.part`, JSON.stringify({ head: profile.head, samples: [] }));
  renameSync(`${process.pid}.part`, `${process.pid}.heapprofile`);
}

if (isMainThread) process.on('SIGUSR2', toggle);
