/** More than a third of the stake loses its disks under load, and the operators recover the network. */
import { DEFAULT_PARAMETERS } from '../protocol/committee/genesis.ts';
import { committee, type Scenario } from './conditions.ts';
import type { Disaster } from './operators.ts';
import type { SeededRandom } from './random.ts';
import { quorumOf } from './rules/order-oracle.ts';
import { CALM, type Settings } from './settings.ts';
import type { Stage } from './stage.ts';

const LOSS_MS = 2_500;
/** The first recovery, and the time until the second one, if the first has only certified an upgrade. */
const RECOVERY_MS = 4_000;
const AGAIN_AFTER_MS = 3_000;
const HOSTILE_MS = 9_000;
/** A process that is down for this long starts only when the network is timely. */
const UNTIL_CALM_MS = 10 * HOSTILE_MS;

export const DISASTER_SCENARIO: Scenario = {
  about:
    'more than a third of the stake loses its disks, perhaps with certificates that no survivor has, and operators continue the chain offline',
  settings: (random): Settings => {
    const drawn = committee(random);
    const lost = drawLost(random, drawn.stakes!);
    if (lost === undefined) return DISASTER_SCENARIO.settings(random);
    return {
      ...CALM,
      ...drawn,
      newcomers: lost.length,
      hostileMs: HOSTILE_MS,
      settleMs: 120_000,
      network: { ...CALM.network, delayMs: [10, 30] },
      clients: { ...CALM.clients, proposals: 0, keys: 6, expiryMs: [1_000, 12_000] },
      history: { retain: random.pick([20, 1_000]), snapshotEvery: random.pick([20, 20, 5_000]) },
      pooled: random.chance(0.2),
      script: (stage) => play(stage, random, lost, drawn.stakes!),
    };
  },
};

/** Members with too much stake for new keys, and less than a quorum. Undefined if this draw has none. */
function drawLost(random: SeededRandom, stakes: readonly number[]): number[] | undefined {
  const lost = [...stakes.keys()].filter(() => random.chance(0.5));
  const stake = sum(lost.map((i) => stakes[i]!));
  return Math.max(stake, sum(stakes) - stake) < quorumOf(stakes) ? lost : undefined;
}

function sum(stakes: readonly number[]): number {
  return stakes.reduce((total, stake) => total + stake, 0);
}

function play(stage: Stage, random: SeededRandom, places: readonly number[], stakes: readonly number[]): void {
  const { validators } = stage;
  const [size, total] = [stakes.length, sum(stakes)];
  const lost = places.map((index) => validators[index]!);
  const survivors = validators.slice(0, size).filter((each) => !lost.includes(each));
  const disaster: Disaster = {
    survivors,
    lost: lost.map((old, i) => [old, random.chance(0.85) ? validators[size + i] : undefined]),
  };
  stage.every(90, () => (random.chance(0.5) ? stage.submit() : stage.submitRecord()));
  for (const ms of [700, LOSS_MS - random.between(100, 400)]) {
    const parameters = { ...DEFAULT_PARAMETERS, openMs: 2_000 + Math.floor(ms) };
    if (random.chance(0.4)) stage.at(ms, () => stage.upgrade({ parameters }));
  }
  const sleeper = survivors.find(({ index }) => stakes[index]! <= total - quorumOf(stakes));
  if (sleeper && random.chance(0.3)) stage.at(random.below(LOSS_MS), () => stage.crash(sleeper, 'kill', UNTIL_CALM_MS));
  // The last messages to some survivors never arrive, so the lost members may certify more than any survivor.
  const deafFromMs = survivors.map(() => LOSS_MS - random.pick([0, 20, 50, 80, 300]));
  stage.lag((from, to) => {
    const isDeaf = stage.elapsedMs >= deafFromMs[survivors.indexOf(validators[to]!)]! && stage.elapsedMs < LOSS_MS;
    return isDeaf && places.includes(from) ? UNTIL_CALM_MS : 0;
  });
  stage.at(LOSS_MS, () => {
    for (const each of lost) stage.loseDisk(each, 'all', UNTIL_CALM_MS);
    for (const each of survivors) if (random.chance(0.4)) stage.crash(each, 'power', UNTIL_CALM_MS);
  });
  const recover = (): void => {
    for (const each of survivors) stage.crash(each, 'kill', UNTIL_CALM_MS);
    stage.recover(disaster, (isDone) => {
      const next = [...survivors, ...(isDone ? disaster.lost.flatMap(([, successor]) => successor ?? []) : [])];
      for (const each of next) stage.at(stage.elapsedMs + random.between(10, 500), () => stage.start(each));
      if (!isDone) return stage.at(stage.elapsedMs + AGAIN_AFTER_MS, recover);
      stage.at(stage.elapsedMs + random.between(10, 900), () => stage.crash(random.pick(next), 'power', 50));
    });
  };
  stage.at(RECOVERY_MS, recover);
}
