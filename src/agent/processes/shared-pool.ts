/** The pool of all models that were opened without one. */
import { ModelPool } from './pool.ts';

let sharedPool: Promise<ModelPool> | null = null;

/** Starts the shared pool once. A pool that failed to start is not kept. */
export function startSharedPool(): Promise<ModelPool> {
  sharedPool ??= ModelPool.start().catch((error: unknown) => {
    sharedPool = null;
    throw error;
  });
  return sharedPool;
}
