/** Scenarios in which members exchange forests, and the last one sends a false one. */
import { FAULTS, ROUGH, type Scenario } from './conditions.ts';
import { CALM, type Settings } from './settings.ts';

const FORESTS: Settings = {
  ...CALM,
  hostileMs: 8_000,
  settleMs: 60_000,
  network: { ...ROUGH, delayMs: [2, 30], loss: 0.02 },
  faults: FAULTS,
  clients: { ...CALM.clients, proposals: 5 },
};

export const FOREST_SCENARIOS: Readonly<Record<string, Scenario>> = {
  forests: {
    about:
      'each member knows one family of bad orders, and the forest of the last singles out a customer; a newcomer joins, and in most runs the liar leaves',
    settings: (random) => ({
      ...FORESTS,
      newcomers: 1,
      history: { retain: 40, snapshotEvery: 10 },
      forests: { lie: 'target', orders: 120, isLiarLeaving: random.chance(0.6) },
    }),
  },
  'forests-sleeper': {
    about: 'forests may reject alone; that of the last member looks harmless, and later rejects every order',
    settings: () => ({ ...FORESTS, forests: { lie: 'sleeper', orders: 500, isLiarLeaving: false } }),
  },
};
