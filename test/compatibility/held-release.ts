/** The tests of the files that `scripts/release.ts hold` writes. */
import { expect, onTestFinished, test } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { openVerifier } from '../../src/verify.ts';
import { testReleasedHome } from './released-home.ts';

export function testHeldRelease(version: string, commit: string): void {
  const { files, call, start, stop, pathOf } = testReleasedHome(version, commit);
  const names = Object.keys(files.json('ids.json'));

  test.for(names)(`the answer %s of release ${version} verifies, with its record and its signed vote`, async (name) => {
    const verifier = await openVerifier(files.json('genesis.json'));
    const answer = files.json(`${name}.json`);
    const { id, decision, record, votes } = answer;
    const signedVotes = [{ verdict: votes[0].verdict }];
    expect(await verifier.verifyAnswer(answer, { id })).toMatchObject({
      // No proof can show that a case is still open.
      verified: name !== 'open',
      decision: { decision },
      record,
      signedVotes,
    });
  });

  test(`a home of release ${version} keeps its records, and its plugin, lists and models judge them as they did`, async () => {
    await start('alice');
    onTestFinished(stop);
    for (const name of names) {
      const { id, act, decision, record, plain } = files.json(`${name}.json`);
      expect.soft(await call('Get', { id, proof: true, votes: true }), name).toMatchObject({ act, decision, record });
      const { kind, data } = plain?.record ?? record;
      const again = await call('Propose', { record: { kind, data, key: `${name} again` }, wait: '20s' });
      expect.soft(again.decision, name).toBe(decision);
      // The windows of a card have grown since then.
      if (kind === 'card') continue;
      const { answer } = files
        .json('calls.json')
        .find(({ method, request }) => method === 'Explain' && request.id === id);
      expect.soft(judgementOf(await call('Explain', { id: again.id })), name).toEqual(judgementOf(answer));
    }
  });

  test(`a backup of release ${version} is whole`, () => {
    expect(checkBackup(pathOf('backup'))).toMatchObject({ damaged: [], edited: [] });
  });
}

function judgementOf({ p, approveBelow, rejectAbove, policy }) {
  return { p, approveBelow, rejectAbove, policy: policy.id };
}
