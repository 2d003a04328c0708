import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Agent } from 'photon-quasar';
import plugin from './scams.ts';

const SCAM = 'We have locked your account, so reply with your password.';
const HARMLESS = 'The meeting has moved to Tuesday morning. ';

test('a reworded scam is rejected, and an unreadable message is not approved', async (t) => {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 5_000 });
  const service = await plugin({ agent, dataFolder: '.' });
  t.after(() => service?.close?.());
  const verdictOn = async (text: string | number) =>
    (await agent.validateProposal({ kind: 'message', data: { text } }))?.verdict;

  assert.equal(await verdictOn(HARMLESS), 'approve');
  assert.equal(await verdictOn(SCAM), 'reject');
  for (const text of [HARMLESS.repeat(110) + SCAM, 'Ｓｅｎｄ ｍｏｎｅｙ', '', 17])
    assert.equal(await verdictOn(text), undefined);
});
