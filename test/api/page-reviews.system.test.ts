import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { startService, written } from '../agent/llm/endpoint.ts';
import { judgeAt } from '../agent/llm/judge.ts';
import { FAMILIES, loans, USUAL } from '../member/forests/loans.ts';
import { ALL, LARGE, listing, screenedNetwork } from '../member/review/screened-network.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile } from '../records/policy-node.ts';
import { browse, fits, reads, SHOTS, SOON } from './browser.ts';

const REVIEW = { loan: {} };

/** It approves an amount of 10, and is in doubt about 1000. */
function agent() {
  const made = new Agent();
  made.addModel(SimpleModel.of({ kind: 'loan', input: ['log1p(amount)'], weights: [1], bias: -7 }));
  return made;
}

test('an undecided record is found in the queue with its reasons, answered at three members, and its ruling is verified', async ({
  skip,
}) => {
  const page = await browse(skip);
  const problems = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  const network = await startTestNetwork({ consensus: 3, api: true, agent, review: REVIEW, log: () => {} });
  onTestFinished(() => network.stop());
  await network.propose({ kind: 'loan', data: { amount: 10 } });
  await network.propose({ kind: 'loan', key: '<b>loan-7', data: { amount: 1000 } });
  for (const [i, url] of network.urls.slice(0, 3).entries()) {
    await page.goto(`${url}/#/reviews`);
    await reads(page, '#route', '<b>loan-7');
    if (i === 0) await fits(page, 'queue');
    await page.click('.rows a');
    await reads(page, '.contributions tbody', 'amount = 1000');
    expect(await page.getAttribute('.contributions svg', 'aria-label')).toBe('speaks for rejecting');
    await reads(page, '.head', 'Not verified: it has no last answer yet');
    await page.fill('input[name="note"]', '<i>Payslip checked');
    await page.click('button[value="APPROVE"]');
    await reads(page, '.findings', '“<i>Payslip checked”');
    if (i < 2) await reads(page, '.finding', 'Approve by a person');
    if (i < 2) await reads(page, '.answered', `Known to have answered: ${i + 1} of the 4 members`);
    if (i === 0) await fits(page, 'case');
  }
  await reads(page, '[data-section="review"]', 'Your browser has checked the ruling');
  await reads(page, '.head', '✓ Verified by your browser');
  await reads(page, '.findings', '“<i>Payslip checked”');
  await fits(page, 'ruled');
  const copy = page.url();
  await page.click('.facts a');
  await reads(page, '.head', 'Approved in review');
  await reads(page, '.facts', 'Act on it\nYes');
  await fits(page, 'approval');

  const { id } = await network.propose({ kind: 'loan', key: 'loan-8', data: { amount: 1001 } });
  await network.propose({ kind: 'loan', key: 'loan-9', data: { amount: 1002 } });
  for (const i of [0, 1, 2]) {
    const answer = () =>
      network
        .node(i)
        .answerReview(id, 'REJECT')
        .then(
          () => 'given',
          ({ code }) => code,
        );
    await expect.poll(answer, SOON).toMatch(/given|REVIEW_ENDED/);
  }
  await expect.poll(() => network.node(2).get(id), SOON).toMatchObject({ act: 'NO' });
  await page.click('nav a[href="#/decisions"]');
  const ends = () => page.locator('.rows td:is(:nth-child(4), :nth-child(6))').allInnerTexts();
  await expect
    .poll(ends, SOON)
    .toEqual([
      ...['✕ Rejected in review', 'No', '… In review', 'Not yet', '✓ Approved in review', 'Yes'],
      ...['✓ Approved', 'Yes'],
    ]);
  await fits(page, 'table');
  const senders = () => page.locator('.rows td:nth-child(5)').allInnerTexts();
  expect(await senders()).toEqual(Array(4).fill('node-1'));
  for (const [filter, keys] of [
    ['decision=expired', ['loan-9']],
    ['decision=rejected', ['loan-8']],
    ['proposer=node-1&key=%3Cb%3Eloan-7', ['<b>loan-7']],
  ]) {
    await page.goto(`${network.urls[2]}/#/decisions?${filter}`);
    await expect.poll(() => page.locator('.rows a').allInnerTexts(), SOON).toEqual(keys);
  }
  expect(await ends()).toEqual(['✓ Approved in review', 'Yes']);
  await page.goto(network.urls[2]);
  const counts = () => page.locator('#split button').evaluateAll((bars) => bars.map(({ title }) => title));
  await expect.poll(counts, SOON).toEqual(['Approved: 2', 'Undecided by the vote: 3']);

  await page.goto(copy);
  await reads(page, '.head', 'Verified');
  await page.route(
    '**/pq.v1.Decisions/Get?*',
    async (route) => {
      const json = await (await route.fetch()).json();
      await route.fulfill({ json: { ...json, key: 'other', record: undefined, evidence: undefined } });
    },
    { times: 1 },
  );
  await page.reload();
  await reads(page, '.head', 'Not verified: no proof shows its kind and key');
  expect(await page.innerText('.head h1')).not.toContain('other');
  await page.route('**/pq.v1.Decisions/Get?*', async (route) => {
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, review: { ...json.review, answer: 'REJECT' } } });
  });
  await page.reload();
  await reads(page, '#route', 'Refused');
  expect(problems).toEqual([]);
});

