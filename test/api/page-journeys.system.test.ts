/** The page in a real browser, on the ways of a new user and of a reviewer. */
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { freeRange } from '../cli/free-range.ts';
import { runPq, startMembers } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { browse, fits, reads, SOON, signIn } from './browser.ts';

/** It approves an amount of 10, and is in doubt about 1000. */
const MODEL = { input: ['log1p(amount)'], weights: [1], bias: -7 };
const NOTE = 'input[name="note"]';

function agent() {
  const made = new Agent();
  made.addModel(SimpleModel.of({ kind: 'loan', ...MODEL }));
  return made;
}

async function start(options = {}) {
  const network = await startTestNetwork({ consensus: 3, api: true, agent, log: () => {}, ...options });
  onTestFinished(() => network.stop());
  return network;
}

async function open(skip) {
  const page = await browse(skip);
  const problems = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  onTestFinished(() => expect(problems).toEqual([]));
  return page;
}

const loan = (key, amount = 1000) => ({ kind: 'loan', key, data: { amount } });

async function answer(network, members, id, finding) {
  for (const i of members) {
    const give = () => network.node(i).answerReview(id, finding);
    await expect
      .poll(
        () =>
          give().then(
            () => 'given',
            ({ code }) => code,
          ),
        SOON,
      )
      .toMatch(/given|REVIEW_ENDED/);
  }
}

test.for([
  [
    ['--model', join(import.meta.dirname, '../../examples/fraud.onnx')],
    ['amount', 'country'],
  ],
  [['--policy', join(import.meta.dirname, '../../examples/reviews')], ['amount']],
  [[], ['origin']],
])(
  "on a test network with the options %j, a new user's first record has the right fields, and is decided",
  async ([options, fields], { skip }) => {
    const page = await open(skip);
    const folder = temporaryDirectory();
    const port = await freeRange(2);
    onTestFinished(() => runPq(folder, 'testnet stop'));
    await runPq(folder, ['testnet', 'start', '--validators', '1', '--first-port', String(port), ...options]);
    await page.goto(`http://127.0.0.1:${port}/#/try`);
    expect(Object.keys(JSON.parse(await page.inputValue('textarea')))).toEqual(fields);
    expect(await page.locator('#kinds option').count()).toBe(1);
    await fits(page, 'try');
    await page.getByRole('button', { name: 'Decide' }).click();
    await reads(page, '[data-section="proof"]', 'Your browser has checked the decision, the record and the time');
    expect(await page.isVisible('#sign-out')).toBe(false);
  },
);

test('the form for a record takes the token of the sign-in, and asks for it after a reload', async ({ skip }) => {
  const page = await open(skip);
  const home = temporaryDirectory();
  const node = await startNode({ agent: agent(), home, api: 0, log: () => {} });
  onTestFinished(() => node.stop());
  const token = addClient(home, 'shop', ['read', 'propose']);
  await page.goto(`${node.api}/#/try`);
  await page.fill('#token', token);
  await page.press('#token', 'Enter');
  await page.getByRole('button', { name: 'Decide' }).click();
  await reads(page, '.head h1', '✓ Approved');
  await page.goto(`${node.api}/#/try`);
  await page.reload();
  await page.getByRole('button', { name: 'Decide' }).click();
  await reads(page, '#route [role="alert"]', 'Enter a token with the role propose');
  await fits(page, 'try-token');
  await page.fill('input[name="token"]', token);
  await page.getByRole('button', { name: 'Decide' }).click();
  await reads(page, '.head h1', '✓ Approved');
});

test('a note and the queue outlast a time offline, and a double click gives one finding', async ({ skip }) => {
  const page = await open(skip);
  const network = await start({ review: { loan: {} } });
  const { id } = await network.propose(loan('L-2'));
  const offline = async () => {
    await page.context().setOffline(true);
    await reads(page, '#trouble', 'The node does not answer');
    await fits(page, 'offline');
    await page.context().setOffline(false);
    await expect.poll(() => page.innerText('#trouble'), SOON).toBe('');
  };
  await page.goto(`${network.urls[0]}/#/reviews`);
  await reads(page, '.queue', 'L-2');
  await offline();
  await network.propose(loan('L-3'));
  await reads(page, '.queue', 'L-3');
  await page.getByRole('link', { name: 'L-2' }).click();
  await page.fill(NOTE, '"><b>No income');
  await offline();
  expect(await page.inputValue(NOTE)).toBe('"><b>No income');
  await page.dblclick('button[value="REJECT"]', { delay: 100 });
  await reads(page, '.findings', '“"><b>No income”');
  await reads(
    page,
    '.finding',
    'An approval needs 3 of the 4 members, including its sender node-1. A rejection needs 2, once 3 have answered.',
  );
  expect((await network.node(0).getReview(id)).findings).toHaveLength(1);
  await network.stop(2);
  await network.stop(3);
  await reads(page, '#no-quorum', 'No quorum: nothing can be decided. node-3 and node-4 are not connected');
  await fits(page, 'case-without-quorum');
});

