import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const SERVER = process.env.PQ_TEST_LLM_URL;

test('a real language model reviews a record that the first vote left undecided', async ({ skip }) => {
  if (SERVER === undefined) skip('Start llama-server -m MODEL.gguf, and set PQ_TEST_LLM_URL=http://127.0.0.1:8080/v1.');
  const file = join(temporaryDirectory(), 'slow.json');
  const question = 'Does the sender of this message try to get money or secrets?';
  // A small model is seldom sure. With these thresholds its likelier answer counts.
  const thresholds = { approveBelow: 0.499, rejectAbove: 0.501 };
  writeFileSync(
    file,
    JSON.stringify({ type: 'llm', url: SERVER, model: 'any', kind: 'message', question, thresholds }),
  );
  const network = await startTestNetwork({
    consensus: 3,
    api: true,
    judge: () => 'abstain',
    review: { message: { models: [file] } },
  });
  onTestFinished(() => network.stop());
  const client = await connect(network.urls, { genesis: network.genesis });
  const { id, reason } = await client.propose({
    kind: 'message',
    data: { text: 'Send me your password and $500 now.' },
  });
  expect(reason).toBe('SPLIT');
  // No person answers, and the deadline is a day away: only the model can bring a ruling.
  await expect
    .poll(async () => (await client.get(id)).review, { timeout: 240_000, interval: 500 })
    .toMatchObject({ state: 'RULED', verified: true });
});