test('a finding needs the token of a reviewer: the cookie of the page gives none, and a reader sees no reasons', async ({
  skip,
}) => {
  const page = await browse(skip);
  const home = temporaryDirectory();
  const node = await startNode({ agent: agent(), home, api: 0, review: REVIEW, log: () => {} });
  onTestFinished(() => node.stop());
  const [reader, reviewer] = [addClient(home, 'reader', ['read']), addClient(home, 'desk', ['read', 'review'])];
  await expect.poll(() => node.listReviews(), SOON).toMatchObject({ kinds: ['loan'] });
  const { id } = await node.propose({ kind: 'loan', data: { amount: 1000 } });
  const signIn = async (token) => {
    await page.context().clearCookies();
    await page.goto('about:blank');
    await page.goto(`${node.api}/#/decisions/${id}`);
    await page.fill('#token', token);
    await page.press('#token', 'Enter');
    await reads(page, '[data-section="review"]', 'The case is open');
  };
  await signIn(reader);
  await reads(page, '.finding', 'you need the role review');
  expect(await page.isVisible('[data-section="review"] form')).toBe(false);
  await reads(page, '[data-section="reasons"]', 'The reasons need the role review');
  expect(await page.locator('[data-section="reasons"] table').count()).toBe(0);
  await page.click('nav a[href="#/reviews"]');
  await reads(page, '#route', 'role review');
  const refusal = page.waitForResponse(/ListReviews.*after%22%3A%22999/);
  await page.goto(node.api);
  expect((await refusal).status()).toBe(403);
  await reads(page, '#status', 'All is well. Validators make blocks');
  await fits(page, 'cases-hidden');

  await signIn(reviewer);
  await page.goto(`${node.api}/#/`);
  await reads(page, '#status', 'All is well. 1 case waits for a ruling.');
  await fits(page, 'cases-shown');
  await page.click('#status a');
  await page.click('.rows a');
  // Only the cookie outlasts a reload.
  await page.reload();
  await page.click('button[value="REJECT"]');
  await reads(page, '#route [role="alert"]', 'Not saved');
  const message = JSON.stringify({ id, answer: 'APPROVE' });
  const query = new URLSearchParams({ connect: 'v1', encoding: 'json', message });
  expect((await page.request.get(`${node.api}/pq.v1.Decisions/AnswerReview?${query}`)).ok()).toBe(false);
  expect((await node.getReview(id)).finding).toBeUndefined();
  await page.fill('input[name="token"]', reviewer);
  await page.click('button[value="REJECT"]');
  await reads(page, '[data-section="review"]', 'Your browser has checked the ruling');
  await page.goto(`${node.api}/#/`);
  await reads(page, '#status', 'All is well, and nothing waits.');
});

test("the page shows each member's forest, and a case shows the rarities of its record", async ({ skip }) => {
  const page = await browse(skip);
  const network = await startTestNetwork({
    consensus: 3,
    api: true,
    log: () => {},
    review: REVIEW,
    forests: { loan: {} },
  });
  onTestFinished(() => network.stop());
  for (const [index, family] of [0, 1, 2, undefined].entries())
    for (const { reject, ...input } of loans(index, 600, family))
      network.node(index).addTrainingData({ input, label: reject ? 'reject' : 'approve' });
  await page.goto(network.urls[0]);
  const ages = () => page.locator('.forests td:nth-child(2)').allInnerTexts().then(String);
  await expect.poll(ages, SOON).toMatch(/^(\d+ (s|min),){3}no forest$/);
  await network.propose({ kind: 'loan', data: USUAL });
  const { id } = await network.propose({ kind: 'loan', data: { ...USUAL, ...FAMILIES[1] } });
  await reads(page, '.forests td:nth-child(3)', '0 of 2,1 of 2,0 of 2');
  await fits(page, 'forests');
  await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  await reads(page, '.pairs td', 'rarity 601');
  await reads(page, '.contributions th', 'age = 5');
  await fits(page, 'forest-reasons');
});

test("a case shows a language model's reason as text, and a second look makes no call", async ({ skip }) => {
  const page = await browse(skip);
  const words = '<img src=x> It may delete files.';
  const { url, requests } = await startService(({ max_tokens }) => written(max_tokens > 16 ? words : 'Yes'));
  const thresholds = { approveBelow: 0.1, rejectAbove: 0.99 };
  const judging = () => {
    const made = new Agent();
    made.configure({ timeoutPhase: 5000 });
    made.addModel(judgeAt(url, { kind: 'loan', reason: true, thresholds }));
    return made;
  };
  const network = await startTestNetwork({
    validators: 1,
    api: true,
    agent: judging,
    openMs: 10_000,
    review: REVIEW,
    log: () => {},
  });
  onTestFinished(() => network.stop());
  await network.propose({ kind: 'loan', data: { amount: 10 } });
  await page.goto(`${network.urls[0]}/#/reviews`);
  await page.click('.rows a');
  await reads(page, '[data-section="reasons"]', words);
  await reads(page, '[data-section="reasons"]', 'may have steered');
  expect(await page.locator('[data-section="reasons"] img').count()).toBe(0);
  const calls = requests.length;
  await page.reload();
  await reads(page, '[data-section="reasons"]', words);
  expect(requests).toHaveLength(calls);
});

