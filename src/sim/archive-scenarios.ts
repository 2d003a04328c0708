/** Scenarios in which validators delete old decisions, outgrow their table of keys, and get a damaged archive or none. */
import type { Scenario } from './conditions.ts';
import {
  ARCHIVE_FILES,
  DAMAGE_KEEP_MS,
  DAMAGE_PLAY_MS,
  DAMAGE_SWITCHES_UNTIL_MS,
  type DamageSettings,
} from './damage.ts';
import type { SeededRandom } from './random.ts';
import { CALM, type Settings } from './settings.ts';

export function damaged(validators: number, damage: DamageSettings): Settings {
  return {
    ...CALM,
    validators,
    damage,
    sealsAll: true,
    hostileMs: DAMAGE_PLAY_MS,
    switchesUntilMs: DAMAGE_SWITCHES_UNTIL_MS,
    clients: { ...CALM.clients, proposals: 0 },
    models: { ...CALM.models, errs: 0, unsure: 0 },
    history: { retain: 10, snapshotEvery: 10, keepDecisions: DAMAGE_KEEP_MS },
    recordKeys: 8,
  };
}

function anyDamage(random: SeededRandom): DamageSettings {
  const file = random.pick(Object.keys(ARCHIVE_FILES) as DamageSettings['file'][]);
  return { file, when: random.pick(['running', 'unread', 'stopped', 'crashed']) };
}

/** Each validator of genesis starts once without an archive, as after an upgrade from release 0.1.0-b. Then a newcomer joins. */
export function copied(areTogether: boolean): Settings {
  const upgrading = new Set<number>();
  return {
    ...CALM,
    newcomers: 1,
    sealsAll: true,
    hostileMs: 12_000,
    settleMs: 60_000,
    network: { ...CALM.network, delayMs: [10, 20] },
    clients: { ...CALM.clients, proposals: 0 },
    models: { ...CALM.models, late: 0.1 },
    history: { retain: 20, snapshotEvery: 20 },
    partsOf: (validator, { store }) => {
      if (!upgrading.delete(validator)) return {};
      const getMeta = store.getMeta.bind(store);
      return {
        store: Object.assign(store, { getMeta: (name: string) => (name === 'archive' ? undefined : getMeta(name)) }),
      };
    },
    script: (stage) => {
      for (let ms = 0; ms < 6_000; ms += 150) stage.at(ms, () => stage.submitRecord());
      for (const [i, validator] of stage.validators.slice(0, 4).entries()) {
        stage.at(areTogether ? 6_500 : 3_500 + 1_000 * i, () => {
          stage.crash(validator, 'kill', 100);
          validator.disk.archive.lose();
          upgrading.add(validator.index);
        });
      }
      stage.at(9_000, () => stage.join(stage.validators[4]!));
      stage.at(9_600, () => stage.start(stage.validators[4]!));
    },
  };
}

export const ARCHIVE_SCENARIOS: Readonly<Record<string, Scenario>> = {
  damage: {
    about:
      "one bit of one validator's archive changes, after old decisions were deleted and the state has forgotten keys",
    settings: (random) => damaged(4, anyDamage(random)),
  },
  'damage-byte': {
    about: "one byte of one validator's archive changes, so that it needs its peers",
    settings: (random) => damaged(4, { ...anyDamage(random), isByte: true }),
  },
  'damage-alone': {
    about: "one bit of a lone validator's archive changes",
    settings: (random) => damaged(1, anyDamage(random)),
  },
  copied: {
    about:
      'validators copy their decisions from block logs of different lengths, seal them, and give them to a newcomer',
    settings: (random) => ({
      ...copied(random.chance(0.5)),
      archives: random.pick([2, 3, 4]),
      pooled: random.chance(0.3),
    }),
  },
};
