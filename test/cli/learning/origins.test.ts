import { expect, test } from 'vitest';
import { originsTask } from '../../../src/cli/learning/origins.ts';
import { PrivateLabels } from '../../../src/member/learning/private-labels.ts';

test('the shared model of the demonstration can read every origin that members learn from, and every one that judges it', async () => {
  const records = [
    { origin: 'bank.example', positive: false, line: 1 },
    { origin: 'claim-prize.example', positive: true, line: 2 },
  ];
  const { spec, members, heldOut } = await originsTask(4, records, 1);
  expect(members.map(({ length }) => length)).toEqual([1000, 1000, 1000]);
  const labels = new PrivateLabels(spec);
  expect([...members.flat(), ...heldOut].filter((item) => labels.read(item) === null)).toEqual([]);
  expect(heldOut.map(({ reject }) => reject)).toEqual([false, true]);
});
