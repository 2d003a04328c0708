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
    await expect.poll(() => lend(101).catch(({ code }) => code), SOON).toBe('RECORD_VETOED');
    expect(await lend(100)).toMatchObject({ accepted: true });
  },
);
