import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addressOf, giveNetwork, knownAddresses, noteMembers } from '../../src/node/known-network.ts';
import { makeNetwork } from './network.ts';
import { temporaryDirectory } from './temporary.ts';

const KEYS = { publicKey: '', ed25519Key: '', gateKey: '' };

test('the address that a validator has seen counts before the one that its home was given, and that before genesis', () => {
  const home = temporaryDirectory();
  mkdirSync(join(home, 'data'));
  const at = (host, ...names) => names.map((name) => ({ name, endpoint: `${host}:1`, ...KEYS }));
  noteMembers(home, [...at('seen', 'a'), { name: 'b', ...KEYS }]);
  giveNetwork(home, { addresses: [...at('given', 'a', 'b'), ...at('older', 'b')] });
  const known = knownAddresses(home, { validators: at('genesis', 'a', 'b', 'c') });
  expect(['a', 'b', 'c', 'd'].map((name) => addressOf(known, name))).toEqual([
    'seen:1',
    'given:1',
    'genesis:1',
    undefined,
  ]);
});

test('the first format of addresses.json is read', () => {
  const home = temporaryDirectory();
  writeFileSync(
    join(home, 'addresses.json'),
    '{"version":1,"addresses":[{"name":"a","endpoint":"a:1"},{"endpoint":"b:2"}]}',
  );
  expect(knownAddresses(home)).toEqual([{ name: 'a', endpoint: 'a:1' }, { endpoint: 'b:2' }]);
});

test.each(['', '[{"name":', 'null', '[null]', '{"version":1,"addresses":[null,{"name":"a","endpoint":"no port"}]}'])(
  'files with the content %j name no address',
  (text) => {
    const home = temporaryDirectory();
    mkdirSync(join(home, 'data'));
    for (const file of ['addresses.json', 'data/members.json']) writeFileSync(join(home, file), text);
    expect(knownAddresses(home)).toEqual([]);
  },
);

test('a validator starts in spite of a damaged chain of epochs, and names the member whose address it lacks', async () => {
  const network = await makeNetwork(2);
  writeFileSync(join(network.homes[0], 'epochs.bin'), 'damaged');
  vi.useFakeTimers({ toFake: ['setInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  await network.start(0);
  vi.advanceTimersByTime(60_000);
  expect(network.logs[0].filter(({ level }) => level === 'warn')).toMatchObject([
    { code: 'EPOCHS_IGNORED' },
    { code: 'PEER_ADDRESS_UNKNOWN', message: expect.stringMatching(/validator-1.*peers/) },
  ]);
  expect(existsSync(join(network.homes[0], 'data/members.json'))).toBe(true);
});
