import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { runPq, SOON, startMembers } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { PATIENCE } from '../cli/running.ts';
import { releasedProgram } from '../support/released-program.ts';

const WINDOWS = { kind: 'loan', windows: { total: { by: 'customer', over: '1d', value: 'sum(amount)' } } };

function configOf(_name, folder) {
  writeFileSync(join(folder, 'windows.json'), JSON.stringify(WINDOWS));
  return 'windows: [windows.json]\nrules: {loan: [{when: total > 1000, verdict: veto}, {otherwise: approve}]}';
}

test(
  'a hand-over that release 0.3.0 has opened finishes, and each of its imports counts once',
  PATIENCE,
  async ({ skip }) => {
    const program = releasedProgram('cb91f39a', skip);
    const members = await startMembers({ alice: {}, bob: {} }, { configOf, program });
    const { folder, names, running } = members;
    const released = async (line) => {
      const { code, stdout, stderr } = await runPq(folder, line, program);
      expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    };
    const importLoan = (amount) => {
      writeFileSync(join(folder, `${amount}.csv`), `customer,amount,at\nc,${amount},${new Date().toISOString()}\n`);
      return released(`windows import ${amount}.csv --time at --home alice`);
    };
    await importLoan(400);
    await released('keys rotate --home alice --to alice-2');
    await importLoan(500);
    const propose = 'committee propose --home bob --rotate alice=alice-2/consent.json';
    const [, line] = (await released(`${propose} --dry-run`)).split('\n');
    for (const name of names) await addApproval(join(folder, name), line);
    await released(propose);
    await members.stop('alice');

    members.start('alice', 'alice-2', mainFile());
    await running.get('alice').says(/"HANDED_OVER"/);
    await members.ready('alice');
    const alice = await members.client('alice');
    const lend = (amount) => alice.propose({ kind: 'loan', data: { customer: 'c', amount } });
    await expect.poll(() => lend(101).catch(({ code }) => code), SOON).toMatchObject({ cause: { code: 'VETO' } });
    expect(await lend(100)).toMatchObject({ accepted: true });

    // A longer window needs these very rows again, and not others of the same times.
    const pq = (line) => members.pq(`${line} --home alice-2`);
    const others = [3_600_000, 0].map((agoMs) => `d,1,${new Date(Date.now() - agoMs).toISOString()}\n`);
    writeFileSync(join(folder, 'other.csv'), `customer,amount,at\n${others.join('')}`);
    await pq('windows import other.csv --time at');
    writeFileSync(join(folder, 'windows.json'), JSON.stringify(WINDOWS).replace('1d', '2d'));
    expect((await pq('model reload')).stderr).toContain('lack your imported history');
    for (const amount of [400, 500]) await pq(`windows import ${amount}.csv --time at`);
    const { code, stdout, stderr } = await pq('model reload');
    expect(code, stderr).toBe(0);
    expect(stdout + stderr).not.toContain('too little');
    await expect(lend(1)).resolves.toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
  },
);
