import { expect, test } from 'vitest';
import { startFour } from '../cli/disaster.ts';
import { SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';

const rulesWith = (when) => `rules: {loan: [{when: '${when}', verdict: review}, {otherwise: approve}]}`;

test('cases end beside a member of the last release, and wait for their sender of either release', async ({ skip }) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const members = await startFour({
    programOf: (name) => (name === 'dave' ? old : mainFile()),
    // Dave's own vote approves a small loan, so no person there answers its case.
    configOf: (name) => rulesWith(name === 'dave' ? 'amount > 100' : 'amount > 0'),
  });
  const actOf = async (key, name = 'bob') => (await (await members.client(name)).get({ kind: 'loan', key })).act;
  async function open(sender, key, amount) {
    const client = await members.client(sender);
    let id = '';
    const propose = async () => {
      const outcome = await client.propose({ kind: 'loan', key, data: { amount } });
      id = outcome.id;
      return outcome.review?.state;
    };
    // On a busy machine, a vote may be late. The record then expires, and is sent again.
    await expect.poll(propose, SOON).toBe('OPEN');
    return id;
  }
  async function approve(id, names) {
    for (const name of names) {
      const client = await members.client(name);
      await expect.poll(() => client.answerReview(id, 'APPROVE').then(() => 'given', String), SOON).toBe('given');
    }
  }
  const needsSender = async (id) => (await (await members.client('bob')).getReview(id)).needsSender === true;

  await approve(await open('dave', 'voted by dave', 5), ['alice', 'bob']);
  await expect.poll(() => actOf('voted by dave'), SOON).toBe('YES');

  const waiting = await open('alice', 'of alice', 500);
  await approve(waiting, ['bob', 'carol', 'dave']);
  expect(await needsSender(waiting)).toBe(true);
  await approve(waiting, ['alice']);
  await expect.poll(() => actOf('of alice'), SOON).toBe('YES');
  expect([...members.running.values()].map(({ output }) => output).join()).not.toContain('REVIEW_SENDER_SKIPPED');

  const later = await open('dave', 'before the upgrade', 500);
  await approve(later, ['alice', 'bob', 'carol']);
  expect(await needsSender(later)).toBe(true);
  expect(await actOf('before the upgrade')).toBe('NOT_YET');
  await members.stop('dave');
  members.start('dave', 'dave', mainFile());
  await members.ready('dave');
  await approve(later, ['dave']);
  await expect.poll(() => actOf('before the upgrade'), SOON).toBe('YES');
}, 600_000);
