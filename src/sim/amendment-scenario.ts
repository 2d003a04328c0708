import { UNIT_MS } from '../common/duration.ts';
import { DEFAULT_RECORD_BYTES } from '../protocol/constants.ts';
import type { Scenario } from './conditions.ts';
import type { SeededRandom } from './random.ts';
import { REVIEW_SCENARIOS } from './review-scenarios.ts';
import { CALM, type Settings } from './settings.ts';
import type { Stage } from './stage.ts';

const BUSY_MS = 2_500;
const NIGHT_MS = 15_000;
/** The first retention is a day, so the records of the first day are due by then, unless an amendment keeps them. */
const LATER_MS = 2 * UNIT_MS.d;
/** The first bodies are deleted 10 s after the first commit of that day. */
const DELETED_MS = LATER_MS + 12_000;
/** The last one lies. With it, the first one has f of the stake, so it may lose its store. */
const STAKES = [1, 2, 2, 2, 1];

export const AMENDMENT_SCENARIO: Scenario = {
  about:
    'operators amend the retention, the size of records and the shared models while members learn, report labels again, die, lie and join; either cases are open, or two days pass and a member loses its store',
  settings: (random) => ({
    ...(random.chance(0.3) ? withCases(random) : overDays(random)),
    // The nodes keep their labels, but send no gradients of them, because they draw their batches from the system's generator.
    partsOf: () => ({ learning: { lastRound: 0 } }),
  }),
};

function withCases(random: SeededRandom): Settings {
  return {
    ...REVIEW_SCENARIOS.reviews!.settings(random),
    keepBodiesMs: UNIT_MS.d,
    learns: random.chance(0.5),
    script: (stage) => {
      stage.every(250, () => stage.study());
      stage.every(400, () => stage.reporter.step());
      for (const ms of [500, 2_000, 3_500]) stage.at(ms + stage.random.below(1_000), () => stage.amender.amend());
    },
  };
}

function overDays(random: SeededRandom): Settings {
  return {
    ...CALM,
    validators: STAKES.length,
    stakes: STAKES,
    liars: 1,
    newcomers: 1,
    learns: random.chance(0.7),
    switchesUntilMs: BUSY_MS,
    liarsRestMs: [BUSY_MS + 1_000, DELETED_MS],
    leadersPerRound: random.pick([1, 4]),
    keepBodiesMs: UNIT_MS.d,
    hostileMs: DELETED_MS + BUSY_MS,
    settleMs: 60_000,
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [15, 30], calmDelayMs: [15, 25] },
    models: { ...CALM.models, errs: 0, unsure: 0 },
    // Without snapshots, each start passes through all earlier terms. With a short history, the newcomer needs a snapshot.
    history: random.pick([
      { retain: 'all', snapshotEvery: 0 },
      { retain: 'all', snapshotEvery: 20 },
      { retain: 20, snapshotEvery: 10 },
    ] as const),
    script: (stage) => {
      firstDay(stage);
      laterDay(stage);
    },
  };
}

/** Records of each size that a limit may have, gradients, amendments, a liar's amendments, and a crash. */
function busy(stage: Stage, fromMs: number): void {
  const { random } = stage;
  const sometime = (work: () => void): void => stage.at(fromMs + random.below(BUSY_MS - 500), work);
  for (let ms = fromMs; ms < fromMs + BUSY_MS; ms += 250) {
    stage.at(ms, () => stage.submitRecord(undefined, random.pick([0, 0, DEFAULT_RECORD_BYTES, 16_000])));
    stage.at(ms, () => stage.study());
    stage.at(ms + 100, () => stage.reporter.step());
  }
  for (let i = 0; i < 2; i++) sometime(() => stage.amender.force());
  sometime(() => stage.amender.amend());
  sometime(() => stage.crash(random.pick(stage.honest.slice(1, 4)), random.pick(['kill', 'power']), random.below(400)));
}

function firstDay(stage: Stage): void {
  const { random } = stage;
  busy(stage, 0);
  stage.at(100 + random.below(300), () => stage.amender.amend(random.pick([3 * UNIT_MS.d, null])));
  if (random.chance(0.3)) stage.at(random.below(BUSY_MS), () => stage.cutPower(() => random.between(50, 300)));
  // Only blocks of an ended epoch lose their bodies without many further rounds.
  stage.at(NIGHT_MS / 2, () => stage.upgrade({ parameters: { ...stage.parameters, openMs: 3_000 } }));
  // Running validators would check their archives all day, which makes a run slow.
  for (const validator of stage.honest.slice(0, -1)) {
    stage.at(NIGHT_MS, () => stage.crash(validator, 'kill', LATER_MS - NIGHT_MS - 2_000));
    stage.at(LATER_MS - 500, () => stage.confirmClock(validator));
  }
}

function laterDay(stage: Stage): void {
  const { random } = stage;
  const joiner = stage.honest.at(-1)!;
  stage.at(LATER_MS, () => stage.submitRecord());
  // This start finds the commit time of the later day, and may replay the commits of the first terms.
  stage.at(LATER_MS + 1_000, () => stage.crash(random.pick(stage.honest.slice(0, -1)), 'kill', 100));
  busy(stage, DELETED_MS);
  if (stage.validators.length === STAKES.length + 1)
    stage.at(DELETED_MS, () => stage.loseDisk(stage.honest[0]!, 'store', 100));
  stage.at(DELETED_MS + 1_000, () => stage.join(joiner));
  stage.at(DELETED_MS + 1_200 + random.below(600), () => stage.start(joiner));
}
