import { expect, test, vi } from 'vitest';
import { changeOfLine } from '../../../src/cli/commands/committee-approve.ts';
import { changeOf } from '../../../src/cli/commands/committee-changes.ts';
import { reportRisks, risksOf } from '../../../src/cli/commands/committee-parameters.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { devnetGenesis, withOpenMs } from '../../../src/validator/devnet.ts';

const committee = committeeOf(loadKernels(), devnetGenesis(4));
const changeTo = (parameter, of = committee) => changeOf(of, { leave: [], stake: [], parameter: [parameter] });

test.each([
  ['maxExpiryMs=120', [true]],
  ['maxExpiryMs=5999', [true]],
  ['maxExpiryMs=30s', [false]],
  ['maxExpiryMs=50s', []],
  ['maxExpiryMs=1d', []],
  ['openMs=20', [true]],
  ['openMs=500', [false]],
  ['openMs=1s', []],
  ['openMs=1d', []],
  ['requiredVotesPerMille=750', []],
  ['requiredVotesPerMille=751', [false]],
])('%s has risks that are final: %j, also when it is approved by its line', async (parameter, areFinal) => {
  const { next, line } = await changeTo(parameter);
  const risks = risksOf(committee, next);
  expect(risks.map(({ isFinal }) => isFinal)).toEqual(areFinal);
  expect(risksOf(committee, changeOfLine(committee, line).next)).toEqual(risks);
});

test('a share of the votes that needs an absent member is final', async () => {
  const { next } = await changeTo('requiredVotesPerMille=1000');
  expect(risksOf(committee, next, ['node-4'])).toEqual([{ isFinal: true, message: expect.stringContaining('node-4') }]);
});

test('a change that leaves a short window as it is, or widens it, has no risk', async () => {
  const hasty = committeeOf(loadKernels(), withOpenMs(devnetGenesis(4), 50));
  for (const parameter of ['openMs=100', 'maxExpiryMs=2min'])
    expect(risksOf(hasty, (await changeTo(parameter, hasty)).next)).toEqual([]);
});

test.each([
  [{ stake: [{ name: 'node-1', stake: 2 }] }, ['down: node-1.']],
  [{ leave: ['node-4'] }, ['down: node-1, node-2, node-3.']],
  [{ stake: [3, 3, 2, 2].map((stake, i) => ({ name: `node-${i + 1}`, stake })) }, []],
])('the change %j warns of the members whose outage then stops the network', async (change, messages) => {
  const { next } = await changeOf(committee, { leave: [], stake: [], parameter: [], ...change });
  expect(risksOf(committee, next)).toEqual(
    messages.map((text) => ({ isFinal: false, message: expect.stringContaining(text) })),
  );
});

test('a newcomer with a large stake gets the warning, also if the change is approved by its line', () => {
  const { next } = changeOfLine(committee, `erin joins with stake 2 and key ${'0'.repeat(32)}, ends epoch 0`);
  expect(risksOf(committee, next)).toEqual([{ isFinal: false, message: expect.stringContaining('down: erin.') }]);
});

test('a stake gets the warning if the required share of the votes needs its member', async () => {
  const strict = { ...committee, parameters: { ...committee.parameters, requiredVotesPerMille: 750 } };
  const stake = [3, 3, 2, 2].map((stake, i) => ({ name: `node-${i + 1}`, stake }));
  const { next } = await changeOf(strict, { leave: [], stake, parameter: [] });
  expect(risksOf(strict, next)).toEqual([
    { isFinal: false, message: expect.stringContaining('down: node-1, node-2.') },
  ]);
});

test('a change in a committee that survives no outage anyway gets no warning', async () => {
  const small = committeeOf(loadKernels(), devnetGenesis(3));
  const { next } = await changeOf(small, { leave: [], stake: [{ name: 'node-1', stake: 2 }], parameter: [] });
  expect(risksOf(small, next)).toEqual([]);
});

test('a final risk needs the flag, and is then a warning', async () => {
  const risks = risksOf(committee, (await changeTo('maxExpiryMs=120')).next);
  expect(() => reportRisks(risks, false)).toThrow(expect.objectContaining({ code: 'COMMITTEE_PAUSE' }));
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  reportRisks(risks, true);
  expect(write.mock.calls.join()).toContain('maxExpiryMs=120s');
  write.mockRestore();
});

test('only a duration may have a unit', async () => {
  expect((await changeTo('openMs=20s')).line).toBe((await changeTo('openMs=20000')).line);
  for (const parameter of ['openMs=2M', 'openMs=', 'requiredVotesPerMille=1s', 'requiredVotesPerMille=900ms'])
    await expect(changeTo(parameter), parameter).rejects.toMatchObject({ code: 'USAGE_PARAMETER' });
});
