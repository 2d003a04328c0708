import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addApproval, changeOfLine } from '../../../src/cli/commands/committee-approve.ts';
import { changeOf } from '../../../src/cli/commands/committee-changes.ts';
import { withConsensus } from '../../../src/home/new-genesis.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { consentTo } from '../../../src/node/drive/upgrades.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { approvals, approvalsFile } from '../../../src/validator/approvals.ts';
import { devnetGenesis, devnetIdentity } from '../../../src/validator/devnet.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const committee = committeeOf(loadKernels(), devnetGenesis(4));
const checkedLine = (of, given) => changeOfLine(of, given).line;
const KEY = 'ab'.repeat(16);

async function consentFile(place) {
  const file = join(temporaryDirectory(), 'consent.json');
  writeFileSync(file, JSON.stringify(await consentTo(loadKernels(), committee, devnetIdentity(4), place)));
  return file;
}

test('the line of every kind of change is accepted, also after an e-mail program has wrapped it', async () => {
  const changes = [
    { join: await consentFile({ name: 'Acme (EU), Inc.', stake: 2 }), leave: ['node-4', 'node-1'] },
    { rotate: { name: 'node-2', file: await consentFile({ author: 1 }) }, stake: [{ name: 'node-3', stake: 7 }] },
    { parameter: ['openMs=20000'] },
    { consensus: 3, leave: ['node-4'], parameter: ['openMs=20000'] },
  ];
  for (const change of changes) {
    const { line } = await changeOf(committee, { leave: [], stake: [], parameter: [], ...change });
    expect(checkedLine(committee, line)).toBe(line);
    expect(checkedLine(committee, ` ${line.replace(', ends', ',\r\n  ends')}\n`)).toBe(line);
  }
});

test.each([
  ['node-4 leaves, ends epoch 1', 'USAGE_APPROVAL'],
  ['node-4 leaves', 'USAGE_APPROVAL'],
  ['node-9 leaves, ends epoch 0', 'USAGE_APPROVAL'],
  ['node-4 leaves, ends epoch 0\nnode-3 leaves, ends epoch 0', 'USAGE_APPROVAL'],
  [`node-4 leaves, erin joins with stake 1 and key ${KEY}, ends epoch 0`, 'USAGE_APPROVAL'],
  [`node-2 gets the new key ${KEY.slice(1)}, ends epoch 0`, 'USAGE_APPROVAL'],
  ['ends epoch 0', 'UPGRADE_EMPTY'],
  [`node-1 joins with stake 1 and key ${KEY}, ends epoch 0`, 'UPGRADE_DUPLICATE'],
  ['node-4 leaves, stake of node-4 is 2, ends epoch 0', 'UPGRADE_AUTHOR'],
])('the line %j is refused with %s', (line, code) => {
  expect(() => checkedLine(committee, line)).toThrow(expect.objectContaining({ code }));
});

test.each([
  ['no file', undefined],
  ['a last line without its end', Buffer.from('old')],
  ['a file with a byte order mark', Buffer.from('\ufeffold\r\n')],
])('an approval is added once to %s, and the validator reads it', async (_, before) => {
  const home = temporaryDirectory();
  if (before) writeFileSync(approvalsFile(home), before);
  expect(await addApproval(home, 'zoë leaves, ends epoch 0')).toBe(true);
  const after = readFileSync(approvalsFile(home));
  expect(await addApproval(home, 'zoë leaves, ends epoch 0')).toBe(false);
  expect(readFileSync(approvalsFile(home))).toEqual(after);
  if (before) expect(after.subarray(0, before.length)).toEqual(before);
  const data = { value: 'zoë leaves', description: 'ends epoch 0' };
  expect(await approvals(home, () => {}).isApproved({ data })).toBe(true);
});

test('a validator logs the line that it lacks, once for one proposal', async () => {
  const [home, lines] = [temporaryDirectory(), []];
  writeFileSync(approvalsFile(home), 'dave  leaves, ends epoch 0\n');
  const guard = approvals(home, (line) => lines.push(line));
  const data = { value: 'dave leaves', description: 'ends epoch 0' };
  expect(await guard.isApproved({ data })).toBe(false);
  guard.onRejected({ data });
  guard.onRejected({ data });
  expect(lines).toMatchObject([{ code: 'APPROVAL_MISSING', data: { line: 'dave leaves, ends epoch 0' } }]);
});

test('a validator that rejects a change says that an earlier change has ended its approval', () => {
  const [home, lines] = [temporaryDirectory(), []];
  writeFileSync(approvalsFile(home), 'dave leaves, ends epoch 9\r\ncarol leaves, ends epoch 11\r\n');
  const guard = approvals(home, ({ message }) => lines.push(message.includes('Another change has ended that epoch')));
  for (const name of ['dave', 'carol', 'bob'])
    guard.onRejected({ data: { value: `${name} leaves`, description: 'ends epoch 10' } });
  expect(lines).toEqual([true, false, false]);
});

test('only --consensus switches the rules, and no line names zero leaders', async () => {
  const under3 = committeeOf(loadKernels(), withConsensus(devnetGenesis(4), 3));
  const change = (of, options) => changeOf(of, { leave: [], stake: [], parameter: [], ...options });
  for (const [of, options, start, hasGate] of [
    [committee, { consensus: 3 }, 'consensus is 3, required', true],
    [under3, { parameter: ['openMs=3000'] }, 'consensus is 3, required', false],
    [under3, { leave: ['node-4'] }, 'node-4 leaves, ends', false],
    [under3, { consensus: 2 }, 'consensus is 2, leadersPerRound is 4, ', false],
  ]) {
    const { line, gate } = await change(of, options);
    expect([checkedLine(of, line).slice(0, start.length), gate !== undefined]).toEqual([start, hasGate]);
  }
  await expect(change(committee, { parameter: ['leadersPerRound=0'] })).rejects.toMatchObject({
    code: 'USAGE_PARAMETER',
  });
  await expect(change(under3, { parameter: ['leadersPerRound=2'] })).rejects.toMatchObject({ code: 'USAGE_PARAMETER' });
});

test('rules 2 leave a genesis document as it is, and rules 3 take at most 12 validators', () => {
  expect(withConsensus(devnetGenesis(4))).toEqual(devnetGenesis(4));
  expect(() => withConsensus(devnetGenesis(13), 3)).toThrow(expect.objectContaining({ code: 'GENESIS_LEADERS' }));
});
