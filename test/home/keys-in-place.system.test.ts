/** Every quorum of three members needs all of them, so a member without its keys stops the network. */
import { appendFileSync, cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { decideAt, verifying } from '../cli/disaster.ts';
import { SOON, startMembers } from '../cli/members.ts';
import { reloadAnyway } from '../validator/override.ts';

const MODEL = { input: ['risk'], weights: [10], bias: 0 };

test('three members keep deciding through lost waiting keys, a change of keys, and a lost disk after it', {
  timeout: 300_000,
}, async () => {
  const members = await startMembers({ alice: MODEL, bob: MODEL, carol: MODEL });
  const { folder, running } = members;
  const pq = async (line) => {
    const { code, stdout, stderr } = await members.pq(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const refuses = async (line, code) => expect((await members.pq(line)).stderr).toMatch(`error ${code}: `);
  const lineOf = async (change) => (await pq(`committee propose --home bob ${change} --dry-run`)).split('\n')[1];
  const approve = (line, names) => Promise.all(names.map((name) => addApproval(join(folder, name), line)));

  // Alice approves her keys, and then deletes them to begin again.
  await pq('backup --home alice --out too-old');
  await pq('keys rotate --home alice');
  cpSync(join(folder, 'alice/next-keys/consent.json'), join(folder, 'lost.json'));
  const lost = '--rotate alice=lost.json';
  await approve(await lineOf(lost), members.names);
  rmSync(join(folder, 'alice/next-keys'), { recursive: true });
  await pq('keys rotate --home alice');
  await refuses(`committee approve --home alice ${lost}`, 'NEXT_KEYS_MISSING');
  await refuses(['committee', 'approve', '--home', 'alice', await lineOf(lost)], 'NEXT_KEYS_MISSING');
  await refuses(`committee propose --home alice ${lost}`, 'NEXT_KEYS_MISSING');
  await refuses(`committee propose --home bob ${lost} --rotate carol=lost.json --dry-run`, 'USAGE_ROTATE');
  expect((await members.pq(`committee propose --home bob ${lost}`)).stdout).toContain('Rejected by alice');
  await running.get('alice').says(/NEXT_KEYS_MISSING/);

  // Only the others approve. A program sends records to alice all the time, and repeats none itself.
  await pq('backup --home alice --out backup');
  const change = '--rotate alice=alice/next-keys/consent.json';
  await approve(await lineOf(change), ['bob', 'carol']);
  const client = await verifying(members, 'alice');
  const answers = [];
  let isSending = true;
  const sending = (async () => {
    while (isSending)
      answers.push(await client.propose({ kind: 'loan', key: `${answers.length}`, data: { risk: -1 } }).catch(String));
  })();
  await pq(`committee propose --home alice ${change}`);
  await running.get('alice').says(/NEW_KEYS/);
  const before = answers.length;
  await expect.poll(() => answers.length, SOON).toBeGreaterThan(before + 5);
  isSending = false;
  await sending;
  expect(answers.filter(({ act, reason }) => act !== 'YES' && reason !== 'EPOCH')).toEqual([]);
  expect(answers.at(-1)).toMatchObject({ act: 'YES', verified: true });
  expect(existsSync(join(folder, 'alice/next-keys'))).toBe(false);
  expect(running.get('alice').output).not.toMatch(/APPROVAL_MISSING|RESTART_NEEDED|NOT_A_MEMBER/);

  // Alice loses her disk. Her newest backup is from before the decision.
  await Promise.all(members.names.map((name) => members.stop(name)));
  rmSync(join(folder, 'alice'), { recursive: true });
  // Carol's home looks like one that was stopped before it could take its agreed keys.
  await pq(`init --home former --name carol --address ${members.endpointOf('carol')}`);
  for (const file of ['keystore.json', 'validator.json']) {
    cpSync(join(folder, 'carol', file), join(folder, 'carol/next-keys', file));
    cpSync(join(folder, 'former', file), join(folder, 'carol', file));
  }
  await pq('recover report --home bob --out bob.report --epochs-out epochs.bin');
  await pq('recover report --home carol --out carol.report');
  const commitOf = (name) => JSON.parse(readFileSync(join(folder, `${name}.report`), 'utf8')).commit;
  const planner = commitOf('carol') > commitOf('bob') ? 'carol' : 'bob';
  const plan = (home) =>
    `recover plan bob.report carol.report --home ${planner} --rotate alice=${home}/consent.json --out plan.json`;
  expect(await pq('keys rotate --home too-old --to useless --epochs epochs.bin')).toContain('cannot sign a recovery');
  await refuses(plan('useless'), 'RECOVERY_KEYS_LOST');
  await pq('keys rotate --home backup --to alice --epochs epochs.bin');
  const [id] = /[0-9a-f]{32}/.exec(await pq(plan('alice')));
  expect(await pq('recover show plan.json --home too-old')).toContain('too-old lacks the key');
  expect(await pq('recover show plan.json --home backup')).toContain('backup has the key');
  for (const home of ['bob', 'carol', 'backup']) await pq(`recover sign plan.json --id ${id} --home ${home}`);
  await Promise.all(members.names.map((name) => pq(`recover apply plan.json --home ${name}`)));
  for (const name of members.names) members.start(name);
  await members.ready('bob');
  await decideAt(members, 'bob', 'after the recovery');
});

const ROTATION = '--rotate alice=alice/next-keys/consent.json';

test('a member rejects keys that do not open, and takes whole ones with the settings and policy that it has loaded', async () => {
  const members = await startMembers({ alice: MODEL });
  const alice = members.running.get('alice');
  const pathOf = (file) => join(members.folder, file);
  await members.pq('keys rotate --home alice');
  const whole = readFileSync(pathOf('alice/next-keys/keystore.json'), 'utf8');
  const { message } = JSON.parse(whole).crypto.cipher;
  writeFileSync(pathOf('alice/next-keys/keystore.json'), whole.replace(message, [...message].reverse().join('')));
  const propose = () => members.pq(`committee propose --home alice ${ROTATION}`);
  expect(await propose()).toMatchObject({ code: 1 });
  await alice.says(/NEXT_KEYS_MISSING.*cannot be opened/);

  writeFileSync(pathOf('alice/next-keys/keystore.json'), whole);
  const config = readFileSync(pathOf('alice/config.yaml'));
  appendFileSync(pathOf('alice/config.yaml'), 'modles: []\n');
  writeFileSync(pathOf('alice.json'), JSON.stringify({ kind: 'loan', ...MODEL, bias: 100 }));
  // On a busy machine, the first vote may come too late.
  await expect.poll(propose, SOON).toMatchObject({ code: 0 });
  await alice.says(/NEW_KEYS.*STARTED/s);
  await decideAt(members, 'alice', 'with new keys');

  writeFileSync(pathOf('alice/config.yaml'), config);
  // The validator looks at its files once a second.
  const status = async () => (await members.pq('status --home alice')).stdout;
  await expect.poll(status, SOON).toMatch(/POLICY_CHANGED.*alice\.json/s);
  expect(await reloadAnyway(members.pq, 'alice')).toMatchObject({ code: 0 });
  const client = await verifying(members, 'alice');
  expect(await client.propose({ kind: 'loan', data: { risk: -1 } })).toMatchObject({ decision: 'REJECTED' });
  await members.stop('alice');
  expect(await alice.code()).toBe(0);
});

test('a member with half of the stake takes the keys of its vote while another is down, even if their files are gone', async () => {
  const members = await startMembers({ alice: MODEL, bob: MODEL, carol: MODEL }, { stakes: { alice: 2 } });
  await members.stop('carol');
  await members.pq('keys rotate --home alice');
  await members.pq(`committee approve --home bob ${ROTATION}`);
  const propose = () => members.pq(`committee propose --home bob ${ROTATION}`);
  await expect.poll(propose, SOON).toMatchObject({ code: 0 });
  rmSync(join(members.folder, 'alice/next-keys'), { recursive: true, force: true });
  await members.running.get('alice').says(/NEW_KEYS.*STARTED/s);
  await decideAt(members, 'bob', 'without carol');

  await members.stop('alice');
  for (const name of ['alice', 'carol']) members.start(name);
  await members.ready('carol');
  await decideAt(members, 'carol', 'with carol');
});
