import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { Access } from '../../src/api/access/access.ts';
import { addClient, clientsFile, cookieOf, readClients, removeClient } from '../../src/api/access/clients-file.ts';
import { identityOfToken } from '../../src/client/token.ts';
import { temporaryDirectory } from '../node/temporary.ts';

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

  it.each(['', 'null', '{"version":2,"clients":[]}', '{"version":1,"clients":[{"name":"shop"}]}'])(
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
    expect(callers[0]).toMatchObject({ client: 'shop', roles: ['propose', 'read'] });
    expect(callers).toEqual(Array(3).fill(callers[0]));
  });
});
