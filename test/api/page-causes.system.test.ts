/** The states and causes that the page tells, in a real browser. */
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, SimpleModel } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { rowsOf, runPq, startMembers } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { browse, fits, reads, SOON } from './browser.ts';

/** It approves an amount of 10, is in doubt about 1000, and rejects a billion. */
const MODEL = { input: ['log1p(amount)'], weights: [1], bias: -7 };
const RULES = { loan: [{ name: 'new', when: 'has(isNew)', verdict: 'review' }] };
const ASKS = 'The rule “new” asks for a person.';
const AGAIN = 'A reviewer here has rejected it before, so a person must decide.';

const loan = (key, amount = 10, more = {}) => ({ kind: 'loan', key, data: { amount, ...more } });
const asking = (key) => loan(key, 10, { isNew: true });

function agent(_index, model = MODEL) {
  const made = new Agent();
  made.addModel(SimpleModel.of({ kind: 'loan', ...model }));
  return made;
}

async function start(skip, options = {}) {
  const page = await browse(skip);
  const problems = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  onTestFinished(() => expect(problems).toEqual([]));
  const network = await startTestNetwork({ consensus: 3, api: true, agent: (i) => agent(i), log() {}, ...options });
  onTestFinished(() => network.stop());
  const rule = async (id, finding) => {
    for (const i of [0, 1, 2]) {
      const give = () =>
        network
          .node(i)
          .answerReview(id, finding)
          .then(
            () => 'given',
            ({ code }) => code,
          );
      await expect.poll(give, SOON).toMatch(/given|REVIEW_ENDED/);
    }
    await expect.poll(async () => (await network.node(0).get(id)).review.state, SOON).toBe('RULED');
  };
  return { page, network, rule, url: network.urls[0] };
}

/** The tag and the cause of each row, by the key that the row names. */
const statesIn = (page, selector) =>
  page.locator(selector).evaluateAll((rows) =>
    rows
      .map((row) => {
        const tag = row.querySelector('.tag');
        return [/K-[a-z]+/.exec((row.querySelector('bdi') ?? row).textContent)?.[0], tag.textContent, tag.title];
      })
      .sort(),
  );

test('Live, the table, the queue and the page of each record agree with pq decisions on every ending', async ({
  skip,
}) => {
  const lost = Promise.withResolvers();
  const slow = () => {
    const made = agent();
    made.configure({ timeoutPhase: 15_000 });
    made.addCheck('register', ({ data }) => !data.isSlow || lost.promise, ['loan']);
    return made;
  };
  const { page, network, rule, url } = await start(skip, {
    review: { loan: {} },
    rules: RULES,
    agent: slow,
    openMs: 30_000,
  });
  const node = network.node(0);
  await node.propose(loan('K-yes'));
  await node.propose(loan('K-no', 1e9));
  await node.propose({ kind: 'loan', key: 'K-gap', data: {} });
  const expireTime = new Date(Date.now() + 3000).toISOString();
  await new HttpNode(url).call(
    'Propose',
    { record: loan('K-lost', 10, { isSlow: true }), expireTime, wait: '30s' },
    SOON.timeout,
  );
  lost.resolve(true);
  const ruled = await node.propose(asking('K-approved'));
  await page.goto(`${url}/#/decisions/${ruled.id}`);
  await reads(page, '.facts', ASKS);
  await rule(ruled.id, 'APPROVE');
  await reads(page, '.head', 'A review has approved this record');
  expect(await page.innerText('.head')).not.toMatch(/Cause|KEY_TAKEN/);
  await rule((await node.propose(asking('K-rejected'))).id, 'REJECT');
  await rule((await node.propose(asking('K-again'))).id, 'REJECT');
  const again = await node.propose(asking('K-again'), { reconsider: true });
  expect(again.cause).toEqual({ code: 'RULE_ASKS' });

  const expected = {
    'K-again': ['… In review', AGAIN, 'NOT_YET'],
    'K-approved': ['✓ Approved in review', '', 'YES'],
    'K-lost': ['– Expired', 'The network did not decide in time.', 'NO'],
    'K-gap': ['… In review', expect.stringMatching(/^It lacks the field “amount”, which the model/), 'NOT_YET'],
    'K-no': ['✕ Rejected', expect.stringMatching(/finds it too risky\.$/), 'NO'],
    'K-rejected': ['✕ Rejected in review', 'A review has rejected it.', 'NO'],
    'K-yes': ['✓ Approved', '', 'YES'],
  };
  const states = Object.entries(expected)
    .map(([key, [tag, cause]]) => [key, tag, cause])
    .sort();
  await page.setViewportSize({ width: 1280, height: 1600 });
  await page.goto(url);
  await page.mouse.move(0, 0);
  await expect.poll(() => statesIn(page, '#stream li:has(.tag)'), SOON).toEqual(states);
  await fits(page, 'endings-live');
  await page.goto(`${url}/#/reviews?all`);
  await expect
    .poll(() => statesIn(page, '.queue tbody tr'), SOON)
    .toEqual(states.filter(([, tag]) => tag === '… In review'));
  await fits(page, 'endings-queue');
  await page.goto(`${url}/#/decisions`);
  await expect.poll(() => statesIn(page, '.decided tbody tr'), SOON).toEqual(states);
  await reads(page, '.cause', AGAIN);
  await fits(page, 'endings-table');

  const listed = rowsOf((await runPq(temporaryDirectory(), `decisions --api ${url}`)).stdout);
  const rows = await page
    .locator('.decided tbody tr')
    .evaluateAll((all) =>
      all.map(({ cells }) => [
        cells[1].querySelector('a').hash.split('/').at(-1),
        cells[4].textContent,
        cells[5].textContent,
      ]),
    );
  for (const [id, proposer, act] of rows) {
    const { key, act: listedAct } = listed.find((row) => row.id === id);
    const [tag, cause, rightAct] = expected[key];
    expect(listedAct).toBe(rightAct);
    expect(act.toUpperCase().replace(' ', '_')).toBe(listedAct);
    await page.goto(`${url}/#/decisions/${id}`);
    await expect.poll(() => statesIn(page, '.head h1'), SOON).toEqual([[key, tag, cause]]);
    await reads(page, '.facts', `Act on it\n${act}`);
    expect(proposer).toBe('node-1');
    await reads(page, '.facts', 'Proposer\nnode-1');
  }
});

