import { readFileSync } from 'node:fs';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { networkWith } from '../../src/cli/network.ts';
import { connectQzmq } from '../../src/client.ts';
import { SAMPLES } from '../../src/devnet/records.ts';
import { TransferDesk } from '../../src/devnet/transfers.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { filesOf } from '../compatibility/release.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';
import { findChromium } from '../verify/chromium.ts';

const CHROMIUM = findChromium();
const TITLE =
  CHROMIUM === undefined ? 'the page (SKIPPED: no Chromium found; set CHROMIUM to its path)' : 'the page in Chromium';
/** Whoever starts it as root must say that it runs without a sandbox; it loads our own page only. */
const ARGS = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
const SOON = { timeout: 60_000 };

describe.skipIf(CHROMIUM === undefined)(TITLE, () => {
  let network: TestNetwork;
  let browser: Browser;
  const problems: string[] = [];

  const open = async (options: { readonly width?: number; readonly reducedMotion?: 'reduce' } = {}): Promise<Page> => {
    const { width = 1440, reducedMotion } = options;
    const context = await browser.newContext({
      viewport: { width, height: 900 },
      ...(reducedMotion && { reducedMotion }),
    });
    const page = await context.newPage();
    page.on('pageerror', ({ message }) => problems.push(message));
    page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    await page.goto(network.urls[0]!);
    return page;
  };
  const text = async (page: Page, selector: string): Promise<string> => page.locator(selector).innerText();

  beforeAll(async () => {
    const judge = ({ data }: { readonly data: unknown }) => (data as { verdict: 'approve' | 'reject' }).verdict;
    const rules = { card: [{ when: 'amount > 100', verdict: 'review', reason: 'A <b>large</b> sum.' }] } as const;
    network = await startTestNetwork({ consensus: 3, api: true, judge, rules });
    browser = await chromium.launch({ executablePath: CHROMIUM!, args: ARGS });
  });
  // An open page goes on drawing, and slows the later tests down.
  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
  afterAll(async () => {
    await browser?.close();
    await network?.stop();
  });

  it('shows a decision that was just made, its proof, and a refusal of a forged one', async () => {
    const page = await open();
    await expect.poll(() => text(page, '#nothing'), SOON).toContain('Nothing has been proposed yet');
    expect(await page.isVisible('#check')).toBe(false);
    // Markup in a record stays text.
    await network.propose({ kind: 'loan', key: 'loan-17', data: { verdict: 'reject', note: '<b>' } });
    await expect.poll(() => text(page, '#subject'), SOON).toMatch(/^Loan loan-17: note <b>, verdict reject/);
    await expect.poll(() => text(page, '#stream'), SOON).toMatch(/✕ Rejected\s+Loan loan-17: note/);
    await expect.poll(() => text(page, '#proof'), SOON).toContain('“Rejected” is proved');
    await page.click('#forge');
    await expect.poll(() => text(page, '#proof'), SOON).toContain('✕ Refused');
    await page.click('#stream button');
    await expect.poll(() => text(page, '#sheet-body'), SOON).toContain('✓ checked by your browser');
    expect(await text(page, '#record')).toMatch(/Record of kind loan, key loan-17\s+\{\s+"note": "<b>"/);
    await page.keyboard.press('Escape');
    expect(problems).toEqual([]);
  });

  it('reads the true name of a field after it has read a similar one', async () => {
    const { id } = await network.propose({ kind: 'loan', data: { '\t': 1, '\n': 2, verdict: 'approve' } });
    const page = await open();
    const names = await page.evaluate(String.raw`(async () => {
      window.earlier = JSON.parse('{"\\t":1,"\\\\":2,"verdict":""}');
      const { ask } = await import('./page/api.js');
      return Object.keys((await ask('Get', { id: '${id}', votes: true })).record.data);
    })()`);
    expect(names).toEqual(['\t', '\n', 'verdict']);
  });

  it('refuses a record that its node has changed, and does not show it', async () => {
    const page = await open();
    await page.route('**/pq.v1.Decisions/Get?*', async (route) => {
      const json = await (await route.fetch()).json();
      await route.fulfill({ json: { ...json, record: json.record && { ...json.record, key: 'loan-18' } } });
    });
    await page.click('#stream button');
    await expect.poll(() => text(page, '#proved'), SOON).toContain('refused: PROOF_MISMATCH');
    expect(await text(page, '#record')).toBe('');
    expect(await text(page, '#live')).not.toContain('loan-18');
    await page.getByText('Open its page').click();
    await expect.poll(() => text(page, '#route'), SOON).toContain('PROOF_MISMATCH');
    expect(await text(page, '#route')).not.toMatch(/loan-1|Rejected/);
  });

  it('does not show a late vote as a vote of the decision', async () => {
    const { genesis, certified } = filesOf('eb6c3af1').json('late-votes.json');
    const votes = [{ validator: 'alice', verdict: 'APPROVE' }, ...certified.votes];
    const page = await browser.newPage();
    await page.route('**/v1/genesis', (route) => route.fulfill({ json: genesis }));
    await page.route('**/pq.v1.Decisions/Get?*', (route) => route.fulfill({ json: { ...certified, votes } }));
    await page.goto(`${network.urls[0]}/#/decisions/${certified.id}`);
    await expect
      .poll(() => text(page, '#route'), SOON)
      .toMatch(/alice\s+The node shows a vote from after the decision/);
  });

  it("shows each member's votes on this member's recent records", async () => {
    await network.node(0).propose({ kind: 'order', data: { verdict: 'approve' } });
    const page = await open();
    await page.click('#recent-votes summary');
    expect(await text(page, '#recent-votes')).toMatch(
      /of kind order\s*approves\s*rejects\s*leaves open\s*misses\s*node-1\s*\d+/,
    );
  });

  it('fits a desktop screen and the width of a phone', async () => {
    for (const width of [1440, 390]) {
      const page = await open({ width });
      await expect.poll(() => text(page, '#status'), SOON).toContain('well');
      const [height, wide] = await page.evaluate<[number, number]>(
        '[document.documentElement.scrollHeight, document.documentElement.scrollWidth]',
      );
      expect(wide).toBeLessThanOrEqual(width);
      if (width === 1440) expect(height).toBeLessThanOrEqual(900);
    }
  });

  it('shows the finished picture to those who want no motion', async () => {
    const page = await open({ reducedMotion: 'reduce' });
    await network.propose({ kind: 'order', data: { verdict: 'approve' } });
    await expect.poll(() => text(page, '#subject'), SOON).toMatch(/Order: verdict approve\s+✓ Approved/);
    expect(await page.locator('.step.on').count()).toBe(5);
  });

  it('names the rules that fired at the vote', async () => {
    const { id } = await network.propose({ kind: 'card', data: { verdict: 'approve', amount: 500 } });
    const page = await open();
    await page.evaluate(`location.hash = '#/decisions/${id}'`);
    const shown = /rule card.1\s+review \(amount > 100\): A <b>large<\/b> sum/;
    await expect.poll(() => text(page, '#route'), SOON).toMatch(shown);
  });

  it.each([1440, 390])('lets an analyst find a decision and download its proof, %i pixels wide', async (width) => {
    const kind = `loan-${width}`;
    const keys = Array.from({ length: 13 }, (_, i) => (i === 0 ? `<img src=x> #&?${'w'.repeat(100)}` : `K-${i}`));
    const outcomes = [];
    for (const [i, key] of keys.entries()) {
      outcomes.push(await network.propose({ kind, key, data: { verdict: i % 4 === 0 ? 'reject' : 'approve' } }));
    }
    const page = await open({ width });
    const shownKeys = () => page.locator('.rows a').allInnerTexts();
    const overflow = () => page.evaluate(`document.documentElement.scrollWidth - ${width}`);
    await page.getByRole('link', { name: 'Decisions' }).click();
    const unfold = () => width === 390 && page.click('#route details:not([open]) summary');
    await unfold();
    await page.getByLabel('Kind').fill(kind);
    await page.getByRole('button', { name: 'Show' }).click();
    await expect.poll(shownKeys, SOON).toEqual(keys.toReversed());
    expect(await overflow()).toBe(0);
    await unfold();
    await page.getByLabel('Filters').getByRole('combobox', { name: 'Decision' }).selectOption('rejected');
    await page.getByRole('button', { name: 'Show' }).click();
    await expect.poll(() => page.url(), SOON).toContain(`#/decisions?kind=${kind}&decision=rejected`);
    await page.reload();
    await expect.poll(shownKeys, SOON).toEqual(['K-12', 'K-8', 'K-4', keys[0]]);

    const search = async (words: string) => {
      await page.getByRole('searchbox').fill(words);
      await page.keyboard.press('Enter');
    };
    await search(keys[0]);
    await expect.poll(async () => new Set(await shownKeys()), SOON).toEqual(new Set([keys[0]]));
    await page.locator('.rows a').first().click();
    await expect.poll(() => text(page, '#route'), SOON).toContain('Your browser has checked');
    expect(page.url()).toContain(`#/decisions/${outcomes[0].id}`);
    expect(await text(page, '#route')).toMatch(
      /Rejected[\s\S]*Record\s+verdict\s+"reject"\s+(?:Reasons[\s\S]*)?Votes\s+node-\d\s+✕ reject/,
    );
    expect(await overflow()).toBe(0);

    await search(outcomes[1].id.toUpperCase());
    await expect.poll(() => text(page, '#route'), SOON).toContain('K-1 ✓ Approved');
    const [download] = await Promise.all([page.waitForEvent('download'), page.getByText('Download proof').click()]);
    const report = await verifyWithGenesis(readFileSync(await download.path()), network.genesis, {});
    expect(report).toMatchObject({ verified: true, accepted: true, record: { kind, key: 'K-1' } });
    await search(outcomes[1].id.slice(0, 12));
    await expect.poll(() => text(page, '#route'), SOON).toContain('an id needs all its 64 digits');
    await search((await network.propose({ kind, key: ' K\u00a0 1  2 ', data: { verdict: 'reject' } })).id);
    await expect.poll(() => text(page, '#route h1'), SOON).toContain('\\u0020K\\u00a0 1 \\u00202\\u0020');
    await search('ab'.repeat(32));
    await expect.poll(() => text(page, '#route'), SOON).toContain('This id is not known here');
    await page.evaluate(`location.hash = '#/decisions?from=2026-02-01&to=2026-01-31'`);
    await expect.poll(() => text(page, '#route'), SOON).toContain('The first day is after the last day');
    await page.evaluate(`location.hash = '#/decisions?key=K-1&from=0000-01-01&to=9999-12-31'`);
    await expect.poll(() => text(page, '#route tbody'), SOON).toContain('K-1');
    await page.evaluate(`location.hash = '#/decisions?to=0000-01-01'`);
    await expect.poll(() => text(page, '#route'), SOON).toContain('No final decision at this node matches.');
  });

  it('lists payments and the fields of records as text, and shows the confidence in a record', async () => {
    const client = await connectQzmq(network.node(0).address, network.genesis);
    onTestFinished(() => client.close());
    const desk = new TransferDesk(await networkWith(network.genesis, undefined));
    await client.submit([await desk.build(SAMPLES[0])])[0].certified;
    const { recordConfidence } = await network.propose({
      kind: 'memo',
      data: { note: '<i>\u202e', verdict: 'approve' },
    });
    const page = await open();
    await page.getByRole('link', { name: 'Decisions' }).click();
    await expect.poll(() => text(page, '#route'), SOON).toContain(`asked for by ${SAMPLES[0].origin}`);
    await page.getByRole('link', { name: 'note <i>\\u202e, verdict approve' }).click();
    await expect
      .poll(() => text(page, '#route'), SOON)
      .toContain(`Confidence in this record\n${Math.round(100 * recordConfidence)} %`);
  });

  it('counts the causes of own records, and names the cause of one', async () => {
    const { id, cause } = await network.propose({ kind: 'memo', data: { note: 'cause', verdict: 'reject' } });
    const page = await open();
    await expect.poll(() => text(page, '#causes'), SOON).toMatch(/without YES: \d+ × The rule “judge” rejects it/);
    await page.goto(`${page.url().split('#')[0]}#/decisions/${id}`);
    await expect.poll(() => text(page, '#route'), SOON).toMatch(new RegExp(`Cause\\n.+\\. ${cause.code}.*not checked`));
  });

  it('tries a record, and says what is wrong with a bad one', async () => {
    const page = await open();
    await page.getByRole('navigation').getByRole('link', { name: 'Try a record' }).click();
    await page.getByLabel('Kind').fill('order');
    for (const [data, shown] of [
      ['{"verdict": ', 'The data is no JSON'],
      ['[1]', 'The data of a record is a JSON object'],
      ['{"verdict": "approve"}', '✓ Approved'],
    ]) {
      await page.getByLabel('Data').fill(data);
      await page.getByRole('button', { name: 'Decide' }).click();
      await expect.poll(() => text(page, '#route'), SOON).toContain(shown);
    }
    await page.getByRole('link', { name: 'Live' }).click();
    await expect.poll(() => text(page, '#proof'), SOON).toContain('is proved');
    expect(await text(page, '#models-title')).toBe('Do the models agree?');
  });

  it('names no change of the committee after a restart, and offers to try a record', async () => {
    await network.propose({ kind: 'loan', data: { verdict: 'approve' } });
    await network.restart(0);
    const page = await open();
    await expect.poll(() => text(page, '#nothing'), SOON).toContain('No recent decision to show');
    await expect.poll(() => text(page, '#proof'), SOON).toContain('is proved');
    await page.click('#nothing a');
    await expect.poll(() => text(page, '#route'), SOON).toContain('Try a record');
  });

  it('says who is away, that there is no quorum, and that its node is gone', async () => {
    await network.propose({ kind: 'loan', data: { verdict: 'approve' } });
    const page = await open();
    await network.stop(3);
    await expect.poll(() => text(page, '#status'), SOON).toContain('Working without node-4');
    await network.stop(2);
    await expect.poll(() => text(page, '#status'), SOON).toContain('No quorum: nothing can be decided.');
    expect(await text(page, '#f-here')).toContain('2 of 4, 3 needed');
    await network.stop(0);
    await expect.poll(() => text(page, '#status'), SOON).toContain('node-1 does not answer.');
    await page.click('#stream button');
    await expect.poll(() => text(page, '#sheet-body'), SOON).toContain('not checked: The node does not answer.');
  });
});
