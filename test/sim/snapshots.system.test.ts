import { expect, test } from 'vitest';
import { DEFAULT_PARAMETERS } from '../../src/protocol/committee/genesis.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import { SCENARIOS } from '../../src/sim/scenarios.ts';
import { HINDRANCES, INSTALL_STEPS, killAt, longAbsence } from '../../src/sim/snapshot-scenarios.ts';
import { seeds } from '../support/seeds.ts';
import { simulate } from './run.ts';

/** Runs to the end, where the last validator must have started from a snapshot of its peers, and must have made blocks since. */
async function returns(settings) {
  const simulation = simulate(1, settings);
  const report = await simulation.run();
  const { heldCommits, node } = simulation.validators.at(-1);
  expect(heldCommits.installed).toBeGreaterThan(0);
  expect(node.consensus().round).toBeGreaterThan(node.consensus().highestRound - 3);
  return report.counters;
}

test('a validator that was cut off for longer than any history is kept says that it is behind, and returns without a restart', async () => {
  const seen = [];
  const watch = (_stage, sleeper) => {
    sleeper.onStep = (step) => {
      const { problem, snapshot } = step.startsWith('SNAPSHOT_') ? sleeper.node.status() : {};
      if (snapshot) seen.push([step, problem, snapshot.bytes / snapshot.totalBytes]);
    };
  };
  expect(await returns(longAbsence('cut', watch))).toMatchObject({ snapshotInstalls: 1, crashes: 0 });
  expect(seen).toEqual([
    ['SNAPSHOT_FETCHING', 'NODE_BEHIND', 0],
    ['SNAPSHOT_INSTALLED', 'NODE_BEHIND', 1],
  ]);
});

test.each(seeds(Object.keys(HINDRANCES), { gate: 1 }))(
  'a validator gets the right snapshot although one peer hinders it: %s',
  async (name) => {
    const hinder = (stage) => stage.at(4_000, () => HINDRANCES[name](stage, stage.validators[1]));
    const { snapshotWrongAnswers } = await returns(longAbsence('crash', hinder));
    expect(snapshotWrongAnswers).toBe(name === 'wrong answers' ? 1 : 0);
  },
);

test('a validator blames nobody for a snapshot of an epoch that it learns of late', async () => {
  const settings = longAbsence('crash', (stage) => {
    stage.at(1_000, () => stage.upgrade({ parameters: { ...DEFAULT_PARAMETERS, openMs: 3_000 } }));
    // The first answers about epochs are lost, and the offers arrive.
    stage.at(4_000, () => stage.tamper((_from, bytes) => (bytes[0] === 128 && bytes.length > 300 ? null : bytes)));
    stage.at(6_900, () => stage.tamper((_from, bytes) => bytes));
  });
  expect(await returns(settings)).toMatchObject({ snapshotWrongAnswers: 0 });
});

test('a validator takes no snapshot that only f of the stake offers, and says that it is stranded', async () => {
  const divide = (stage, sleeper) => {
    stage.at(4_000, () => {
      HINDRANCES['false snapshot'](stage, stage.validators[0]);
      stage.tamper((from, bytes) => (from === 1 && bytes[0] === 128 ? null : bytes));
    });
    stage.at(12_000, () => {
      stage.expectProblem(sleeper, 'HISTORY_PRUNED');
      stage.tamper((_from, bytes) => bytes);
    });
  };
  await returns({ ...longAbsence('crash', divide), hostileMs: 13_000 });
});

test.each(
  seeds([[['download', 'file written', 'half of the blocks', 'all blocks', 'commit written']], [['recovered']]], {
    gate: 0,
  }),
)('a validator that is killed at these steps of an install ends in the right state: %j', async (steps) => {
  expect(Object.keys(INSTALL_STEPS)).toEqual(expect.arrayContaining(steps));
  const { crashes } = await returns(longAbsence('crash', (stage, sleeper) => killAt(stage, sleeper, steps)));
  expect(crashes).toBe(1 + steps.length);
});

test('a validator that has lost its last-signed record follows from a snapshot, and signs nothing', async () => {
  const lose = (stage, sleeper) => stage.at(1_000, () => stage.loseDisk(sleeper, 'all', 0));
  const simulation = simulate(1, longAbsence('crash', lose));
  await simulation.run();
  const { heldCommits, node, disk } = simulation.validators.at(-1);
  expect([heldCommits.installed > 0, node.status().signing, disk.loggedRecord()]).toEqual([true, false, null]);
});

test('a newcomer joins after all keys of genesis were replaced, with no snapshots but those of the epochs', async () => {
  const settings = SCENARIOS['new-keys'].settings(new SeededRandom(1));
  const counters = await returns({ ...settings, history: { retain: 20, snapshotEvery: 5_000 } });
  expect(counters).toMatchObject({ epochs: 5, newcomers: 5 });
});

test('a validator that returns through a snapshot gets the large records that it has missed', async () => {
  const send = (stage) => {
    for (let i = 0; i < 6; i++) stage.at(300, () => stage.submitRecord(stage.validators[i % 3], 400_000));
  };
  const settings = longAbsence('crash', send);
  const clients = { ...settings.clients, expiryMs: [15_000, 25_000] };
  const simulation = simulate(1, { ...settings, clients, maxRecordBytes: 1_000_000 });
  expect((await simulation.run()).counters.snapshotInstalls).toBe(1);
  const decisions = simulation.validators.at(-1).node.service.archive.before();
  expect([...decisions].filter((each) => each.record()?.data.note?.length === 400_000)).toHaveLength(6);
});