test('on a real home with tokens, a restart ends the session and its note, and a frozen node does not hold up a sign-out', async ({
  skip,
}) => {
  const page = await open(skip);
  const members = await startMembers({ alice: MODEL });
  const { id } = await (await members.client('alice')).propose(loan('L-2'));
  await members.stop('alice');
  vi.stubEnv('PQ_OPEN_API', undefined);
  const home = join(members.folder, 'alice');
  const first = addClient(home, 'erin', ['read', 'review']);
  members.start('alice');
  await expect
    .poll(() => fetch(`${members.apiOf('alice')}/v1/session`).then(({ status }) => status, String), SOON)
    .toBe(401);
  await page.goto(`${members.apiOf('alice')}/#/decisions/${id}`);
  await signIn(page, first);
  await page.fill(NOTE, '"Payslip" checked');

  await members.stop('alice');
  await reads(page, '#trouble', 'The node does not answer');
  await page.click('button[value="APPROVE"]');
  await reads(page, '#route [role="alert"]', 'Not saved. The node does not answer.');
  await fits(page, 'restart');
  members.start('alice');
  await reads(page, '#door', 'Your session has ended. The text that you had typed was not saved');
  expect(await page.content()).not.toMatch(/L-2|Payslip/);
  await fits(page, 'ended');
  await signIn(page, first);
  await reads(page, '.finding', 'none yet');
  expect(await page.inputValue(NOTE)).toBe('');
  await page.fill(NOTE, '"Payslip" checked');
  await page.click('button[value="APPROVE"]');
  await reads(page, '.head', 'A review has approved this record');
  await reads(page, '.findings', 'by erin');
  await reads(page, '.findings', '“"Payslip" checked”');

  expect(await page.innerText('#route')).not.toContain('not saved');

  const { child } = members.running.get('alice');
  child.kill('SIGSTOP');
  await page.click('#sign-out');
  await reads(page, 'body', 'You are still signed in until the node answers');
  expect(await page.content()).not.toMatch(/L-2|Payslip/);
  child.kill('SIGCONT');
  await reads(page, '#door', 'This node asks for a token');
  expect(await page.context().cookies()).toEqual([]);
  expect(await page.innerText('body')).not.toContain('L-2');
});

test("a decision that did not need this validator's vote shows its verdict", async ({ skip }) => {
  const page = await open(skip);
  const voted = Promise.withResolvers();
  const slow = (index) => {
    const made = agent();
    made.configure({ timeoutPhase: 15_000 });
    made.addCheck('register', () => index !== 3 || voted.promise, ['loan']);
    return made;
  };
  const network = await start({ agent: slow, openMs: 30_000 });
  const { id } = await network.propose(loan('L-1', 10));
  voted.resolve(true);
  const explain = () => new HttpNode(network.urls[3]).call('Explain', { id }, SOON.timeout);
  await expect.poll(async () => (await explain()).unrecorded, SOON).toBeUndefined();
  await page.goto(`${network.urls[3]}/#/decisions/${id}`);
  await reads(
    page,
    '[data-section="reasons"]',
    "This validator's verdict: ✓ approve. The voting ended before its vote",
  );
  expect(await page.innerText('[data-section="votes"]')).not.toContain('node-4');
  await fits(page, 'late-vote');
});

test('a ruling says what was ruled, and links to its case', async ({ skip }) => {
  const page = await open(skip);
  const network = await start({ review: { loan: {} } });
  const { id } = await network.propose(loan('L-3'));
  await answer(network, [0, 1, 2], id, 'REJECT');
  await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  await page.getByRole('link', { name: 'The ruling' }).click();
  await reads(page, '.head', 'The members have ruled to reject the record of this case.');
  await reads(page, '[data-section="votes"]', 'for this ruling');
  await fits(page, 'ruling');
  expect(await page.innerText('#route')).not.toMatch(/approve|changed since/i);
  await page.getByRole('link', { name: 'the record of this case' }).click();
  await reads(page, '.head h1', 'L-3 ✕ Rejected in review');
});

test('the live view follows the reviews, and shows each record once', async ({ skip }) => {
  const page = await open(skip);
  const network = await start({ review: { loan: {} } });
  const approved = await network.propose(loan('L-2'));
  const rejected = await network.propose(loan('L-3'));
  await network.propose(loan('L-4'));
  await page.goto(network.urls[0]);
  const rows = async () =>
    (await page.locator('#stream li').allInnerTexts()).map((row) => row.replace(/\s+Loan (L-\d).*/s, ' $1')).sort();
  await expect.poll(rows, SOON).toEqual(['… In review L-2', '… In review L-3', '… In review L-4']);
  await answer(network, [0, 1, 2], approved.id, 'APPROVE');
  await answer(network, [0, 1, 2], rejected.id, 'REJECT');
  await expect.poll(rows, SOON).toEqual(['… In review L-4', '✓ Approved in review L-2', '✕ Rejected in review L-3']);
  await fits(page, 'live-reviews');
  const tag = await page.locator('#stream .tag.v-A').evaluate((each) => each.scrollWidth - each.clientWidth);
  expect(tag).toBe(0);
  expect(await page.innerText('#live')).not.toContain('Expired');
  await page.locator('#stream button', { hasText: 'L-3' }).click();
  await reads(page, '#sheet-body', '✕ Rejected in review The members');
});

