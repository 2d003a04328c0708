import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decideAt } from '../cli/disaster.ts';
import { runPq, SOON, startMembers } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { releasedProgram } from '../support/released-program.ts';

const MODEL = { input: ['risk'], weights: [10], bias: 0 };
const JOB = 'report chargebacks.csv --kind loan --key ref --publish --home bob';

test("pq report of release 0.2.0 labels another member's record only with reportAnyMember", async ({ skip }) => {
  const old = releasedProgram('6a719d6f', skip);
  const members = await startMembers({ alice: MODEL, bob: MODEL }, { program: old });
  const { folder } = members;
  const report = async (key, program) => {
    await decideAt(members, 'alice', key);
    const bob = await members.client('bob');
    await expect.poll(() => bob.get({ kind: 'loan', key }), SOON).toMatchObject({ act: 'YES' });
    writeFileSync(join(folder, 'chargebacks.csv'), `ref,label\n${key},reject\n`);
    return runPq(folder, JOB, program);
  };
  const restartUpgraded = async () => {
    await members.stop('bob');
    members.start('bob', 'bob', mainFile());
    await members.ready('bob');
  };
  const before = await report('p-1', old);
  expect(before).toMatchObject({ code: 0, stderr: expect.stringContaining('Published to all members: 1.') });

  await restartUpgraded();
  const refused = { code: 1, stderr: expect.stringMatching(/REPORT_OTHER_MEMBER.*reportAnyMember/s) };
  expect(await report('p-2', old)).toMatchObject(refused);
  const refusedToday = await report('p-3', mainFile());
  expect(refusedToday).toMatchObject(refused);
  expect(refusedToday.stderr).toContain('--any-member');

  appendFileSync(join(folder, 'bob/config.yaml'), 'reportAnyMember: true\n');
  await restartUpgraded();
  expect(await report('p-2', old)).toEqual(before);
  expect(await report('p-3', mainFile())).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('Labels that went to a record which another member has proposed: 1.'),
  });
});
