import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startFour } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { releasedProgram } from '../support/released-program.ts';

const LIMIT = 1000;
/** Each card of the history has spent this much. */
const IMPORTED = 700;
const UNDER_WAY = 4;
const MAX_TRIES = 200;
const WINDOWS = {
  kind: 'loan',
  time: 'time',
  late: '1h',
  windows: { spent: { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' } },
};

function configOf(name, folder) {
  writeFileSync(join(folder, name, 'windows.json'), JSON.stringify(WINDOWS));
  return `models: [${name}.json]
windows: [home:windows.json]
rules: {loan: [{when: spent + amount > ${LIMIT}, verdict: veto}]}`;
}

/** The members' model approves the risk -1, and leaves 0 to people. */
const payment = (key, card, amount, risk = -1) => ({
  kind: 'loan',
  key,
  data: { card, amount, risk, time: new Date().toISOString() },
});

/** A record is sent again with its key until it is approved or refused for the limit. Returns whether it was approved. */
async function pay(client, record) {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const outcome = await client.propose(record).catch((error) => error);
    if (outcome.code === 'RECORD_VETOED') return false;
    if (outcome.act === 'YES' || outcome.copyOf !== undefined) return true;
    await delay(500);
  }
  throw new Error(`${record.key} was never decided.`);
}

/** Each loop pays small amounts with a card of its own, until the limit refuses them. It then takes the next card. */
function startLoad(clients) {
  const paid = new Map();
  const counts = clients.map(() => 0);
  let isLoaded = true;
  async function loop(i, place) {
    for (let n = 0, card = `load-${i}-${place}`; isLoaded; n++) {
      if (await pay(clients[i], payment(`${i}/${place}/${n}`, card, 50))) paid.set(card, (paid.get(card) ?? 0) + 50);
      else card += '+';
      counts[i] += 1;
      await delay(100);
    }
  }
  const loops = Promise.all(clients.flatMap((_, i) => Array.from({ length: UNDER_WAY }, (_, place) => loop(i, place))));
  return {
    paid,
    everyoneDecides() {
      const before = [...counts];
      return expect.poll(() => Math.min(...counts.map((count, i) => count - before[i])), SOON).toBeGreaterThan(25);
    },
    async [Symbol.asyncDispose]() {
      isLoaded = false;
      await loops;
    },
  };
}

test('limits, open cases and an imported history of 0.8.0 hold through an upgrade under load', async ({ skip }) => {
  const old = releasedProgram('82788192', skip);
  const members = await startFour({ program: old, configOf });
  const { folder, names } = members;
  const { connect } = await import(join(old, '../../connect.js'));
  const genesis = JSON.parse(readFileSync(join(folder, 'genesis.json'), 'utf8'));
  const clients = await Promise.all(names.map((name) => connect(members.apiOf(name), { genesis })));
  const everywhere = (id, expected) =>
    Promise.all(clients.map((client) => expect.poll(() => client.get(id), SOON).toMatchObject(expected)));
  async function spentAt(name, card) {
    const { stdout } = await members.pq(`windows show card=${card} --home ${name} --json`);
    return JSON.parse(stdout).windows[0].value;
  }

  const cards = [...names, 'crowd'];
  const earlier = new Date(Date.now() - 7_200_000).toISOString();
  const rows = cards.map((card) => `old-${card},${earlier},${card},${IMPORTED}`);
  writeFileSync(join(folder, 'history.csv'), ['ref,time,card,amount', ...rows].join('\n'));
  for (const name of names)
    expect(await runPq(folder, `windows import history.csv --key ref --home ${name}`, old)).toMatchObject({ code: 0 });
  const cases = [];
  for (const name of names) {
    const { id } = await clients[0].propose(payment(`case ${name}`, name, 200, 0));
    await everywhere(id, { review: { state: 'OPEN' } });
    await expect.poll(() => clients[0].answerReview(id, 'APPROVE'), SOON).toBeDefined();
    cases.push(id);
  }

  async function upgrade() {
    await using load = startLoad(clients);
    await load.everyoneDecides();
    for (const [i, name] of names.entries()) {
      await members.stop(name);
      members.start(name, name, mainFile());
      await members.ready(name);
      await load.everyoneDecides();
      // The first member's finding dates from before the upgrade, and the quorum needs it.
      for (const client of clients.slice(2))
        await expect.poll(() => client.answerReview(cases[i], 'APPROVE'), SOON).toBeDefined();
      await everywhere({ kind: 'loan', key: `case ${name}` }, { act: 'YES', verified: true });
      for (const each of names) await expect.poll(() => spentAt(each, name), SOON).toBe(IMPORTED + 200);
      expect(await pay(clients[i], payment(`too much ${name}`, name, 101))).toBe(false);
      expect(await pay(clients[i], payment(`the rest ${name}`, name, 100))).toBe(true);
    }
    return load.paid;
  }
  const paid = await upgrade();

  // Every card but a loop's last one was refused at exactly its limit.
  const full = [...paid.keys()].filter((card) => paid.has(`${card}+`));
  expect(new Set(full.map((card) => paid.get(card)))).toEqual(new Set([LIMIT]));
  expect(Math.max(...paid.values())).toBe(LIMIT);
  const crowd = clients.map((client, i) => client.propose(payment(`crowd ${i}`, 'crowd', 200)).catch((error) => error));
  const approved = (await Promise.all(crowd)).filter(({ act }) => act === 'YES').length;
  expect(approved).toBeLessThanOrEqual(1);
  for (const name of names) await expect.poll(() => spentAt(name, 'crowd'), SOON).toBe(IMPORTED + 200 * approved);
}, 900_000);
