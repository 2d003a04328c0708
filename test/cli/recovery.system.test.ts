import { expect, test } from 'vitest';
import { wholePatternOf } from '../docs/transcript.ts';
import { decideAt, followManual, loseDisks, startFour, verifying } from './disaster.ts';
import { SOON } from './members.ts';

const HOMES = { alice: 'alice', bob: 'bob', carol: 'carol-2', dave: 'dave-2' };

test('two of four members lose their disks under load, follow the manual, and keep every answer', {
  timeout: 480_000,
}, async () => {
  const members = await startFour();
  const refuses = async (command, code) =>
    expect((await members.pq(command)).stderr).toMatch(new RegExp(`^error ${code}: `));
  await refuses('recover report --home alice --out early.json', 'STORE_LOCKED');
  const answers = await loseDisks(members);

  const steps = await followManual(members, async (command, id) => {
    if (command.includes('--to carol-2')) {
      await refuses('start --home bob', 'RECOVERY_REPORTED');
      expect((await members.pq('doctor --home bob')).stdout).toMatch(/wrong +recovery: .*pq recover cancel/);
      await refuses('recover report --home carol --out carol-report.json', 'RECOVERY_NO_DATA');
    }
    if (command === `recover sign plan.json --id ${id} --home alice`) {
      expect((await members.pq('recover show plan.json --home bob')).stdout).toContain(
        'The plan fits the data of bob.',
      );
      await refuses(`recover sign plan.json --id ${id} --home bob`, 'RECOVERY_TOO_EARLY');
    }
    if (command === `recover sign plan.json --id ${id} --home bob`) {
      await refuses(`recover sign plan.json --id ${id} --home carol`, 'RECOVERY_TOO_EARLY');
      await refuses('recover sign plan.json --id 00 --home bob', 'RECOVERY_OTHER_PLAN');
      await refuses('recover cancel --home alice', 'RECOVERY_SIGNED');
    }
    if (command === 'recover apply plan.json --home carol-2')
      await refuses('recover apply plan.json --home carol', 'RECOVERY_OLD_HOME');
  });
  for (const { printed, shown } of steps) expect(printed).toMatch(wholePatternOf(shown));

  for (const [name, home] of Object.entries(HOMES)) members.start(name, home);
  for (const name of members.names) await members.ready(name);
  const settled = ({ id, decision, commit, confidence, act, verified }) => {
    return { id, decision, commit, confidence, act, verified };
  };
  for (const name of members.names) {
    await decideAt(members, name, `after-${name}`);
    const client = await verifying(members, name);
    const again = () => Promise.all(answers.map(({ outcome }) => client.get(outcome.id).then(settled, String)));
    await expect.poll(again, SOON).toEqual(answers.map(({ outcome }) => settled(outcome)));
    const { record } = answers.findLast(({ outcome }) => outcome.accepted);
    await expect(client.propose({ ...record, data: { risk: -2 } })).rejects.toMatchObject({ code: 'KEY_TAKEN' });
  }

  await Promise.all(members.names.map((name) => members.stop(name)));
  for (const home of ['alice', 'dave-2'])
    expect(await members.pq(`store check --home ${home}`)).toMatchObject({ code: 0 });
  for (const [name, home] of Object.entries(HOMES)) members.start(name, home);
  await members.ready('carol');
  await decideAt(members, 'carol', 'after the restart');
});
