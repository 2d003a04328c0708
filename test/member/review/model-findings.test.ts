import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { ModelFindings } from '../../../src/member/review/model-findings.ts';
import { archiveDamaged } from '../../../src/store/archive-disk.ts';
import { ManualClock } from '../../node/manual-clock.ts';

test('a model judges a case once its damaged record is restored', async () => {
  const [clock, onJudged] = [new ManualClock(), vi.fn()];
  const record = vi.fn(() => ({ kind: 'loan', data: {} }));
  record.mockImplementationOnce(() => {
    throw archiveDamaged('000000000001.bodies');
  });
  const voting = { config: { timeoutPhase: 1 }, opine: async () => ({ verdicts: [VERDICT.REJECT] }) };
  const parts = {
    clock,
    voting,
    onJudged,
    archive: { byId: () => ({ record }) },
    isWanted: () => true,
    asJudged: (_, item) => item,
  };
  const findings = new ModelFindings(parts as never);
  const open = { id: '00', kind: 'loan', ask: 'voting' } as never;
  findings.add(open);
  findings.run();
  await nextTurn();
  expect(onJudged).not.toHaveBeenCalled();
  clock.advance(60_000);
  await nextTurn();
  expect(onJudged).toHaveBeenCalledWith(open, { answer: 'reject', source: 'VOTE' });
});
