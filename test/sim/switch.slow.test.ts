import { expect, test } from 'vitest';
import { CHANNEL_KIND, decodeChannelMessage, encodeChannelMessage } from '../../src/protocol/channel-messages.ts';
import { gateOf, RULES_3_FEATURE } from '../../src/protocol/committee/switch-gate.ts';
import { emptyUpgrade } from '../../src/protocol/committee/upgrade.ts';
import { upgradeProposal } from '../../src/sim/clients.ts';
import { CALM } from '../../src/sim/settings.ts';
import { START_MS } from '../../src/sim/world.ts';
import { seeds } from '../support/seeds.ts';
import { simulate } from './run.ts';

const SURE = {
  ...CALM,
  clients: { ...CALM.clients, proposals: 0, keys: 3 },
  models: { ...CALM.models, errs: 0, unsure: 0 },
  network: { ...CALM.network, delayMs: [10, 15] },
};

/** The gate and the switch of the present epoch. */
function proposalsOf({ invariants: { committee } }) {
  const upgrade = { ...emptyUpgrade(committee), parameters: { ...committee.parameters, leadersPerRound: 0 } };
  return [gateOf(upgrade), upgrade].map((each) => upgradeProposal(each, START_MS + 20_000));
}

/** Proposes the gate at `atMs`, and the switch when the gate has had its time. */
function switchAt(simulation, stage, atMs) {
  stage.at(atMs, () => {
    const [gate, upgrade] = proposalsOf(simulation());
    const { proposals } = stage.validators[0].node.service;
    void proposals.submit([gate]);
    stage.at(atMs + 200, () => void proposals.submit([upgrade]));
  });
}

/** Removes the feature from the announcements of one validator. */
function hideFeature(stage, validator) {
  stage.tamper((from, bytes) => {
    const said = from === validator && bytes[0] === CHANNEL_KIND ? decodeChannelMessage(bytes) : undefined;
    if (said?.type !== 'announce') return bytes;
    return encodeChannelMessage({ ...said, features: said.features.filter((name) => name !== RULES_3_FEATURE) });
  });
}

test('a network switches, switches back, takes a newcomer, and switches again', async () => {
  const seen = [];
  const script = (stage) => {
    stage.every(100, () => stage.submitRecord());
    switchAt(() => simulation, stage, 200);
    stage.at(800, () => stage.upgrade({ parameters: simulation.world.committee.parameters }));
    stage.at(1_200, () => stage.join(stage.validators[4]));
    stage.at(1_400, () => stage.start(stage.validators[4]));
    switchAt(() => simulation, stage, 2_000);
    for (const ms of [790, 1_190, 1_990, 2_590]) stage.at(ms, () => seen.push(stage.validators[0].node.status()));
  };
  const simulation = simulate(1, { ...SURE, newcomers: 1, hostileMs: 2_600, script });
  expect((await simulation.run()).counters).toMatchObject({ switches: 3, newcomers: 1 });
  expect(seen.map(({ consensus, validators }) => [consensus, validators])).toEqual([
    [3, 4],
    [2, 4],
    [2, 5],
    [3, 5],
  ]);
});

test('gate and switch are refused with the name of a member that lacks rules 3, or is down', async () => {
  const answers = [];
  const script = (stage) => {
    hideFeature(stage, 3);
    const submit = async () =>
      answers.push(...(await stage.validators[0].node.service.proposals.submit(proposalsOf(simulation))));
    stage.at(200, submit);
    stage.at(300, () => stage.crash(stage.validators[1], 'kill', 1_000));
    stage.at(500, submit);
  };
  const simulation = simulate(1, { ...SURE, hostileMs: 600, script });
  await simulation.measure();
  expect(answers.map((answer) => JSON.stringify(answer).match(/first: (.*?)\./)?.[1])).toEqual([
    'v3',
    'v3',
    'v1, v3',
    'v1, v3',
  ]);
});

test("a liar's gate is rejected while a member lacks rules 3, and its switch is malformed", async () => {
  const script = (stage) => {
    hideFeature(stage, 2);
    stage.every(50, () => stage.submitRecord());
    stage.at(100, () => simulation.world.forced.push(...proposalsOf(simulation)));
  };
  const simulation = simulate(1, { ...SURE, liars: 1, script });
  expect((await simulation.run()).counters.epochs).toBe(0);
  const refused = simulation.invariants.decided.filter(({ decision }) => decision === 'REJECTED');
  expect(refused.map(({ reason }) => reason)).toEqual(expect.arrayContaining(['QUORUM', 'MALFORMED']));
});

/** Two of four members lose their disks at a step of the switch. */
test.each(
  seeds(
    [
      ['before the gate', (_, elapsedMs) => elapsedMs > 300, 2, 1],
      ['between the gate and the switch', (_, elapsedMs) => elapsedMs > 590, 2, 1],
      ['at the commit of the switch', (event) => event.type === 'closing', 3, 2],
      ['after the switch', (event) => event.type === 'certified' && event.certificate.commits[0].epoch === 1, 3, 1],
    ],
    { gate: 1 },
  ),
)('operators recover a network that stopped %s, and keep its rules', async (_, isTime, rules, plans) => {
  let [lose, made] = [() => undefined, 0];
  const script = (stage) => {
    const [a, b, c, d, e, f] = stage.validators;
    const disaster = {
      survivors: [a, b],
      lost: [
        [c, e],
        [d, f],
      ],
    };
    const recover = () => {
      for (const each of [a, b]) stage.crash(each, 'kill', 1e9);
      stage.recover(disaster, (isDone) => {
        made += 1;
        for (const each of isDone ? [a, b, e, f] : [a, b]) stage.at(stage.elapsedMs + 10, () => stage.start(each));
        if (!isDone) stage.at(stage.elapsedMs + 500, recover);
      });
    };
    stage.every(150, () => stage.submitRecord(a));
    switchAt(() => simulation, stage, 400);
    lose = () => {
      lose = () => undefined;
      stage.at(stage.elapsedMs, () => {
        for (const each of [c, d]) stage.loseDisk(each, 'all', 1e9);
        stage.cut([0], 100, false);
        stage.at(1_200, recover);
      });
    };
  };
  const observe = (validator, event, elapsedMs) => validator === 0 && isTime(event, elapsedMs) && lose();
  const simulation = simulate(
    1,
    { ...SURE, newcomers: 2, history: { retain: 1_000, snapshotEvery: 20 }, hostileMs: 2_500, script },
    observe,
  );
  await simulation.run();
  expect([simulation.invariants.committee.rules, made]).toEqual([rules, plans]);
});
