import { expect, test } from 'vitest';
import { GREETING, readyOf, ZmtpReader } from '../../../src/qzmq/zmtp.ts';

test.each([
  ['Socket-Type', true],
  ['socket-type', true],
  ['SOCKET-TYPE', true],
  ['Socket_Type', false],
])('a peer that names its property %s is taken: %s', (name, isTaken) => {
  const ready = Buffer.from(readyOf('CLIENT').toString('latin1').replace('Socket-Type', name), 'latin1');
  const reader = new ZmtpReader(['CLIENT'], { onReady: () => {}, onMessage: () => true });
  expect(reader.read(Buffer.concat([GREETING, ready]), 1024)).toBe(isTaken);
});
