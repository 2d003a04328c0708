/** Scenarios in which clocks leap. `clocks/clock-rules.ts` names the leaps for which its rules cannot hold. */
import { KEEP_MS } from './clocks/clock-rules.ts';
import { playMsOf } from './clocks/play.ts';
import type { Scenario } from './conditions.ts';
import { CALM, type ClockScene, type Settings } from './settings.ts';

const DAY_MS = 86_400_000;
const LEAPS_MS = [5_000, 90_000, 3_600_000, 3 * DAY_MS, 3 * DAY_MS, 400 * DAY_MS];
const PAUSES_MS = [30_000, 1_200_000, 3_600_000];

export function withClocks(validators: number, clocks: ClockScene): Settings {
  return {
    ...CALM,
    validators,
    clocks,
    hostileMs: playMsOf(clocks),
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [25, 45], calmDelayMs: [25, 45] },
    keepBodiesMs: KEEP_MS,
    history: { retain: 20, snapshotEvery: 20, keepDecisions: KEEP_MS },
  };
}

export const CLOCK_SCENARIOS: Readonly<Record<string, Scenario>> = {
  clocks: {
    about:
      'some or all clocks leap while they run or across a restart, or machines are paused or off; windows, reasons, records and a case must last',
    settings: (random) => {
      const validators = random.pick([1, 4, 4, 4, 4]);
      const event = random.pick(['leap', 'leap', 'long leap', 'start', 'start', 'start', 'pause', 'off'] as const);
      const isStop = event === 'pause' || event === 'off';
      const machines = Math.min(validators, random.pick([1, 2, 3, 4, 4]));
      // A week takes little computing only if no validator runs in it.
      const stopMs = machines === validators && random.chance(0.7) ? 7 * DAY_MS : random.pick(PAUSES_MS);
      return withClocks(validators, {
        event,
        machines,
        byMs: isStop ? stopMs : random.pick([1, 1, -1]) * random.pick(LEAPS_MS),
        restarts: (['wrong', 'corrected', 'confirmed'] as const).filter(() => random.chance(0.35)),
      });
    },
  },
};
