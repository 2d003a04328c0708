import { expect, test } from 'vitest';
import { PqError } from '../../../src/common/errors.ts';
import { QuorumWatch } from '../../../src/node/monitor/quorum-watch.ts';

test('a loss of the quorum right after the start is logged only if it lasts', () => {
  const codes = [];
  let nowMs = 0;
  const watch = new QuorumWatch(({ code }) => codes.push(code), { quorum: () => undefined }, { now: () => nowMs });
  for (const stake of [1, 3, 2, 4, 2]) watch.look({ quorum: 3, total: 4 }, stake);
  expect(codes).toEqual(['QUORUM']);
  nowMs = 2000;
  for (const stake of [2, 2, 3, 2]) watch.look({ quorum: 3, total: 4 }, stake);
  expect(codes).toEqual(['QUORUM', 'QUORUM_LOST', 'QUORUM', 'QUORUM_LOST']);
});

test('an address without an answer is reported only while a member is missing, and never for former keys', () => {
  const codes: string[] = [];
  const watch = new QuorumWatch(({ code }) => void codes.push(code), { quorum: () => undefined }, { now: () => 0 });
  const noAnswer = new PqError('QZMQ_NO_ANSWER', 'nobody answered');
  watch.look({ quorum: 3, total: 4 }, 4);
  watch.notice(noAnswer);
  watch.notice(new PqError('QZMQ_SIGNER_FAILED', 'the signer did not sign'));
  expect(codes).toEqual(['QUORUM', 'QZMQ_SIGNER_FAILED']);
  watch.look({ quorum: 3, total: 4 }, 3);
  watch.notice(noAnswer, undefined, true);
  watch.notice(noAnswer);
  expect(codes).toEqual(['QUORUM', 'QZMQ_SIGNER_FAILED', 'QZMQ_NO_ANSWER']);
});
