import fs, { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { identityOfToken } from '../../src/client/token.ts';
import { tokensOf } from '../../src/home/carried-clients.ts';
import { Access } from '../../src/node/access/access.ts';
import {
  addClient,
  changeClient,
  clientsFile,
  cookieOf,
  readClients,
  removeClient,
} from '../../src/node/access/clients-file.ts';
import { temporaryDirectory } from '../node/temporary.ts';

/** Lets the next calls of a function of `node:fs` fail with this code of the system. */
function failNext(name, code, times = 1) {
  const spy = vi.spyOn(fs, name);
  for (let i = 0; i < times; i++) {
    spy.mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code });
    });
  }
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

const withCode = (code) => expect.objectContaining({ code });

describe('the file of clients', () => {
  it('has neither tokens nor cookies', () => {
    const home = temporaryDirectory();
    const token = addClient(home, 'shop', ['read', 'propose', 'read']);
    expect(readClients(home)).toMatchObject([{ name: 'shop', roles: ['propose', 'read'] }]);
    for (const secret of [token, cookieOf(token)])
      expect(readFileSync(clientsFile(home), 'utf8')).not.toContain(secret);
  });

  it('stays as it is after a change that is refused', () => {
    const home = temporaryDirectory();
    addClient(home, 'shop', ['read']);
    for (const name of ['', '-x', 'a b', 'a\n', 'x'.repeat(65)]) {
      expect(() => addClient(home, name, ['read'])).toThrow(withCode('CLIENTS_NAME'));
    }
    expect(() => addClient(home, 'Shop', ['propose'])).toThrow(withCode('CLIENTS_EXISTS'));
    expect(() => removeClient(home, 'bank')).toThrow(withCode('CLIENTS_UNKNOWN'));
    expect(readdirSync(home)).toEqual(['clients.json']);
    writeFileSync(`${clientsFile(home)}.new`, '');
    expect(() => removeClient(home, 'shop')).toThrow(withCode('CLIENTS_LOCKED'));
    expect(readClients(home)).toMatchObject([{ name: 'shop', roles: ['read'] }]);
  });

  it('stays a link, so that a client that is removed at its target is removed here too', () => {
    const [home, shared] = [temporaryDirectory(), temporaryDirectory()];
    addClient(shared, 'shop', ['read']);
    symlinkSync(clientsFile(shared), clientsFile(home));
    addClient(home, 'bank', ['read']);
    removeClient(shared, 'shop');
    expect(readClients(home)).toMatchObject([{ name: 'bank' }]);
    failNext('openSync', 'EROFS');
    expect(() => removeClient(home, 'bank')).toThrow(withCode('CLIENTS_READ_ONLY'));
  });

  it.skipIf(process.platform === 'win32')('can be read by a validator that runs as another user', () => {
    const home = temporaryDirectory();
    const umask = process.umask(0o077);
    onTestFinished(() => void process.umask(umask));
    addClient(home, 'shop', ['read']);
    expect(statSync(clientsFile(home)).mode & 0o777).toBe(0o644);
  });

  it('is read again after a failure of the system, although it has not changed', async () => {
    const [home, codes] = [temporaryDirectory(), []];
    const access = new Access({ home, log: ({ code }) => codes.push(code) });
    onTestFinished(() => access.close());
    const token = addClient(home, 'shop', ['read']);
    const client = () => access.atApi('192.0.2.1', [{ token }])?.client;
    failNext('readFileSync', 'EMFILE', 2);
    expect(client()).toBeUndefined();
    await expect.poll(client, { timeout: 30_000 }).toBe('shop');
    expect(codes).toEqual(['CLIENTS_FILE', 'CLIENTS_CHANGED']);
  });

  it.each(['', 'null', '{"version":4,"clients":[]}', '{"version":1,"clients":[{"name":"shop"}]}'])(
    'keeps a node from starting if its content is %j',
    (content) => {
      const home = temporaryDirectory();
      writeFileSync(clientsFile(home), content);
      expect(() => new Access({ home })).toThrow(withCode('CLIENTS_FILE'));
    },
  );

  it('of version 1 admits its client at both ports', () => {
    const access = new Access({ home: fileURLToPath(new URL('fixtures/clients-1', import.meta.url)) });
    access.close();
    const token = 'pq_d31a2d22b6fb6291e0ea423b43aafd58660904aa01e0ba9851cc96f192a0fda6';
    const callers = [
      access.atApi('192.0.2.1', [{ token }]),
      access.atApi('192.0.2.2', [{ cookie: cookieOf(token) }]),
      access.atQzmq({ session: 1, host: '192.0.2.3' }, identityOfToken(token).nodeId),
    ];
    const unlimited = { scope: 'all', kinds: undefined, owner: 'd95e98ae1ce46b0e' };
    expect(callers[0]).toMatchObject({ client: 'shop', roles: ['propose', 'read'], ...unlimited });
    expect(callers).toEqual(Array(3).fill(callers[0]));
  });

  it('of version 2 gives its clients their scopes, kinds and owners', () => {
    expect(readClients(fileURLToPath(new URL('fixtures/clients-2', import.meta.url)))).toMatchObject([
      { name: 'shop', roles: ['propose', 'read'], scope: 'all', owner: 'd95e98ae1ce46b0e' },
      { name: 'branch', roles: ['propose', 'read'], scope: 'own', kinds: ['lease', 'loan'] },
    ]);
  });

  it("has version 2, and keeps a client's owner through every change", () => {
    const home = temporaryDirectory();
    const version = () => JSON.parse(readFileSync(clientsFile(home), 'utf8')).version;
    addClient(home, 'shop', ['read']);
    const [shop] = readClients(home);
    const steps = [{ scope: 'member' }, { scope: 'all' }, { kinds: ['loan'] }, { kinds: 'all' }, { hasNewToken: true }];
    for (const change of steps) {
      changeClient(home, 'shop', change);
      expect(version()).toBe(2);
      expect(readClients(home)[0].owner, JSON.stringify(change)).toBe(shop.owner);
    }
  });

  it.each([
    [1, { scope: 'own' }],
    [1, { scope: undefined, kinds: ['loan'] }],
    [2, { scope: 'Own' }],
    [2, { scope: undefined }],
    [2, { kinds: [] }],
    [2, { kinds: 'loan' }],
    [2, { owner: '0'.repeat(16) }],
    [2, { owner: 'ab'.repeat(8) }],
  ])('of version %i admits nobody if its clients have %j', (version, fields) => {
    const home = temporaryDirectory();
    for (const name of ['shop', 'branch']) addClient(home, name, ['read']);
    const clients = readClients(home).map((client) => ({ ...client, ...fields }));
    writeFileSync(clientsFile(home), JSON.stringify({ version, clients }));
    expect(() => readClients(home)).toThrow(withCode('CLIENTS_FILE'));
  });
});