test('a case that is approved while it is open says so, and leads to the id to act on', async ({ skip }) => {
  const page = await open(skip);
  const network = await start({ review: { loan: {} } });
  const { id } = await network.propose(loan('L-2'));
  await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  await reads(page, '.finding', 'none yet');
  await answer(network, [0, 1, 2], id, 'APPROVE');
  await reads(page, '.head h1', 'Approved under a new id');
  await reads(page, '.facts', 'Act on it\nOnly under the new id');
  await page.getByRole('link', { name: 'its new id' }).click();
  await reads(page, '.facts', 'Act on it\nYes');
  await reads(page, '.head', '✓ Verified by your browser');
  await reads(page, '[data-section="review"]', 'The ruling and its proof are with the case');
  expect(await page.innerText('#route')).not.toMatch(/not checked|changed since/i);
});

test('without a quorum, a record names the missing members, and a silent node marks its figures as old', async ({
  skip,
}) => {
  const page = await open(skip);
  const network = await start();
  await page.goto(`${network.urls[0]}/#/try`);
  await network.stop(2);
  await network.stop(3);
  await page.getByRole('button', { name: 'Decide' }).click();
  await reads(page, '.head', 'node-3 and node-4 are not connected');
  await fits(page, 'no-quorum');
  // Without a quorum, the node soon sends no further block. A record then expires outside any block.
  const propose = (more) =>
    new HttpNode(network.urls[0]).call('Propose', { record: loan(undefined, Math.random()), ...more }, SOON.timeout);
  await expect
    .poll(async () => (await propose()) && page.innerText('.head'), SOON)
    .toMatch(/Proposals that wait here: (?:[4-9]|\d\d)/);
  const expiryMs = Date.now() + 4000;
  const { id } = await propose({ expireTime: new Date(expiryMs).toISOString() });
  await page.goto(`${network.urls[0]}/#/decisions/${id}`);
  await expect.poll(Date.now, SOON).toBeGreaterThan(expiryMs + 1000);
  await network.restart(2);
  await reads(page, '.head', 'It expired before the network had ordered it.');
  await fits(page, 'lapsed');
  await page.click('nav a[href="#/"]');
  await reads(page, '#f-here', '3 of 4, 3 needed');
  await network.stop(0);
  await reads(page, '#f-here', '3 of 4, old figure');
  await fits(page, 'old');
});

test('a record that waits for a quorum is found by its key, and after its time names the members that cast no vote', async ({
  skip,
}) => {
  const page = await open(skip);
  const network = await start();
  await network.propose(loan('L-1', 10));
  await network.stop(2);
  await network.stop(3);
  const expiryMs = Date.now() + 15_000;
  const request = { record: loan('L-2', 10), expireTime: new Date(expiryMs).toISOString() };
  await new HttpNode(network.urls[0]).call('Propose', request, SOON.timeout);
  await page.goto(`${network.urls[0]}/#/decisions?key=L-2`);
  await reads(page, '.waiting', 'L-2 of kind loan waits for its decision');
  await page.click('.waiting a');
  await expect.poll(Date.now, SOON).toBeGreaterThan(expiryMs + 1000);
  await network.restart(2);
  await network.restart(3);
  await reads(page, '.head', 'node-3 and node-4 did not vote in time.');
});

test('the search finds keys with and without a blank, Back keeps the rows, and a reload keeps the theme', async ({
  skip,
}) => {
  const page = await open(skip);
  const network = await start({ validators: 1, consensus: undefined });
  await Promise.all(
    [...Array.from({ length: 60 }, (_, i) => `K-${i}`), 'L-1 '].map((key) => network.propose(loan(key, 10))),
  );
  await page.goto(`${network.urls[0]}/#/decisions`);
  await page.getByRole('button', { name: 'Show older decisions' }).click();
  await page.locator('.rows a').nth(60).click();
  await reads(page, '.head', 'Verified');
  await page.goBack();
  await reads(page, '#route footer', '61 decisions');
  await expect.poll(() => page.evaluate('scrollY'), SOON).toBeGreaterThan(0);
  for (const [words, key] of [
    ['L-1 ', 'L-1\\u0020'],
    [' K-2 ', 'K-2'],
  ]) {
    await page.getByRole('searchbox').fill(words);
    await page.keyboard.press('Enter');
    await expect.poll(() => page.locator('.rows a').allInnerTexts(), SOON).toEqual([key]);
  }
  await page.click('#theme');
  await page.reload();
  expect(await page.getAttribute('html', 'data-theme')).toBe('dark');
});
