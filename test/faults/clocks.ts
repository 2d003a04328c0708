/** Clocks that are wrong by seconds, and clocks that leap by days. */
import { lastOf, meanwhile, measureRecovery } from './recovery.ts';
import type { Scenario } from './scenario.ts';

const OFF_MS = 5000;
const LEAP_MS = 2 * 86_400_000;

export const CLOCKS: readonly Scenario[] = [
  {
    name: 'clocks',
    what: 'clocks ahead by 5 s and behind by 1.5 s; one restarted with a clock that went back by 10 s',
    // A node whose clock is behind refuses what expires too far ahead for it, so it is behind by less than the client leaves.
    clockOffsetsMs: (size) => Array.from({ length: size }, (_, index) => [0, OFF_MS, -1500][index % 3]!),
    run: async (stage) => {
      const { cluster } = stage;
      await meanwhile(stage, []);
      const [victim] = lastOf(stage, 1) as [number];
      await cluster.kill(victim);
      cluster.launch(victim, -2 * OFF_MS);
      await measureRecovery(stage, [victim]);
    },
  },
  {
    name: 'leaps',
    what: 'one, two, three and all clocks leap two days ahead and back; one started with such a clock',
    run: async (stage) => {
      const { cluster, load } = stage;
      const setClocks = async (indexes: readonly number[], errorMs: number): Promise<void> => {
        cluster.setClocks(indexes, errorMs);
        for (const index of indexes) {
          await cluster.until(`node ${index + 1} ready, with a leap of ${errorMs} ms`, async () => {
            const status = await cluster.status(index);
            return status?.ready === true && Math.abs((status.clock?.leapMs ?? 0) - errorMs) < OFF_MS;
          });
        }
      };
      for (const count of [1, 2, 3, cluster.size]) {
        for (const errorMs of [LEAP_MS, -LEAP_MS, 0]) {
          await setClocks(lastOf(stage, count), errorMs);
          await meanwhile(stage, []);
        }
      }
      const refused = load.tracked.find((each) => each.refused !== null);
      if (refused !== undefined) throw new Error(`a ready validator refused a proposal with ${refused.refused}`);
      const [victim] = lastOf(stage, 1) as [number];
      await cluster.kill(victim);
      cluster.setClocks([victim], LEAP_MS);
      cluster.launch(victim);
      await cluster.until(
        'a start that doubts its clock',
        async () => (await cluster.status(victim))?.clock !== undefined,
      );
      await meanwhile(stage, [victim]);
      await setClocks([victim], 0);
      await measureRecovery(stage, [victim]);
    },
  },
];