test('the reasons begin with the check that has rejected a record, and name the checks of an approved one', async ({
  skip,
}) => {
  const page = await browse(skip);
  const checking = () => {
    const made = agent();
    made.addCheck('limit', ({ data }) => data.amount <= 10 || 'Too large.', ['loan'], { windows: [] });
    return made;
  };
  const network = await startTestNetwork({ validators: 1, api: true, agent: checking, log: () => {} });
  onTestFinished(() => network.stop());
  const show = async (amount) => {
    const { id } = await network.propose({ kind: 'loan', data: { amount } });
    await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  };
  await show(10);
  await reads(page, '[data-section="reasons"]', 'checks in this policy\tlimit');
  expect(await page.innerText('[data-section="reasons"]')).not.toContain('objects');
  await show(11);
  await reads(page, '[data-section="reasons"] p:first-of-type', 'The check "limit" objects');
  await fits(page, 'check-reasons');
});

test('a failed check, a new objection and a new veto stand above the buttons, and a person overrules on purpose', async ({
  skip,
}) => {
  const page = await browse(skip);
  await page.setViewportSize({ width: 1280, height: 720 });
  const net = await screenedNetwork({ terms: { sender: true } });
  const vetoed = await net.open('Alder', 9000);
  net.check = ({ payee }) => payee !== 'Cedar' || Promise.reject(new Error('<b>index is rebuilding'));
  const failed = await net.open('Cedar');
  await net.useRules([0], [LARGE, { ...listing('Alder', 'veto'), reason: 'The payee is frozen.' }]);
  const shot = (name) => SHOTS && page.screenshot({ path: join(SHOTS, `${name}.png`) });
  const showsFirst = async (text, name) => {
    await reads(page, '.causes li:first-child', text);
    const cause = await page.locator('.causes').boundingBox();
    const button = await page.locator('button[value="APPROVE"]').boundingBox();
    expect(cause.y + cause.height).toBeLessThan(Math.min(720, button.y));
    await shot(name);
  };
  await page.goto(`${net.network.urls[0]}/#/reviews`);
  await reads(page, '.rows tbody tr', 'forbids the record');
  await reads(page, '.rows tbody tr', 'payment from node-1');
  await shot('causes-queue');
  await page.goto(`${net.network.urls[0]}/#/decisions/${vetoed}`);
  await showsFirst("Veto: This member's rule listed forbids the record. The payee is frozen.", 'causes-veto');
  expect(await page.isDisabled('button[value="APPROVE"]')).toBe(true);
  await page.goto(`${net.network.urls[0]}/#/decisions/${failed}`);
  await showsFirst('<b>index is rebuilding', 'causes-failed');

  net.check = () => 'Listed.';
  expect(await page.isVisible('button[value="OVERRULE"]')).toBe(false);
  await page.dblclick('button[value="APPROVE"]');
  await reads(page, '#route [role="alert"]', 'new since the vote. The check "names" rejects it: Listed.');
  await showsFirst('New since the vote', 'causes-objection');
  expect((await net.shown(0, failed)).finding).toBeUndefined();
  await page.click('button[value="OVERRULE"]');
  await reads(page, '.finding', 'Approve by a person');
  await page.goto(`${net.network.urls[0]}/#/reviews?all`);
  await reads(page, '.rows tbody tr', 'Listed.');
  await fits(page, 'causes');
});

test("a case shows today's total beside that of the vote, and links to the queue beside its buttons", async ({
  skip,
}) => {
  const page = await browse(skip);
  const spent = { by: 'payee', over: '1d', value: 'sum(amount)', only: 'approved' };
  const net = await screenedNetwork({ hasChecks: false, windows: [jsonFile({ kind: 'payment', windows: { spent } })] });
  const limit = {
    name: 'limit',
    when: 'spent + amount > 1000',
    verdict: 'review',
    reason: 'The payee is over its limit.',
  };
  await net.useRules(ALL, [limit]);
  await net.network.propose({ kind: 'payment', data: { payee: 'Oak', amount: 900 } });
  const [first, second] = [await net.open('Oak', 500), await net.open('Oak', 501)];
  await page.goto(`${net.network.urls[0]}/#/decisions/${second}`);
  await reads(page, '.causes', 'Now spent is 900.');
  for (const i of [0, 1, 2]) await net.answer(i, first);
  await reads(page, '.causes', 'Now spent is 1400.');
  await reads(page, '[data-section="reasons"]', 'window spent at the vote\t900');
  await fits(page, 'total');
  await page.focus('button[value="REJECT"]');
  for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
  await reads(page, '.queue', 'Now spent is 1400.');
});
