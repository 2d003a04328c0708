import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openVerifier } from '../../src/verify.ts';
import { verifyWithGenesis } from '../support/verify-file.ts';
import { ANSWERS, files, provedBy } from './4606d6c0.ts';

async function verifierWith(options = {}) {
  const verifier = await openVerifier(files.json('genesis.json'), options);
  await verifier.follow(readFileSync(files.path('epochs.bin')));
  return verifier;
}

test.for(Object.keys(ANSWERS))(
  'the answer %s of release 0.1.0-c verifies, with its record and ruling',
  async (name) => {
    const answer = files.json(`answers/${name}.json`);
    const proved = await (await verifierWith()).verifyAnswer(answer, { id: answer.id });
    expect(proved).toMatchObject(provedBy(name));
    expect(proved.ruling?.answer).toBe(ANSWERS[name].ruling?.answer);
  },
);

test('a ruling of release 0.1.0-c proves neither the opposite answer nor anything about another record', async () => {
  const verifier = await verifierWith();
  const [approved, rejected] = ['approved', 'rejected'].map((name) => files.json(`answers/ruled-${name}.json`));
  for (const review of [{ ...rejected.review, answer: 'APPROVE' }, approved.review]) {
    await expect(verifier.verifyAnswer({ ...rejected, review })).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
  }
});

test('a checkpoint of release 0.1.0-c keeps its digest, and covers a ruled record', async () => {
  const verifier = await verifierWith({ checkpoint: files.json('checkpoint.json') });
  expect(await verifier.verifyAnswer(files.json('answers/covered.json'))).toMatchObject({
    ...provedBy('covered'),
    checkpoint: { digest: '874d 236a 2ccd 07e6 31bc baed 954d 75e0 35c9 a56a', range: '1-74', covers: true },
  });
  const uncovered = verifier.verifyAnswer(files.json('answers/approved.json'));
  await expect(uncovered).rejects.toMatchObject({ code: 'PROOF_UNCOVERED' });
});

test('pq verify refuses no answer of release 0.1.0-c, and does not call an unproved act or key verified', async () => {
  const chain = readFileSync(files.path('epochs.bin'));
  const verify = (answer) =>
    verifyWithGenesis(Buffer.from(JSON.stringify(answer)), files.json('genesis.json'), { chain });
  for (const name of Object.keys(ANSWERS)) {
    // That release names no winner after an approving ruling on a record with a key.
    const isOpen = ['open', 'ruled-approved', 'sealed'].includes(name);
    const report = await verify(files.json(`answers/${name}.json`));
    expect([name, report.verified, report.unproved]).toEqual([name, !isOpen, isOpen ? ['act'] : undefined]);
  }
  const renamed = { ...files.json('answers/approved.json'), record: undefined, key: 'other' };
  expect(await verify(renamed)).toMatchObject({ verified: false, unproved: ['kind', 'key'] });
  expect(await verify({ ...renamed, act: 'YES' })).toEqual({
    ...{ verified: false, code: 'PROOF_INCOMPLETE' },
    reason: expect.any(String),
  });
  expect(await verify({ proof: files.json('answers/open.json').proof })).toMatchObject({ verified: true });
});
