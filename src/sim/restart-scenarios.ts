/** Scenarios of ordinary operation: restored volumes, restarts and corrected clocks. */
import { CHANNEL_KIND } from '../protocol/channel-messages.ts';
import { decodeMessage } from '../protocol/messages.ts';
import type { Scenario } from './conditions.ts';
import { CALM, type Settings } from './settings.ts';
import type { SimValidator } from './validator.ts';

const HOUR_MS = 3_600_000;
/** The liar lies from the return until the end. Catching up may take one timeout more than the two seconds that it needs at most. */
const SLOW_LIAR = { returnMs: 9_000, catchUpMs: 3_000, endMs: 13_000 };
/** Only the script proposes, and each acknowledged proposal must be decided within seconds. */
const PROMPT: Settings = {
  ...CALM,
  promptMs: 3_000,
  clients: { ...CALM.clients, proposals: 0, repeats: 0, doubleSpends: 0, expiryMs: [20_000, 25_000] },
  models: { ...CALM.models, errs: 0, unsure: 0 },
};

export const RESTART_SCENARIOS: Readonly<Record<string, Scenario>> = {
  restored: {
    about: 'a validator comes back with an old copy of its disk, and gets a proposal at once; it must not sign twice',
    settings: (random) => ({
      ...CALM,
      validators: random.pick([4, 4, 5, 7]),
      leadersPerRound: random.pick([1, 1, 4]),
      hostileMs: 5_000,
      settleMs: 40_000,
      clients: { ...CALM.clients, proposals: 0 },
      network: { ...CALM.network, delayMs: random.pick([[0.5, 3] as const, [5, 40] as const]) },
      script: (stage) => {
        const { random } = stage;
        const victim = random.pick(stage.honest);
        const copyMs = random.below(600);
        // The copy lacks anything from no block to hundreds of rounds.
        const crashMs = copyMs + random.below(random.pick([10, 100, 1_500]));
        const downMs = 100 + random.below(1_000);
        // The network is idle or busy when the validator returns.
        const busyMs = crashMs + random.pick([-100, 0, 2_500]);
        for (let ms = 0; ms < busyMs; ms += 60) stage.at(ms, () => stage.submit());
        stage.at(copyMs, () => {
          const restore = victim.copyDisk();
          stage.at(crashMs, () => stage.restoreDisk(victim, restore, downMs));
        });
        stage.at(crashMs + downMs + 0.1, () => stage.submit(victim));
        if (random.chance(0.3)) stage.at(crashMs + downMs - 20, () => stage.freeze(random.pick(stage.honest), 400));
        if (random.chance(0.3)) stage.at(crashMs + 50, () => stage.upgrade({ stakes: [{ author: 0, stake: 1 }] }));
      },
    }),
  },
  'slow-liar': {
    about: 'a validator returns, while a liar stops signing and sends it blocks slowly; it must be ready within 3 s',
    settings: () => ({
      ...CALM,
      hostileMs: SLOW_LIAR.endMs,
      switchesUntilMs: SLOW_LIAR.returnMs / 2,
      clients: { ...CALM.clients, proposals: 0 },
      network: { ...CALM.network, delayMs: [15, 25] },
      script: (stage) => {
        const { returnMs, catchUpMs, endMs } = SLOW_LIAR;
        const [victim, ...others] = stage.validators as [SimValidator, ...SimValidator[]];
        const liar = stage.random.pick(others);
        const blockMs = stage.random.pick([2, 8, 15, 30]);
        let sentMs = 0;
        stage.at(200, () => stage.crash(victim, 'kill', returnMs - 200));
        stage.every(100, () => stage.submit(others.find((each) => each !== liar)));
        stage.lag((from, to, bytes) => {
          if (from !== liar.index || stage.elapsedMs < returnMs) return 0;
          if (to !== victim.index) return endMs - stage.elapsedMs;
          if (bytes[0] === CHANNEL_KIND || decodeMessage(bytes).kind !== 'blockReply') return 0;
          sentMs = Math.min(endMs, Math.max(sentMs, stage.elapsedMs) + blockMs);
          return sentMs - stage.elapsedMs;
        });
        stage.at(returnMs + catchUpMs, () => stage.expectProblem(victim, null));
      },
    }),
  },
  'clock-step': {
    about: 'the clock of one validator is wrong from its start; it must say so, and work once the clock is right',
    settings: (random) => ({
      ...PROMPT,
      validators: random.pick([3, 4, 7]),
      hostileMs: 30_000,
      script: (stage) => {
        const { random, honest } = stage;
        const [victim, other] = honest as [SimValidator, SimValidator];
        const stepMs = random.pick([-HOUR_MS, -90_000, 90_000, HOUR_MS]);
        stage.at(0, () => stage.restart(victim, 100));
        stage.at(50, () => stage.setClock(victim, stepMs));
        if (random.chance(0.5)) stage.at(1_000, () => stage.submit(other));
        if (random.chance(0.3)) stage.at(2_500, () => stage.restart(victim, 100));
        stage.at(5_000, () => stage.submit(other));
        stage.at(8_000, () => {
          for (const each of honest) stage.expectProblem(each, each === victim ? 'CLOCK_SKEW' : null);
          stage.submit(victim);
        });
        stage.at(12_000, () => stage.setClock(victim, 0));
        stage.at(12_000 + random.below(3_000), () => stage.submit(victim));
        stage.at(18_000, () => stage.expectProblem(victim, null));
      },
    }),
  },
  'idle-restart': {
    about:
      'a validator misses a decision or loses its store, returns when the network has long been idle, and gets a proposal at once',
    settings: (random) => ({
      ...PROMPT,
      validators: random.pick([4, 4, 7]),
      leadersPerRound: random.pick([1, 1, 4]),
      hostileMs: HOUR_MS,
      script: (stage) => {
        const { random, honest } = stage;
        const [victim, other] = honest.slice(random.below(3)) as [SimValidator, SimValidator];
        const downMs = random.pick([45_000, 600_000]);
        stage.at(100, () => stage.submit(victim));
        stage.at(2_000, () => stage.crash(victim, 'kill', downMs));
        const losesStore = random.chance(0.5) && honest.length >= 4;
        stage.at(3_000, () => (losesStore ? stage.loseDisk(victim, 'store', downMs) : stage.submit(other)));
        stage.at(2_000 + downMs + 0.1, () => stage.submit(victim));
      },
    }),
  },
};
