import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { FindingLog } from '../../src/member/review/finding-log.ts';
import { readStoreOf } from '../../src/member/stored/stored-values.ts';
import { startMembers } from '../cli/members.ts';
import { unlistedIn } from './unlisted.ts';

const WINDOWS = { kind: 'loan', windows: { n: { by: 'customer', over: '1d', value: 'count' } } };
const RULES = '[{when: n > 2, verdict: veto}, {when: amount == 777, verdict: review}, {otherwise: approve}]';

const loan = (customer, amount = 5) => ({ kind: 'loan', key: `of ${customer}`, data: { customer, amount } });

function configOf(_name, folder) {
  writeFileSync(join(folder, 'windows.json'), JSON.stringify(WINDOWS));
  return `windows: [windows.json]\nrules: {loan: ${RULES}}`;
}

test('members change their keys in place, also if they are down during the decision', async () => {
  const members = await startMembers({ a: {}, b: {}, c: {}, d: {} }, { configOf, genesis: ['--consensus', '3'] });
  const { folder, names, running } = members;
  const keyOf = (home) => JSON.parse(readFileSync(join(folder, home, 'validator.json'), 'utf8')).publicKey;
  const warningsOf = (name) => warningsIn(running.get(name).output);
  const warningsIn = (log) => log.match(/(?<="level":"(?:warn|error)","code":")\w+/g) ?? [];
  const pq = async (line) => {
    const { code, stdout, stderr } = await members.pq(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const agree = async (change) => {
    const [, line] = (await pq(`committee propose --home d ${change} --dry-run`)).split('\n');
    for (const name of names) await addApproval(join(folder, name), line);
    await pq(`committee propose --home d ${change}`);
  };
  const rotate = async (name) => /--rotate \S+/.exec(await pq(`keys rotate --home ${name}`))[0];
  const restart = async (name, home = name) => {
    await members.stop(name);
    members.start(name, home);
    await running.get(name).says(/"STARTED"/);
  };
  const expectQuietApproval = async (name) => {
    await members.ready(name);
    expect(await (await members.client(name)).propose(loan(name))).toMatchObject({ accepted: true });
    expect(warningsIn(running.get(name).output.split('NEW_KEYS')[1])).toEqual([]);
  };

  const a = await members.client('a');
  writeFileSync(join(folder, 'old.csv'), `customer,at\n${`busy,${new Date().toISOString()}\n`.repeat(3)}`);
  await pq('windows import old.csv --time at --home a');
  const { id } = await a.propose(loan('doubtful', 777));
  await a.answerReview(id, 'APPROVE');
  const oldKey = keyOf('a');
  const change = await rotate('a');
  const newKey = keyOf('a/next-keys');
  expect(await unlistedIn(join(folder, 'a'))).toEqual([]);
  await pq('backup --home a --out restored');
  await agree(change);
  await running.get('a').says(/NEW_KEYS.*STARTED/s);
  await expectQuietApproval('a');

  // A restored backup finds its new keys too, and signs with neither.
  expect(readdirSync(join(folder, 'restored/next-keys'))).toEqual(['consent.json', 'keystore.json', 'validator.json']);
  await restart('a', 'restored');
  await running.get('a').says(/NEW_KEYS.*STARTED/s);
  expect(keyOf('restored')).toBe(newKey);
  expect(warningsOf('a')).toContain('SIGNED_RECORD_MISSING');

  await restart('a');
  await members.ready('a');
  expect(keyOf('a')).toBe(newKey);
  await expect(a.propose(loan('busy'))).resolves.toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
  expect((await a.getReview(id)).finding).toMatchObject({ source: 'PERSON' });
  const hasFindings = (home) => readStoreOf(join(folder, home), ({ store }) => new FindingLog(store).hasAllOf(oldKey));
  expect(await hasFindings('a')).toBe(true);
  expect(await hasFindings('restored')).toBe(false);

  // Member b misses two changes, so nobody answers its old keys.
  const ofB = await rotate('b');
  await members.stop('b');
  await agree(ofB);
  await agree('--consensus 2');
  expect(await pq(`keys rotate --home b --endpoint ${members.endpointOf('d')}`)).toContain('Restart the validator now');
  await restart('b');
  await members.ready('b');

  // Member c learns of the decision with its old keys.
  const ofC = await rotate('c');
  await members.stop('c', 'SIGKILL');
  await agree(ofC);
  await restart('c');
  await running.get('c').says(/NEW_KEYS.*STARTED/s);
  await expectQuietApproval('c');

  // Without d, a quorum needs all three new keys.
  await members.stop('d');
  expect(await a.propose(loan('last'))).toMatchObject({ accepted: true });
  for (const name of names) expect(warningsOf(name).join()).not.toMatch(/EQUIVOCATION|ARCHIVE_WANTED|VETO_UNCHECKED/);
});
