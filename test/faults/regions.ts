/** Validators that are far apart: the delays of a network over four regions, and one validator farther away than all others. */
import { lastOf, restOf } from './recovery.ts';
import type { Scenario, Stage } from './scenario.ts';

/** One-way delays between four regions, in milliseconds. Validator i is in region i modulo 4. */
const REGION_DELAYS_MS = [
  [0, 30, 80, 150],
  [30, 0, 60, 110],
  [80, 60, 0, 50],
  [150, 110, 50, 0],
] as const;
/** One-way delay of every link of the far validator, in milliseconds. It is longer than the leader timeout. */
const FAR_MS = 400;
/** Proposals submitted after the links became slow, and followed until they are certified. */
const MEASURED_PROPOSALS = 60;
const LATER_PROPOSALS = 200;
/** Measured proposals that must come from the far validator. */
const MEASURED_FAR_PROPOSALS = 12;

export const REGIONS: readonly Scenario[] = [
  {
    name: 'regions',
    what: 'four regions, 30 to 150 ms apart',
    run: async (stage) => {
      const { links, all } = stage.cluster;
      for (const a of all) for (const b of all) setDelay(stage, a, b, delayBetween(a, b));
      const finalityMs = median(await measure(stage, all, MEASURED_PROPOSALS));
      const apart = all.flatMap((a) => all.filter((b) => b % 4 !== a % 4).map((b) => delayBetween(a, b)));
      const [meanMs, longestMs] = [apart.reduce((sum, ms) => sum + ms, 0) / apart.length, Math.max(...apart)];
      const delays = (ms: number): string => (finalityMs / ms).toFixed(1);
      stage.note(
        `certified after ${finalityMs.toFixed(0)} ms at the median: ${delays(longestMs)} times the longest delay (${longestMs} ms), ${delays(meanMs)} times the mean delay (${meanMs.toFixed(0)} ms)`,
      );
      // The validators need some rounds to notice which of them is late.
      const laterMs = median(await measure(stage, all, LATER_PROPOSALS));
      stage.note(`the next ${LATER_PROPOSALS} were certified after ${laterMs.toFixed(0)} ms at the median`);
      links.mend();
    },
  },
  {
    name: 'far-one',
    what: `one validator ${FAR_MS} ms away from all others: its own proposals are decided too`,
    run: async (stage) => {
      const { links } = stage.cluster;
      const [far] = lastOf(stage, 1) as [number];
      const rest = restOf(stage, [far]);
      for (const other of rest) {
        setDelay(stage, far, other, FAR_MS);
        setDelay(stage, other, far, FAR_MS);
      }
      const [farMs, restMs] = await Promise.all([
        measure(stage, [far], MEASURED_FAR_PROPOSALS),
        measure(stage, rest, MEASURED_PROPOSALS),
      ]);
      stage.note(
        `certified at the median after ${median(farMs).toFixed(0)} ms where submitted to the far validator, after ${median(restMs).toFixed(0)} ms elsewhere`,
      );
      links.mend();
    },
  },
];

function delayBetween(a: number, b: number): number {
  return REGION_DELAYS_MS[a % 4]![b % 4]!;
}

function setDelay({ cluster }: Stage, from: number, to: number, delayMs: number): void {
  if (from !== to) cluster.links.set([from], [to], { delayMs: [delayMs, delayMs] });
}

/**
 * Waits until `count` proposals, submitted to `through` from now on, are approved or rejected under a certificate. Returns
 * how long each took, in milliseconds. Fails when the network lets one of them expire.
 */
async function measure(stage: Stage, through: readonly number[], count: number): Promise<readonly number[]> {
  const { cluster, load } = stage;
  const from = load.tracked.length;
  const measured = () =>
    load.tracked
      .slice(from)
      .filter((one) => through.includes(one.through))
      .slice(0, count);
  await cluster.until(`${count} proposals of nodes ${through.map((index) => index + 1).join(' ')} certified`, () => {
    return measured().filter(({ certified }) => certified !== null).length === count;
  });
  const expired = measured().filter(({ certified }) => certified!.decision.decision === 'EXPIRED');
  if (expired.length > 0) throw new Error(`${expired.length} of ${count} proposals expired`);
  return measured().map(({ certified, submittedMs }) => certified!.certifiedMs - submittedMs);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}
