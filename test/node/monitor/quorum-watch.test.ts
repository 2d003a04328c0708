import { expect, test } from 'vitest';
import { PqError } from '../../../src/errors.ts';
import { QuorumWatch } from '../../../src/node/monitor/quorum-watch.ts';

test('an address without an answer is reported only while a member is missing, and never for former keys', () => {
  const codes: string[] = [];
  const watch = new QuorumWatch(({ code }) => void codes.push(code), { quorum: () => undefined });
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
