/** Scenarios in which people review undecided records, and clients wait for their answers. */
import type { Scenario } from './conditions.ts';
import type { SeededRandom } from './random.ts';
import { CALM, type ReviewSettings, type Settings } from './settings.ts';

const DAY_MS = 86_400_000;

function reviewing(random: SeededRandom, review: Partial<ReviewSettings>): Settings {
  return {
    ...CALM,
    hostileMs: 5_000,
    settleMs: 180_000,
    pooled: random.chance(0.25),
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [25, 45], calmDelayMs: [25, 45] },
    models: { ...CALM.models, errs: 0, unsure: 0 },
    review: { records: 6, withinMs: 15_000, limit: 400, liar: 'none', ...review },
  };
}

export const REVIEW_SCENARIOS: Readonly<Record<string, Scenario>> = {
  reviews: {
    about:
      'people give and change findings while clients send copies, rivals and reconsider; members restart, one may lie, and records are deleted at the end',
    settings: (random) => ({
      ...reviewing(random, { liar: random.pick(['none', 'votes', 'votes']) }),
      faults: { ...CALM.faults, crashes: 1, restarts: 1, partitions: 1, lastMs: [100, 900] },
      keepBodiesMs: DAY_MS,
    }),
  },
  'reviews-return': {
    about:
      'as reviews, while one member gets new keys, with or without its old home, and another one returns by a snapshot before records are deleted',
    settings: (random) => {
      const newKeys = { member: random.below(2), atMs: random.between(1_500, 3_000), isHomeLost: random.chance(0.4) };
      return {
        ...reviewing(random, { newKeys, withinMs: 25_000 }),
        hostileMs: 12_000,
        newcomers: 1,
        keepBodiesMs: DAY_MS,
        history: { retain: 20, snapshotEvery: 20 },
        script: (stage) => {
          stage.at(4_500, () => stage.crash(stage.validators[2]!, 'power', 6_000));
          for (let ms = 4_500; ms < 10_500; ms += 300) stage.at(ms, () => stage.submit());
        },
      };
    },
  },
  'reviews-lists': {
    about:
      'as reviews, while lists change and checks fail; people overrule some objections, and an approval may need its sender, and a member may send false notices',
    settings: (random) => ({
      ...reviewing(random, {
        records: 8,
        withinMs: 13_000,
        isScreened: true,
        needsSender: random.chance(0.5),
        liar: random.pick(['none', 'notices']),
      }),
      hostileMs: 11_000,
      pooled: false,
      faults: { ...CALM.faults, restarts: 1, partitions: 1, lastMs: [100, 900] },
    }),
  },
  'reviews-full': {
    about: "a lying member fills its share of the queue of reviews, and then copies the others' records",
    settings: (random) => reviewing(random, { liar: 'fills', limit: 8 }),
  },
};
