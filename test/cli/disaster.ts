/** Two of four members lose their disks under load, and their operators follow docs/recovery.md. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { connect } from '../../src/connect.ts';
import { SOON, startMembers } from './members.ts';

const MANUAL = readFileSync(new URL('../../docs/recovery.md', import.meta.url), 'utf8');
const MODEL = { input: ['risk'], weights: [10], bias: 0 };

export const startFour = (options?) => startMembers({ alice: MODEL, bob: MODEL, carol: MODEL, dave: MODEL }, options);

export const verifying = (members, name, open = connect) =>
  open(members.apiOf(name), { genesis: JSON.parse(readFileSync(join(members.folder, 'genesis.json'), 'utf8')) });

/** Returns the final answers that any member gave before the disks were lost. All validators are stopped afterwards. */
export async function loseDisks(members, open = connect) {
  const { folder, names } = members;
  for (const name of ['carol', 'dave']) await members.pq(`backup --home ${name} --out backup-${name}`);
  const answers = [];
  let isLost = false;
  const sending = names.map(async (name) => {
    const client = await verifying(members, name, open);
    for (let i = 0; !isLost; i++) {
      const record = { kind: 'loan', key: `${name}-${i}`, data: { risk: i % 3 === 2 ? 1 : -1 } };
      const outcome = await client.propose(record, { signal: AbortSignal.timeout(5_000) }).catch(() => undefined);
      if (outcome?.verified) answers.push({ record, outcome });
    }
  });
  await expect.poll(() => answers.length, SOON).toBeGreaterThan(40);
  await Promise.all(['carol', 'dave'].map((name) => members.stop(name, 'SIGKILL')));
  isLost = true;
  await Promise.all([members.stop('alice'), members.stop('bob', 'SIGKILL'), ...sending]);
  for (const name of ['carol', 'dave']) {
    rmSync(join(folder, name), { recursive: true });
    cpSync(join(folder, `backup-${name}`), join(folder, name), { recursive: true });
  }
  return answers;
}

/**
 * Runs the commands of the manual. `before` is called with each of them, and with the id of the plan once there is one. It may answer `skip`.
 * Returns what each command has printed, and what the manual shows.
 */
export async function followManual(members, before = async (_command, _id) => undefined) {
  let id = '';
  const steps = [];
  const commitOf = (name) => JSON.parse(readFileSync(join(members.folder, `${name}-report.json`), 'utf8')).commit;
  for (const [, line, shown] of MANUAL.matchAll(/^\w+\$ pq (.*)\n((?:(?!\w+\$ |```).*\n)*)/gm)) {
    const isPlanOfBob = line.startsWith('recover plan') && commitOf('bob') > commitOf('alice');
    const command = (isPlanOfBob ? line.replace('--home alice', '--home bob') : line).replace(/[0-9a-f]{32}/, id);
    if ((await before(command, id)) === 'skip') continue;
    const result = await members.pq(command);
    expect({ command, ...result }).toMatchObject({ command, code: 0, stderr: '' });
    id ||= /^Plan ([0-9a-f]{32}) ends epoch \d+ after commit \d+\.$/m.exec(result.stdout)?.[1] ?? '';
    steps.push({ printed: result.stdout, shown: shown.replace(/[0-9a-f]{32}/, id) });
  }
  return steps;
}

/** On a busy machine, a model may be late. The record then expires, and is sent again. */
export async function decideAt(members, name, key) {
  const client = await verifying(members, name);
  const propose = () => client.propose({ kind: 'loan', key, data: { risk: -1 } }).catch(String);
  await expect.poll(propose, SOON).toMatchObject({ act: 'YES', verified: true });
}
