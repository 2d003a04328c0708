/** The page in a real browser, for clients with tokens. The tests share one browser and one validator. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { addClient, removeClient } from '../../src/node/access/clients-file.ts';
import { runPq, startMembers } from '../cli/members.ts';
import { startNginx } from '../deploy/nginx.ts';
import { fits, hasChromium, launch, reads, SOON, signIn } from './browser.ts';
import { ask } from './calls.ts';
import { authority } from './certificates.ts';

/** It approves an amount of 10, is in doubt about 1000, and rejects a billion. */
const MODEL = { input: ['log1p(amount)'], weights: [1], bias: -7 };
const RULES = { loan: [{ name: 'odd', when: 'amount == 7', verdict: 'veto' }] };
const NOTE = 'input[name="note"]';
const APPROVE = 'button[value="APPROVE"]';
const REJECT = 'button[value="REJECT"]';
const ALERT = '#route [role="alert"]';

const loan = (key, amount = 1000) => ({ kind: 'loan', key, data: { amount } });

describe.skipIf(!hasChromium)('the page for clients (skipped without Chromium)', () => {
  let browser: Browser;
  let home: string;
  let node: Awaited<ReturnType<typeof startNode>>;
  let proxyPort: number;

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'pq-page-'));
    [proxyPort] = await freePorts(1);
    const agent = new Agent();
    agent.addModel(SimpleModel.of({ kind: 'loan', ...MODEL }));
    const apiOrigins = [`https://localhost:${proxyPort}`];
    browser = await launch();
    node = await startNode({ agent, home, api: 0, apiOrigins, review: { loan: {} }, rules: RULES, log: () => {} });
    addClient(home, 'first', ['read']);
    await vi.waitFor(async () => expect(await node.listReviews()).toMatchObject({ kinds: ['loan'] }), SOON);
  });
  afterAll(async () => {
    await browser?.close();
    await node?.stop();
    rmSync(home, { recursive: true, force: true });
  });

  async function open(url) {
    const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 900 } });
    context.setDefaultTimeout(SOON.timeout);
    const problems = [];
    context.on('weberror', (event) => problems.push(event.error().message));
    onTestFinished(async () => {
      await context.close();
      expect(problems).toEqual([]);
    });
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }

  async function openAs(name, roles, hash = '') {
    const page = await open(`${node.api}/${hash}`);
    await signIn(page, addClient(home, name, roles));
    return page;
  }

  async function sendAs(token, records) {
    const client = await connect(node.api, { token });
    for (const record of records) await client.propose(record);
  }

  test('over TLS behind nginx, a sign-out ends the token in all tabs and every copy of the cookie', async (context) => {
    const { cert, key } = authority(context).issue('proxy');
    const tls = `listen 127.0.0.1:${proxyPort} ssl; ssl_certificate ${cert}; ssl_certificate_key ${key};`;
    startNginx(context, `server { ${tls} location / { proxy_pass ${node.api}; } }`);
    const [erin, frank] = ['erin', 'frank'].map((name) => addClient(home, name, ['read', 'review']));
    const { id } = await node.propose(loan('S-1'));
    const url = `https://localhost:${proxyPort}`;
    const first = await open('about:blank');
    await expect.poll(() => first.request.get(`${url}/healthz`).then((each) => each.ok(), String), SOON).toBe(true);
    await first.goto(`${url}/#/decisions/${id}`);
    await signIn(first, erin);
    await reads(first, '#reader', 'Signed in as erin');
    await reads(first, '.finding', 'none yet');
    await fits(first, 'signed-in');
    const [{ name, value, secure }] = await first.context().cookies();
    expect(secure).toBe(true);
    const headers = { cookie: `${name}=${value}` };
    const readWithCopy = async () => (await ask(`${node.api}/v1/genesis`, { headers })).status;
    expect(await readWithCopy()).toBe(200);
    const stream = (await fetch(`${node.api}/v1/view`, { headers })).text().catch(() => 'cut off');

    const second = await first.context().newPage();
    await second.goto(url);
    await second.click('#sign-out');
    await reads(first, '#door', 'This node asks for a token');
    expect(await first.innerText('body')).not.toContain('S-1');
    expect(await readWithCopy()).toBe(401);
    expect(await stream).toBe('cut off');

    await signIn(second, frank);
    await reads(first, '#reader', 'Signed in as frank');
    await first.click(APPROVE);
    await reads(first, ALERT, 'Enter a token with the role review');
    expect((await node.getReview(id)).finding).toBeUndefined();
    await first.fill('input[name="token"]', frank);
    await first.click(APPROVE);
    await reads(first, '.findings', 'by frank');
    await second.goto(`${url}/#/decisions/${id}`);
    await reads(second, '.head', '✓ Verified by your browser');
  });

  test('a tab does not send its token once the cookie belongs to somebody else', async () => {
    const { id } = await node.propose(loan('S-2'));
    const page = await openAs('grace', ['read', 'review'], `#/decisions/${id}`);
    await reads(page, '.finding', 'none yet');
    const headers = { authorization: `Bearer ${addClient(home, 'henry', ['read', 'review'])}` };
    expect((await page.request.post(`${node.api}/v1/session`, { headers, data: {} })).status()).toBe(204);
    await reads(page, '#reader', 'Signed in as henry');
    await page.click(APPROVE);
    await reads(page, ALERT, 'Enter a token with the role review');
    expect((await node.getReview(id)).finding).toBeUndefined();
  });

  test('while a frozen node saves a finding, the form says so and takes no other one', async () => {
    const members = await startMembers({ alice: MODEL });
    const { id } = await (await members.client('alice')).propose(loan('F-1'));
    const page = await open(`${members.apiOf('alice')}/#/decisions/${id}`);
    await reads(page, '.finding', 'none yet');
    const { child } = members.running.get('alice');
    child.kill('SIGSTOP');
    await page.click(APPROVE);
    await reads(page, ALERT, 'Saving…');
    for (const button of [APPROVE, REJECT]) expect(await page.isDisabled(button)).toBe(true);
    expect(await page.isEditable('input[name="note"]')).toBe(false);
    child.kill('SIGCONT');
    await reads(page, '.findings', '✓ Approve by');
  });

  test('the command that Reviews prints for a reader gives a token that opens the queue', async () => {
    await node.propose(loan('Q-1'));
    const page = await openAs('reader', ['read'], '#/reviews');
    const [, ...words] = (await page.innerText(`${ALERT} code`)).split(' ');
    const { stdout } = await runPq(
      home,
      words.map((word) => ({ NAME: 'desk', HOME: home })[word] ?? word),
    );
    await page.click('#sign-out');
    await signIn(page, stdout.trim());
    await reads(page, '.queue', 'Q-1');
  });

  test('after a double click on Sign in, Live counts each decision once', async () => {
    const token = addClient(home, 'hasty', ['read', 'propose'], { scope: 'own' });
    const page = await open(node.api);
    await page.fill('#token', token);
    await page.dblclick('#sign-in button');
    await reads(page, '#nothing', 'You may see no decision yet');
    await sendAs(token, [...[1, 2, 3, 4, 5].map((i) => loan(`D-${i}`, 10)), loan('D-6', 1e9)]);
    const counts = () => page.locator('#split button').evaluateAll((bars) => bars.map(({ title }) => title));
    await expect.poll(counts, SOON).toEqual(['Approved: 5', 'Rejected: 1']);
  });

  test('a client with the scope own sees its earlier decisions in Live, and none of another client', async () => {
    const token = addClient(home, 'shop', ['read', 'propose'], { scope: 'own' });
    await sendAs(token, [loan('O-1', 10), loan('O-2', 1e9)]);
    await node.propose(loan('X-1', 10));
    const page = await open(node.api);
    await signIn(page, token);
    const rows = async () =>
      (await page.locator('#stream li').allInnerTexts()).map((row) => row.replace(/\s+Loan (.-\d).*/s, ' $1'));
    await expect.poll(rows, SOON).toEqual(['✕ Rejected O-2', '✓ Approved O-1']);
    expect(await page.innerText('#nothing')).toContain('Waiting for a new decision');
    await sendAs(token, [loan('O-3', 10)]);
    await expect.poll(rows, SOON).toEqual(['✓ Approved O-3', '✕ Rejected O-2', '✓ Approved O-1']);
    await page.locator('#stream button', { hasText: 'O-2' }).click();
    await reads(page, '.head h1', 'O-2 ✕ Rejected');
  });

  test('a reader is told which role the reasons need, and the two confidences have two names', async () => {
    const { id, confidence } = await node.propose(loan('R-1', 1e9));
    const page = await openAs('analyst', ['read'], `#/decisions/${id}`);
    await reads(page, '[data-section="reasons"]', 'The reasons need the role review');
    await reads(page, '.facts', 'Confidence in this record');
    await reads(page, '[data-section="proof"]', `Certified confidence: ${Math.round(1000 * confidence) / 10} %`);
  });

  test('a removed client is told that its token has ended, and not that the node is silent', async () => {
    const page = await openAs('leaving', ['read']);
    await reads(page, '#status', 'well');
    removeClient(home, 'leaving');
    await reads(page, '#door', 'Your token has ended.');
    expect(await page.isVisible('#live')).toBe(false);
    expect(await page.innerText('body')).not.toMatch(/does not answer|Signed in/);
  });

  /** The markup of the whole document with its hidden parts, its address, and the values of its fields. */
  const everythingIn = (page) =>
    page.evaluate(() =>
      [
        document.documentElement.outerHTML,
        location.href,
        ...[...document.querySelectorAll('input')].map(({ value }) => value),
      ].join(),
    );

  test.each(['a case', 'the table', 'a search'])(
    'nothing of %s stays in the page of a removed client',
    async (view) => {
      const name = view.replace(' ', '-');
      const { id } = await node.propose(loan(`SECRET-${name}`, 1234));
      const hash = { 'a case': `/${id}`, 'the table': '', 'a search': `?key=SECRET-${name}` }[view];
      const page = await openAs(name, ['read', 'review'], `#/decisions${hash}`);
      await reads(page, '#route', '1234');
      removeClient(home, name);
      await reads(page, '#door', 'Your token has ended.');
      expect(await everythingIn(page)).not.toMatch(/SECRET|\b1234\b|Approve|without YES/);
    },
  );

  test("the button Back does not show the key that the tab's earlier reader has searched for", async () => {
    await node.propose(loan('SECRET-B', 1234));
    const page = await openAs('max', ['read'], '#/decisions?key=SECRET-B');
    await reads(page, '#route', '1234');
    await page.click('nav a[href="#/"]');
    await reads(page, '#status', 'well');
    removeClient(home, 'max');
    await reads(page, '#door', 'Your token has ended.');
    await signIn(page, addClient(home, 'ned', ['read', 'propose'], { scope: 'own' }));
    await reads(page, '#nothing', 'You may see no decision yet');
    await page.evaluate(() => history.back());
    await reads(page, '#route footer', 'Nothing has been decided yet');
    expect(await everythingIn(page)).not.toContain('SECRET');
  });

  test("the next reviewer in a tab does not get the first one's note, and the page says that it is gone", async () => {
    const { id } = await node.propose(loan('N-1'));
    const page = await openAs('ida', ['read', 'review'], `#/decisions/${id}`);
    await page.fill(NOTE, 'SECRET of Ida');
    removeClient(home, 'ida');
    await reads(page, '#door', 'Your token has ended. The text that you had typed was not saved');
    await signIn(page, addClient(home, 'jon', ['read', 'review']));
    await reads(page, '.finding', 'none yet');
    expect(await page.inputValue(NOTE)).toBe('');
    expect(await everythingIn(page)).not.toMatch(/SECRET|was not saved/);
  });

  test("a client with the scope own does not get the proof and the counts of the tab's earlier reader", async () => {
    const page = await openAs('kim', ['read', 'review']);
    await node.propose(loan('SECRET-P', 1e9));
    await reads(page, '#stream', 'SECRET-P');
    await reads(page, '#subject-text', 'Loan');
    await reads(page, '#proof', 'is proved');
    await reads(page, '#causes', 'without YES');
    removeClient(home, 'kim');
    await reads(page, '#door', 'Your token has ended.');
    await signIn(page, addClient(home, 'lee', ['read', 'propose'], { scope: 'own' }));
    await reads(page, '#nothing', 'You may see no decision yet');
    expect(await everythingIn(page)).not.toMatch(/SECRET|Loan|is proved|×/);
  });

  test('a search finds a vetoed record with its rule and time, only for those who may see it', async () => {
    const key = 'VETO-\u202e1';
    const own = () => addClient(home, 'vetoed', ['read', 'propose'], { scope: 'own' });
    const token = own();
    await sendAs(token, [loan(key, 7)]);
    const search = async (given) => {
      const page = await open(`${node.api}/#/decisions?key=${encodeURIComponent(key)}`);
      await signIn(page, given);
      await reads(page, '#route footer', 'No final decision');
      expect(await page.textContent('#route')).not.toMatch(/\p{Cf}/u);
      await fits(page, 'veto');
      return page.innerText('#route');
    };
    const hidden = [{ scope: 'own' }, { kinds: ['lease'] }].map((scope, i) =>
      addClient(home, `other-${i}`, ['read'], scope),
    );
    const found = async (given) => {
      const text = await search(given);
      expect(text).toMatch(
        /Refused by a veto\s+VETO-\\u202e1 of kind loan, at \d{4}-.* UTC\. The rule “odd” forbids it\./,
      );
      expect(text).not.toContain('must match exactly');
    };
    await found(token);
    removeClient(home, 'vetoed');
    for (const given of [...hidden, own()]) expect(await search(given)).not.toContain('odd');
    await found(addClient(home, 'auditor', ['read']));
  });

  test('Live shows a client with the scope own that a review has approved its record', async () => {
    const token = addClient(home, 'lender', ['read', 'propose'], { scope: 'own' });
    const page = await open(node.api);
    await signIn(page, token);
    await reads(page, '#nothing', 'You may see no decision yet');
    const { id } = await (await connect(node.api, { token })).propose(loan('W-1'));
    await reads(page, '#stream', 'In review');
    await node.answerReview(id, 'APPROVE');
    await expect.poll(() => page.locator('#stream .tag').allInnerTexts(), SOON).toEqual(['✓ Approved in review']);
  });

  test.each([0, 30, 150])('two clicks on Decide, %i ms apart, send one record without a key', async (delay) => {
    const page = await open(`${node.api}/#/try`);
    await signIn(page, addClient(home, `double-${delay}`, ['read', 'propose'], { scope: 'own' }));
    await page.fill('textarea', '{"amount": 11}');
    await page.click('nav a[href="#/decisions"]');
    await page.click('#try');
    await expect.poll(() => page.inputValue('textarea'), SOON).toBe('{"amount": 11}');
    const urls = [];
    page.on('request', (request) => urls.push(request.url()));
    await page.getByRole('button', { name: 'Decide' }).dblclick({ delay });
    await reads(page, '.head h1', '✓ Approved');
    expect(urls.filter((url) => url.endsWith('/Propose'))).toHaveLength(1);
  });

  test('a note that is typed while others rule on the case stays in sight, as not saved', async () => {
    const { id } = await node.propose(loan('N-2'));
    const page = await openAs('slow', ['read', 'review'], `#/decisions/${id}`);
    await page.fill(NOTE, '<b>Payslip');
    await node.answerReview(id, 'REJECT');
    await reads(page, ALERT, 'Your note was not saved, because the case takes no more answers: “<b>Payslip”');
    await fits(page, 'unsaved');
  });

  test('the sheet of a decision shows characters that reverse a text as escapes', async () => {
    const token = addClient(home, 'invoices', ['read', 'propose'], { scope: 'own' });
    const page = await open(node.api);
    await signIn(page, token);
    await sendAs(token, [{ kind: 'loan', key: 'INV-\u202e1234', data: { amount: 10, 'to\u2067': 'a\u202ebc' } }]);
    await page.click('#stream [data-proposal]');
    await reads(page, '#record', 'key INV-\\u202e1234');
    await reads(page, '#record', '\n  "to\\u2067": "a\\u202ebc"');
    expect(await page.textContent('body')).not.toMatch(/\p{Cf}/u);
  });
});
