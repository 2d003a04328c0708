import { expect, test } from 'vitest';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { Causes } from '../../../src/member/policies/causes.ts';

const REJECTED_BY_OTHERS = {
  decided: { id: new Uint8Array(32), decision: 'REJECTED' },
  entry: { commit: 5 },
  kind: 'loan',
  proposer: 'bob',
  votes: [],
};

test.for([
  [{ verdict: VERDICT.APPROVE }, { code: 'OUTVOTED', members: [] }],
  [{ verdict: VERDICT.REJECT, details: { cause: { code: 'RULE_REJECTS' } } }, { code: 'RULE_REJECTS' }],
  // Release 0.12.0 has logged no causes.
  [{ verdict: VERDICT.REJECT }, undefined],
])('after a restart, the late vote %j gives the cause %j', ([logged, cause]) => {
  const causes = new Causes({ name: () => 'bob', commit: () => 9 }, { near: () => logged });
  expect(causes.of(REJECTED_BY_OTHERS)).toEqual(cause);
});

test.for([
  [
    'two objections are enough, so a late voter is not named',
    { alice: 'REJECT', carol: 'ABSTAIN' },
    ['alice', 'carol'],
  ],
  [
    'one objection is not enough, so an absent member is named',
    { alice: 'APPROVE', carol: 'ABSTAIN' },
    ['carol', 'dave'],
  ],
])('OUTVOTED: %s', ([, verdicts, members]) => {
  const validators = ['alice', 'bob', 'carol', 'dave'].map((name) => ({ name, stake: 1 }));
  const votes = Object.entries(verdicts).map(([validator, verdict]) => ({ validator, verdict }));
  const causes = new Causes({ name: () => 'bob', commit: () => 0 }, { near: () => undefined });
  const decision = { ...REJECTED_BY_OTHERS, votes, committee: { validators, requiredVotes: 3 } };
  expect(causes.of(decision)).toEqual({ code: 'OUTVOTED', members });
});
