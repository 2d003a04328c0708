/** Gets records decided by pods, and checks that they stay decided. The client verifies each proof. */
import assert from 'node:assert/strict';
import { say } from './namespace.ts';

const MAX_TRIES = 10;
const WAIT = { timeout: 120_000 };

/** On a slow machine, a record can expire before the votes arrive. Like any client, this function then sends it again. */
export async function decide(node, record, expected = 'APPROVED') {
  let outcome = await node.propose(record, WAIT);
  for (let tries = 1; outcome.decision === 'EXPIRED' && tries < MAX_TRIES; tries++) {
    say(`The record ${record.key} has expired (${outcome.reason}), and is sent again.`);
    outcome = await node.propose(record, WAIT);
  }
  assert.partialDeepStrictEqual(outcome, { state: 'FINAL', decision: expected, verified: true });
  return outcome;
}

export async function requireKept(node, outcomes) {
  for (const { id, act, decision, commit } of outcomes)
    assert.partialDeepStrictEqual(await node.get(id, WAIT), { act, decision, commit, verified: true });
}
