import { setFlagsFromString } from 'node:v8';

/**
 * Lets the heap grow to four times the size that a full garbage collection left, before the next one. V8 counts byte arrays too, and a
 * validator makes many of them. So without this flag it collects everything once a second, which takes a fifth of its CPU time.
 */
export const HEAP_GROWTH_FLAG = '--heap-growing-percent=300';

/**
 * V8 shrinks the heap every 100 seconds, also under load. That discards the young generation and the compiled code of the busiest functions.
 * With these flags, it looks only every ten minutes, so an idle validator still gives memory back. Other collections keep the shapes of
 * short-lived objects, on which compiled code depends.
 */
const STEADY_HEAP_FLAGS = [
  '--gc-memory-reducer-start-delay-ms=600000',
  '--memory-reducer-delay-ms=600000',
  '--retain-maps-for-n-gc=100',
];

/** Sets the flags above in this process. V8 reads them at each full collection. */
export function collectGarbageLessOften(): void {
  setFlagsFromString(HEAP_GROWTH_FLAG);
  for (const flag of STEADY_HEAP_FLAGS) setFlagsFromString(flag);
}

/**
 * The rows of a table live just long enough that V8 begins to make them in the old generation, where they are costly to collect. Stopping
 * that saves about a tenth of a command's CPU time.
 */
export function keepRowsYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}
