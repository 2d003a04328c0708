import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isPqError, openVerifier } from '../../src/verify.ts';
import { seeded } from '../support/random.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';

const vectors = JSON.parse(readFileSync(new URL('signed-votes-vectors.json', import.meta.url), 'utf8'));
const { answer, genesis } = vectors;
const verifier = await openVerifier(genesis);
const reportOn = (changes) => verifyWithGenesis(Buffer.from(JSON.stringify({ ...answer, ...changes })), genesis);

test('signed votes show each verdict and policy, and cover those of the field votes', async () => {
  const report = await reportOn({});
  expect(report).toMatchObject({ verified: true, signedVotes: vectors.signedVotes });
  expect(report.unchecked).toEqual(['votes.confidence', 'proposer']);
});

test('signed votes with too few approvals are incomplete', async () => {
  const report = await reportOn({ signedVotes: vectors.incomplete });
  expect(report).toMatchObject({ verified: false, code: 'PROOF_INCOMPLETE', unproved: ['signedVotes'] });
  expect(report.unchecked).toContain('votes');
});

test.for(vectors.refused)('signed votes with $what are refused', async ({ signedVotes, code }) => {
  expect(await reportOn({ signedVotes })).toMatchObject({ verified: false, code });
});

test.for([{ model: 'deadbeefdeadbeef' }, { Model: 'deadbeefdeadbeef' }, { verdict: 'ABSTAIN' }, { validator: 'bob' }])(
  'a vote with %j beside the signed one is refused',
  async (change) => {
    const [first, ...others] = answer.votes;
    expect(await reportOn({ votes: [{ ...first, ...change }, ...others] })).toMatchObject({ code: 'PROOF_MISMATCH' });
  },
);

test.for([[true], [0], [1], ['?'], ['AAAA'], [[1]], [{}]])(
  'the value %j of signedVotes gets a code',
  async ([signedVotes]) => {
    expect(await verifier.verifyAnswer({ ...answer, signedVotes }).catch(isPqError)).toBe(true);
  },
);

test('changed, repeated and cut bytes of signed votes never verify, and always get a code', async () => {
  const whole = Buffer.from(answer.signedVotes, 'base64');
  const random = seeded(1);
  const places = Array.from({ length: 1000 }, (_, i) => (i < 700 ? i : random.below(whole.length)));
  for (const at of places) {
    const flipped = Uint8Array.from(whole).with(at, whole[at] ^ (1 << random.below(8)));
    const longer = Buffer.concat([whole.subarray(0, at + 1), whole.subarray(at)]);
    for (const signedVotes of [flipped, longer, whole.subarray(0, at)])
      expect(await verifier.verifyAnswer({ ...answer, signedVotes }).catch(isPqError), `byte ${at}`).toBe(true);
  }
});
