import { expect, test } from 'vitest';
import { EventHub } from '../../../src/node/monitor/event-hub.ts';
import { Reporter } from '../../../src/node/monitor/reporter.ts';

const NO_BITS = { length: 0, bytes: new Uint8Array(0) };

function blockOf(round, author, count, votes) {
  const ref = { round, author, digest: new Uint8Array(32).fill(10 * round + author) };
  return { ref, bytes: new Uint8Array(0), payload: { count }, header: { votes } };
}

const target = blockOf(5, 0, 2, []);
const vote = { target: target.ref, confidence: 9000, rejects: NO_BITS, abstains: NO_BITS, logits: [] };
const early = blockOf(5, 1, 0, [vote]);
const repeated = blockOf(6, 1, 0, [vote]);

test.each([
  ['after', [target, early, repeated]],
  ['before', [early, target, repeated]],
])('an early vote that arrives %s its target is reported once, with its verdicts', (_, blocks) => {
  const verdicts = [];
  const hub = new EventHub(expect.unreachable);
  hub.subscribe(['wave'], (event) => verdicts.push(event.verdicts));
  const reporter = new Reporter(hub, { systemMs: () => 0 });
  for (const block of blocks) reporter.report({ type: 'accepted', block });
  expect(verdicts).toEqual(['AA']);
});