test('the page counts the rarer causes together, and leaves out no record', async ({ skip }) => {
  const amounts = [1, 2, 3, 4, 5, 6, 7, 8];
  const vetoes = amounts.map((amount) => ({ name: `no-${amount}`, when: `amount == ${amount}`, verdict: 'veto' }));
  const { page, network, url } = await start(skip, {
    review: { loan: {} },
    rules: { loan: [...RULES.loan, ...vetoes] },
  });
  for (const amount of amounts) await network.node(0).propose(loan(`K-${amount}`, amount));
  await page.goto(url);
  await expect.poll(() => page.innerText('#causes'), SOON).toMatch(/(?: 1 × [^×]+forbids it\.){6} 2 × Other causes\.$/);
});

test('the counts of causes have each record once, and the page drops those that get their YES', async ({ skip }) => {
  const rules = { loan: [...RULES.loan, { name: 'odd', when: 'amount == 7', verdict: 'veto' }] };
  const { page, network, rule, url } = await start(skip, { review: { loan: {} }, rules });
  const node = network.node(0);
  const records = Array.from({ length: 26 }, (_, i) => asking(i < 2 ? undefined : `K-${i}`));
  const outcomes = await Promise.all(records.map((record) => node.propose(record)));
  await Promise.all(outcomes.slice(1, 17).map(({ id }, i) => rule(id, i < 12 ? 'APPROVE' : 'REJECT')));
  for (const record of records.slice(14, 20)) await node.propose(record, { reconsider: true });
  for (const amount of [7, 7, 7]) await node.propose(loan('K-odd', amount));
  await page.goto(url);
  await expect
    .poll(() => page.innerText('#causes'), SOON)
    .toBe(`Own records without YES: 14 × ${ASKS} 1 × The rule “odd” forbids it.`);
  const countsAt = async (api) => (await (await fetch(`${api}/metrics`)).text()).match(/^pq_causes_total.*/gm);
  expect(await countsAt(url)).toEqual([
    'pq_causes_total{kind="loan",code="RULE_ASKS",name="new"} 26',
    'pq_causes_total{kind="loan",code="VETO",name="odd"} 1',
  ]);
  for (const other of network.urls.slice(1)) expect(await countsAt(other)).toBeNull();

  await page.goto('about:blank');
  await network.restart(0);
  const listed = page.waitForResponse(/Decisions\/List.*pageSize%22%3A1\b/);
  await page.goto(url);
  expect((await (await listed).json()).proposals[0].kind).toBe('loan');
  await reads(page, '#proof', 'is proved');
});

