import { chromium } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, startNode } from '../../../src/index.ts';
import { findChromium } from '../../verify/chromium.ts';
import { WebPage } from '../../verify/web-page.ts';

const CHROMIUM = findChromium();

test.skipIf(CHROMIUM === undefined)(
  'a page proposes a record, watches the decision and checks its proof, without a bundler (skipped without Chromium)',
  async () => {
    const web = await WebPage.serve('http://127.0.0.1:*');
    onTestFinished(() => web.close());
    const agent = new Agent();
    agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
    const node = await startNode({ agent, api: { port: 0, origins: [web.origin] } });
    onTestFinished(() => node.stop());
    const stopped = await startNode({ agent: new Agent(), api: 0, log: () => {} });
    await stopped.stop();
    const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
    const browser = await chromium.launch({ executablePath: CHROMIUM!, args });
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(web.origin);
    const program = `(async () => {
      const { connect } = await import('/package/connect.js');
      const network = await connect(['${stopped.api}', '${node.api}'], { failover: true, genesis: ${JSON.stringify(node.genesis)} });
      let event = null;
      network.watch(['prism']).next().then(({ value }) => { event = value.type; });
      let outcome;
      // The page hears of decisions from the subscription on.
      while (event === null) outcome = await network.propose({ kind: 'order', data: { amount: 50 } });
      const refused = await network.submit({ kind: 'No', data: {} }).catch(({ code }) => code);
      const { openVerifier } = await import('/package/verify.js');
      const verifier = await openVerifier(${JSON.stringify(node.genesis)});
      const answer = await network.get(outcome.id, { proof: true, votes: true, signedVotes: true });
      const [{ verdict: signed }] = (await verifier.verifyAnswer(answer)).signedVotes;
      answer.signedVotes[answer.signedVotes.length >> 1] ^= 1;
      const forged = await verifier.verifyAnswer(answer).catch(({ code }) => code);
      return { decision: outcome.decision, verified: outcome.verified, refused, event, signed, forged };
    })()`;
    const shown = await page.evaluate(program);
    expect(shown).toEqual({
      decision: 'APPROVED',
      verified: true,
      refused: 'RECORD_KIND',
      event: 'prism',
      signed: 'APPROVE',
      forged: 'VOTES_SIGNATURE',
    });
  },
);
