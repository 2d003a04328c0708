import { expect, test } from 'vitest';
import { Bookkeeper, type BookkeeperParts } from '../../src/node/bookkeeper.ts';
import type { LogLine } from '../../src/node/log.ts';
import type { AuthorIndex } from '../../src/protocol/types.ts';
import { ManualClock } from './manual-clock.ts';

test('a peer cannot fill the log: the same fault is not logged again at once, and an ordinary refusal never', () => {
  const lines: LogLine[] = [];
  const reporter = { report: () => undefined };
  const bookkeeper = new Bookkeeper({
    clock: new ManualClock(),
    reporter,
    log: (line: LogLine) => lines.push(line),
  } as unknown as BookkeeperParts);
  const refuse = (peer: number, code: string) =>
    bookkeeper.record({ type: 'refused', peer: peer as AuthorIndex, code, message: '' });
  for (let i = 0; i < 1000; i++) refuse(3, 'SSZ_TRUNCATED');
  refuse(3, 'BLOCK_SIGNATURE');
  refuse(2, 'SSZ_TRUNCATED');
  for (const ordinary of ['CERTIFICATE_EPOCH', 'HISTORY_PRUNED']) refuse(1, ordinary);
  expect(lines.map(({ message, data }) => [message, data?.peer])).toEqual([
    ['SSZ_TRUNCATED', 3],
    ['BLOCK_SIGNATURE', 3],
    ['SSZ_TRUNCATED', 2],
  ]);
});

test.each([
  [true, []],
  [false, ['HISTORY_PRUNED']],
])('deleted history is a warning only if no snapshot can replace it (%s)', (isAvailable, expected) => {
  const codes = [];
  const parts = { reporter: { report: () => undefined }, snapshotSync: { isAvailable } };
  const bookkeeper = new Bookkeeper({ ...parts, log: ({ code }) => codes.push(code) });
  bookkeeper.record({ type: 'alarm', fatal: false, code: 'HISTORY_PRUNED', message: '' });
  expect(codes).toEqual(expected);
});
