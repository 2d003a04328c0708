import { expect, test } from 'vitest';
import { holdForPlan, requireNoHold } from '../../../src/node/disaster/hold.ts';
import { temporaryDirectory } from '../temporary.ts';

test('a home signs a second plan only if the first has ended an earlier epoch', async () => {
  const home = temporaryDirectory();
  await holdForPlan(home, { id: 'first', earlierIds: [] });
  await expect(holdForPlan(home, { id: 'rival', earlierIds: [] })).rejects.toMatchObject({ code: 'RECOVERY_SIGNED' });
  await holdForPlan(home, { id: 'next', earlierIds: ['first'] });
  expect(() => requireNoHold(home)).toThrow(/plan next/);
});