test('a record that expired in an outage says that there was no quorum, and marks the late vote. A change that waits is not called rejected', async ({
  skip,
}) => {
  const page = await browse(skip);
  const members = await startMembers({ alice: MODEL, bob: MODEL, carol: MODEL, dave: MODEL });
  const url = members.apiOf('alice');
  await page.goto(`${url}/#/decisions`);
  await members.stop('dave', 'SIGKILL');
  const { child } = members.running.get('carol');
  child.kill('SIGSTOP');
  const expiryMs = Date.now() + 8000;
  const request = { record: loan('K-1'), expireTime: new Date(expiryMs).toISOString() };
  const { id } = await new HttpNode(url).call('Propose', request, SOON.timeout);
  await reads(page, '#no-quorum', 'No quorum: nothing can be decided. carol and dave are not connected');
  await expect.poll(Date.now, SOON).toBeGreaterThan(expiryMs + 1000);
  child.kill('SIGCONT');
  await page.goto(`${url}/#/decisions/${id}`);
  await reads(
    page,
    '.head',
    "It expired, because there was no quorum in time. By this node's word, carol and dave did not vote in time.",
  );
  const votes = await page.locator('[data-section="votes"] tr').allInnerTexts();
  expect(votes.filter((row) => /late/.test(row) !== row.startsWith('carol'))).toEqual([]);
  await expect.poll(() => page.innerText('#no-quorum'), SOON).toBe('');
  await fits(page, 'late');

  members.start('dave');
  await expect.poll(async () => (await members.pq('status --home alice')).stdout, SOON).toContain('4 of 4');
  const proposed = await members.pq('committee approve --home alice --keep-records 120d --propose');
  expect(proposed.stdout + proposed.stderr).toContain('waits');
  const [change] = JSON.parse((await members.pq('committee show --home alice --json')).stdout).proposedChanges;
  await page.goto(`${url}/#/`);
  await expect.poll(() => page.innerText('#stream'), SOON).toMatch(/… Awaits approvals\s+Records are kept for 120d/);
  await page.goto(`${url}/#/decisions`);
  await page.getByRole('link', { name: 'Records are kept for 120d' }).first().click();
  await reads(page, '.head', `the approval of alice so far. If you agree, give the id ${change.id}`);
  expect(await page.innerText('.head')).not.toContain('Rejected');
  await fits(page, 'change');
  for (const name of ['bob', 'carol']) await members.pq(`committee approve --home ${name} ${change.id}`);
  await page.reload();
  await reads(page, '.head', 'Passed at another try');
  await reads(page, '[data-section="record"]', 'Records are kept for 120d');
});

test('the cause of a limit has its room and its reset, and no inner field', async ({ skip }) => {
  const daily = { name: 'daily', by: 'card', sum: 'amount', max: 100, per: 'day', zone: 'UTC', late: 'any' };
  const changed = Promise.withResolvers();
  const asked = new Set();
  const agents = [0, 1, 2, 3].map((i) => {
    const made = agent();
    made.configure({ timeoutPhase: 15_000 });
    made.addCheck('register', ({ data }) => data.amount === 60 || (asked.add(i) && changed.promise), ['loan']);
    return made;
  });
  const { page, network, url } = await start(skip, {
    limits: { loan: [daily] },
    agent: (i) => agents[i],
    openMs: 30_000,
  });
  const time = '2026-03-02T09:00:00Z';
  await network.node(0).propose(loan('K-0', 60, { card: 'C', time }));
  // A veto fires at the vote, and not at the door, if it comes into the policy in between.
  const { rulebook } = agents[0].readers.policy;
  for (const each of agents) each.use({ rulebook: new Agent().readers.policy.rulebook });
  const sent = network.node(0).propose(loan('K-1', 70, { card: 'C', time }));
  await expect.poll(() => asked.size, SOON).toBe(4);
  for (const each of agents) each.use({ rulebook });
  changed.resolve(true);
  const { id, cause } = await sent;
  expect(cause).toMatchObject({ code: 'VETO', limit: { room: 40 } });
  await page.goto(`${url}/#/decisions/${id}`);
  await reads(page, '.facts', 'The limit “daily” has room for only 40, and resets at 2026-03-03 00:00:00 UTC.');
  await reads(page, '[data-section="reasons"]', 'daily');
  await fits(page, 'limit');
  expect(await page.content()).not.toMatch(/limit_daily_/);
});

test('a member that abstains is named, and does not count as agreeing', async ({ skip }) => {
  const unsure = { ...MODEL, weights: [0], bias: 0 };
  const { page, network, url } = await start(skip, { agent: (i) => agent(i, i === 3 ? unsure : MODEL) });
  await network.stop(2);
  await page.goto(url);
  await reads(page, '#nothing', 'Nothing has been proposed');
  await Promise.all(Array.from({ length: 25 }, (_, i) => network.node(0).propose(loan(`K-${i}`))));
  await reads(page, '#models-say', 'on 0 of 25 proposals. Unsure, and left out below: node-4 on 25.');
  await reads(page, '#models', 'node-4\nmostly unsure');
  await reads(page, '#causes', '25 × This member did not object, but node-3 and node-4 did not approve it.');
  await page.locator('#recent-votes').evaluate((details) => details.setAttribute('open', ''));
  await reads(page, '#recent-votes', 'Your last 25 of kind loan');
  await fits(page, 'abstains');
});