describe('old tokens', () => {
  const OVERLAP = { hasNewToken: true, keepsOldTokens: true };

  it.each([{ keepsOldTokens: false }, { hasNewToken: true }])('are the same client until the change %j', (ending) => {
    const home = temporaryDirectory();
    const old = addClient(home, 'shop', ['read'], { scope: 'own' });
    const access = new Access({ home });
    onTestFinished(() => access.close());
    const callerOf = (token: string) => access.atApi('127.0.0.1', [{ token }]);
    const fresh = changeClient(home, 'shop', OVERLAP);
    changeClient(home, 'shop', { roles: ['propose'] });
    expect(callerOf(old)).toMatchObject({ client: 'shop', roles: ['propose'], scope: 'own' });
    expect(callerOf(old)).toEqual(callerOf(fresh));
    expect(access.atQzmq({ session: 1, host: '' }, identityOfToken(old).nodeId)).toEqual(callerOf(fresh));
    expect(tokensOf(home)).toHaveLength(2);

    const newest = changeClient(home, 'shop', ending) ?? fresh;
    expect(callerOf(old)).toBeUndefined();
    expect(callerOf(newest)).toMatchObject({ client: 'shop' });
    expect(JSON.parse(readFileSync(clientsFile(home), 'utf8')).version).toBe(2);
  });

  it('are read from version 3, and a client has at most three', () => {
    const home = temporaryDirectory();
    writeFileSync(clientsFile(home), readFileSync(new URL('fixtures/clients-3/clients.json', import.meta.url)));
    expect(readClients(home)[0].oldTokens).toHaveLength(1);
    for (const _ of [2, 3]) changeClient(home, 'shop', OVERLAP);
    expect(() => changeClient(home, 'shop', OVERLAP)).toThrow(withCode('CLIENTS_FULL'));
  });
});
