import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { filesOf } from './release.ts';

const files = filesOf('eb6c3af1');
const lateIn = ({ signedVotes }) => signedVotes.filter(({ late }) => late).map(({ validator }) => validator);

test.for([
  ['approved', 'APPROVE'],
  ['rejected', 'REJECT'],
  ['ruled', 'ABSTAIN'],
  ['masked', 'APPROVE'],
  ['shared-key', 'APPROVE'],
])('the answer %s of release 0.5.0 verifies, with its record and its signed vote', async ([name, verdict]) => {
  const verifier = await openVerifier(files.json('genesis.json'));
  const answer = files.json(`${name}.json`);
  const shown = await verifier.verifyAnswer(answer, { id: answer.id });
  expect(shown).toMatchObject({ verified: true, act: answer.act, record: answer.record, signedVotes: [{ verdict }] });
  expect(lateIn(shown)).toEqual([]);
});

test.for(['certified', 'sealed'])(
  'a %s answer of release 0.5.0 verifies, and its late vote is marked',
  async (form) => {
    const { genesis, epochs, [form]: answer } = files.json('late-votes.json');
    const verifier = await openVerifier(genesis);
    await verifier.follow(Buffer.from(epochs, 'base64'));
    const shown = await verifier.verifyAnswer(answer);
    expect(shown).toMatchObject({ verified: true, act: 'YES' });
    expect(shown.unchecked).not.toContain('votes');
    expect(lateIn(shown)).toEqual(['alice']);
  },
);

test('votes on a second copy of a decided record are late, and prove none of the field votes', async () => {
  const { genesis, counted, later } = files.json('second-votes.json');
  const verifier = await openVerifier(genesis);
  expect(lateIn(await verifier.verifyAnswer(counted))).toEqual([]);
  const shown = await verifier.verifyAnswer({ ...later, votes: [{ validator: 'node-1', verdict: 'APPROVE' }] });
  expect(shown).toMatchObject({ verified: true, act: 'NO', unchecked: ['votes'] });
  expect(lateIn(shown)).toEqual(['node-1', 'node-2', 'node-3', 'node-4']);
});
