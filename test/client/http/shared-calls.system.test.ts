import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { GRACE_MS } from '../../../src/client/http/http-node.ts';
import { Agent, type ConnectOptions, connect } from '../../../src/index.ts';
import { startTestNetwork, type TestNetwork } from '../../../src/testing.ts';

let network: TestNetwork;
let slow = Promise.withResolvers<void>();
const order = (key: string, amount = 1, kind = 'order') => ({ kind, key, data: { amount } });
const STATUS_CALL = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
const VETOED = { act: 'NO', cause: { code: 'VETO', rule: expect.any(String) } };
const YES = { act: 'YES', verified: true };

beforeAll(async () => {
  const agent = () => {
    const made = new Agent();
    made.configure({ timeoutPhase: 5000 });
    const judge = async ({ data }) => {
      if (data.amount === 7) await slow.promise;
      return { verdict: data.amount === 100 ? 'reject' : 'approve', weight: 1 } as const;
    };
    made.addModule('all', judge, ['order', 'loan']);
    return made;
  };
  const rules = { order: [{ when: 'amount > 1000', verdict: 'veto' }] } as const;
  network = await startTestNetwork({ consensus: 3, validators: 1, api: true, openMs: 10_000, agent, rules });
});
afterAll(() => network.stop());

type Relay = (method: string, send: () => Promise<Response>, host: string) => Promise<Response>;

/** A connection whose calls are listed and pass `relay`. Both of its URLs lead to the one node. */
async function watched(relay: Relay = (_, send) => send(), options: ConnectOptions = {}) {
  const calls = [];
  const connection = await connect(['http://first.test', 'http://second.test'], {
    genesis: network.genesis,
    failover: true,
    fetch: (url, init) => {
      const { host, pathname } = new URL(url);
      const method = pathname.split('/').at(-1)!;
      if (method !== 'Status') calls.push({ method, host, ...init.headers, ...JSON.parse(init.body!) });
      return relay(method, () => fetch(network.urls[0] + pathname, init), host);
    },
    ...options,
  });
  return { connection, calls };
}

test('records of one kind share a call, and get the outcomes and errors of single calls', async () => {
  const { connection, calls } = await watched();
  const records = [order('a'), order('b', 100), order('c', 5000), order('a', 2), order('a', 1, 'loan')];
  const expiryMs = Date.now() + 25_000;
  const endOf = (record) =>
    connection.propose(record, { expiryMs }).catch(({ code, message, data }) => ({ code, message, data }));
  const alone = [];
  for (const record of records) alone.push(await endOf(record));
  expect(alone).toMatchObject([YES, { act: 'NO' }, VETOED, { code: 'KEY_TAKEN' }, YES]);
  expect(alone[0]).not.toHaveProperty('proof');
  expect(calls.splice(0).map(({ method }) => method)).toEqual(records.map(() => 'Propose'));
  expect(await Promise.all(records.map(endOf))).toEqual(alone);
  expect(calls.map(({ method }) => method)).toEqual(['ProposeMany', 'Propose']);
});

test('a record with a key gets a new expiry after a long outage', async () => {
  const { connection, calls } = await watched((method, send) =>
    method === 'Propose' && calls.length === 1 ? Promise.reject(new TypeError('fetch failed')) : send(),
  );
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 26_000);
  onTestFinished(() => now.mockRestore());
  const answer = connection.propose(order('after an outage'), { timeout: 60_000 });
  now.mockRestore();
  expect(await answer).toMatchObject(YES);
  expect(Date.parse(calls[0].expireTime)).toBeLessThan(Date.now());
});

test('a call has at most 100 records', async () => {
  const { connection, calls } = await watched();
  const expiryMs = Date.now() + 25_000;
  const ids = await Promise.all(Array.from({ length: 102 }, (_, i) => connection.submit(order(`n${i}`), { expiryMs })));
  expect(calls.map(({ records }) => records.length)).toEqual([100, 2]);
  expect(await connection.get(ids[101], { timeout: 20_000 })).toMatchObject({ ...YES, key: 'n101' });
});

test('slow, aborted and impatient callers do not affect each other', async () => {
  const early = new AbortController();
  const late = new AbortController();
  const { connection, calls } = await watched((method, send) => {
    if (method === 'ProposeMany') late.abort('late');
    return send();
  });
  await connection.propose(order('fast'));
  slow = Promise.withResolvers();
  const expiryMs = Date.now() + 25_000;
  const propose = (record, options = {}) => connection.propose(record, { expiryMs, ...options }).catch((why) => why);
  const waiting = propose(order('slow', 7));
  const others = [
    propose(order('fast')),
    propose(order('early'), { signal: early.signal }),
    propose(order('late'), { signal: late.signal }),
    propose(order('impatient', 7), { timeout: 50 }),
  ];
  queueMicrotask(() => early.abort('early'));
  expect(await Promise.all(others)).toMatchObject([YES, 'early', 'late', { state: 'PENDING' }]);
  slow.resolve();
  expect(await waiting).toMatchObject({ ...YES, key: 'slow', expiryMs });
  expect(JSON.stringify(calls)).not.toContain('early');
});

test('records that are all slow stay in their one call', async () => {
  const { connection, calls } = await watched();
  slow = Promise.withResolvers();
  setTimeout(slow.resolve, 1500);
  const expiryMs = Date.now() + 25_000;
  const sent = ['s', 't'].map((key) => connection.propose(order(key, 7), { expiryMs }));
  expect(await Promise.all(sent)).toMatchObject([YES, YES]);
  expect(calls).toHaveLength(1);
});

test('a refused question about a taken record makes no second proposal', async () => {
  slow = Promise.withResolvers();
  const { connection, calls } = await watched(async (method, send) => {
    if (method !== 'Get') return send();
    slow.resolve();
    return Response.json({ message: 'NODE_BUSY: Too many calls wait.' }, { status: 429 });
  });
  const ends = [5000, 7, 7, 5000].map((amount) =>
    connection.propose({ kind: 'order', data: { amount } }).catch(({ code }) => code),
  );
  expect(await Promise.all(ends)).toMatchObject([VETOED, YES, YES, VETOED]);
  const proposals = calls.flatMap(({ salts, salt = [], expireTime }) =>
    [salts ?? salt].flat().map((each) => each + expireTime),
  );
  expect(new Set(proposals).size).toBe(4);
});

const APPROVED = { act: 'YES', accepted: true, decision: 'APPROVED' };

test.each([
  ['results in another order', ({ results }) => results.reverse()],
  ['a missing result', ({ results }) => results.pop()],
  ['an empty result', ({ results }) => results.fill(null)],
  ['a false approval', ({ results }) => Object.assign(results[1].proposal, APPROVED)],
  [
    "another record's path",
    ({ results: [yes, no] }) => Object.assign(no, yes, { proposal: { ...yes.proposal, id: no.id } }),
  ],
  ['a YES beside a true rejection', ({ results }) => Object.assign(results[1].proposal, { act: 'YES' })],
  ['a short path', ({ results }) => Object.assign(results[0], { path: 'AAAA' })],
  ['an unknown certificate', ({ results }) => Object.assign(results[0], { certificate: 'length' })],
  ['unreadable certificates', ({ certificates }) => certificates.fill('?')],
])('each caller gets its true answer although a node sends %s', async (_, forge) => {
  const { connection } = await watched(async (method, send, host) => {
    if (method !== 'ProposeMany' || host !== 'first.test') return send();
    const answer = await (await send()).json();
    forge(answer);
    return Response.json(answer);
  });
  const records = [order('good', 1, 'loan'), order('bad', 100, 'loan')];
  const outcomes = await Promise.all(records.map((record) => connection.propose(record)));
  expect(outcomes).toMatchObject([YES, { act: 'NO', verified: true }]);
});

test('an approval has the same fields from propose and from get', async () => {
  const { connection } = await watched();
  const { salt, expiryMs, ...proposed } = await connection.propose(order('same'));
  expect(proposed).toEqual(await connection.get(proposed.id));
});

test.each([{ key: 'other' }, { commit: '999999' }, { decideTime: '2020-01-01T00:00:00Z' }, { confidence: 0.1 }])(
  'an approval with the false field %j is refused',
  async (forged) => {
    const { connection } = await watched(async (method, send) =>
      method === 'Propose' ? Response.json({ ...(await (await send()).json()), ...forged }) : send(),
    );
    const proposed = connection.propose(order(JSON.stringify(forged)));
    await expect(proposed).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
  },
);

test('records go alone through a gateway that allows only Propose', async () => {
  const { connection } = await watched(async (method, send) =>
    method === 'ProposeMany' ? new Response('Forbidden', { status: 403 }) : send(),
  );
  expect(await Promise.all(['g', 'h'].map((key) => connection.propose(order(key))))).toMatchObject([YES, YES]);
});

test('each URL gets only its own token', async () => {
  const tokens = { 'http://second.test': 'two' };
  const { connection, calls } = await watched(undefined, { token: 'one', tokens, plainHttp: true });
  await expect(connection.get('ab'.repeat(32))).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });
  expect(calls).toMatchObject([
    { host: 'first.test', authorization: 'Bearer one' },
    { host: 'second.test', authorization: 'Bearer two' },
  ]);
  await expect(connect(network.urls, { tokens })).rejects.toMatchObject({ code: 'API_URL' });
});

const page = (status: number) => new Response('<html>An error page of a proxy</html>', { status });

test.each([429, 502, 503, 504])(
  "after a proxy's %i, a record without a key is sent again as the same proposal",
  async (status) => {
    const { connection, calls } = await watched(async (method, send) => {
      const response = await send();
      return method === 'Propose' && calls.length < 3 ? page(status) : response;
    });
    expect(await connection.propose({ kind: 'loan', data: { amount: 1 } })).toMatchObject(YES);
    expect(calls).toHaveLength(3);
    expect(new Set(calls.map(({ salt, expireTime }) => salt + expireTime)).size).toBe(1);
  },
);

test("after a proxy's 502, only a kind without a veto goes to the second URL", async () => {
  let failures = 3;
  const { connection, calls } = await watched(async (method, send, host) =>
    method === 'Propose' && host === 'first.test' && failures-- > 0 ? page(502) : send(),
  );
  expect(await connection.propose(order('plain after 502', 1, 'loan'))).toMatchObject(YES);
  expect(calls.splice(0).map(({ host }) => host)).toEqual(['first.test', 'second.test']);
  expect(await connection.propose(order('vetoed after 502'))).toMatchObject(YES);
  expect(calls.map(({ host }) => host)).toEqual(['first.test', 'first.test', 'first.test']);
});

test('records stay at the first URL while its rate limit hides the vetoes', async () => {
  const { connection, calls } = await watched(
    async (method, send, host) => (method === 'Status' && host === 'first.test' ? page(429) : send()),
    { failover: undefined },
  );
  expect(await connection.propose(order('hidden vetoes'))).toMatchObject(YES);
  expect(calls.map(({ host }) => host)).toEqual(['first.test']);
});

test("a vetoed record outlasts nginx's rate limit, which answers a new client with 503", async () => {
  let failures = 8;
  const { connection, calls } = await watched(
    async (_, send, host) => (host === 'first.test' && failures-- > 0 ? page(503) : send()),
    { failover: undefined },
  );
  await expect(connection.propose(order('behind 503', 5000))).resolves.toMatchObject({
    act: 'NO',
    cause: { code: 'VETO' },
  });
  expect(new Set(calls.map(({ host }) => host))).toEqual(new Set(['first.test']));
});

test('a kind stays at the first URL once any answer has shown that the vetoes have changed', async () => {
  const other = await startTestNetwork({ validators: 1, api: true, rules: { loan: [{ otherwise: 'approve' }] } });
  onTestFinished(() => other.stop());
  const withoutVetoes = (method) => fetch(`${other.urls[0]}/pq.v1.Decisions/${method}`, STATUS_CALL);
  let state = 'before the reload';
  const { connection, calls } = await watched(
    async (method, send, host) => {
      if (host === 'first.test' && state === 'down') return page(502);
      return method === 'Status' && state === 'before the reload' ? withoutVetoes(method) : send();
    },
    { genesis: undefined },
  );
  state = 'reloaded';
  await connection.listReviews();
  state = 'down';
  const sent = connection.propose(order('after a reload', 5000));
  await vi.waitFor(() => expect(calls.filter(({ method }) => method === 'Propose').length).toBeGreaterThan(2), 10_000);
  state = 'reloaded';
  await expect(sent).resolves.toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
  expect(new Set(calls.map(({ host }) => host))).toEqual(new Set(['first.test']));
});

test.for([
  ['is slow', (send) => delay(1500).then(send)],
  ['comes at once', (send) => send()],
  ['is hidden by a rate limit', async () => page(429)],
])('a client that has failed over applies a later veto if the status %s', async ([, status]) => {
  let isReloaded = false;
  let failures = 1;
  const { connection, calls } = await watched(async (method, send, host) => {
    if (host !== 'first.test') return send();
    if (method !== 'Status') return failures-- > 0 ? page(502) : send();
    if (isReloaded) return status(send);
    return Response.json({ ...(await (await send()).json()), vetoKinds: [] });
  });
  await connection.propose({ kind: 'order', data: { amount: 1 } });
  expect(calls.splice(0).map(({ host }) => host)).toEqual(['first.test', 'second.test']);
  isReloaded = true;
  expect(await connection.propose({ kind: 'order', data: { amount: 5000 } })).toMatchObject(VETOED);
  expect(calls.map(({ host }) => host)).toEqual(['first.test']);
});

test('only the first record waits for the status of a node that has fallen silent', async () => {
  let isSilent = false;
  const send = (url, init) => {
    const { host, pathname } = new URL(url);
    if (!isSilent || host !== 'first.test') return fetch(network.urls[0] + pathname, init);
    if (!pathname.endsWith('Status')) return Promise.resolve(page(504));
    return once(init.signal, 'abort').then(() => Promise.reject(init.signal.reason));
  };
  const { connection } = await watched(undefined, { fetch: send });
  isSilent = true;
  expect(await connection.propose(order('waits', 1, 'loan'))).toMatchObject(YES);
  const signal = AbortSignal.timeout(GRACE_MS - 500);
  expect(await connection.propose(order('does not wait', 1, 'loan'), { signal })).toMatchObject(YES);
});

test('a client asks for changed vetoes at once, so that other kinds can still fail over', async () => {
  let digest = 'before';
  let isDown = false;
  let statuses = 0;
  const { connection, calls } = await watched(async (method, send, host) => {
    if (host === 'first.test' && isDown) return page(502);
    const body = await (await send()).text();
    if (method === 'Status') statuses += 1;
    return new Response(body, { headers: { 'pq-vetoes': digest } });
  });
  digest = 'after';
  await connection.propose(order('shows the change', 1, 'loan'));
  await vi.waitFor(() => expect(statuses).toBe(2));
  isDown = true;
  expect(await connection.propose(order('fails over', 1, 'loan'))).toMatchObject(YES);
  expect(calls.at(-1).host).toBe('second.test');
});

test('the records of a refused call share a call again', async () => {
  let failures = 4;
  const { connection, calls } = await watched(async (method, send) =>
    method !== 'Status' && failures-- > 0 ? page(502) : send(),
  );
  const expiryMs = Date.now() + 25_000;
  const keys = Array.from({ length: 30 }, (_, i) => `together ${i}`);
  const outcomes = await Promise.all(keys.map((key) => connection.propose(order(key, 1, 'loan'), { expiryMs })));
  expect(outcomes).toMatchObject(keys.map(() => YES));
  expect(calls.length).toBeLessThan(12);
});

test('a record with a key gets a new expiry if a node that stood still refuses the first one', async () => {
  const { connection, calls } = await watched();
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 45_000 });
  const sent = connection.propose(order('after a freeze'));
  vi.useRealTimers();
  expect(await sent).toMatchObject(YES);
  expect(calls).toHaveLength(2);
});

test('a call that waits for nothing outlasts a short rate limit, and a wrong server fails at once', async () => {
  const answers = [];
  const { connection } = await watched(async (_, send) => answers.shift() ?? send());
  answers.push(page(503), page(429));
  expect(await connection.listReviews()).toMatchObject({ cases: [] });
  answers.push(page(501));
  await expect(connection.listReviews()).rejects.toMatchObject({ code: 'API_ANSWER' });
});

test("after a proxy's 413, an overload of one half leaves the other half with its proposals", async () => {
  const busy = Response.json({ message: 'NODE_BUSY: Too many calls wait.' }, { status: 429 });
  const answers = [page(413), undefined, busy];
  const { connection, calls } = await watched(
    async (method, send) => (method === 'ProposeMany' && answers.shift()) || send(),
  );
  const expiryMs = Date.now() + 25_000;
  const records = [1, 2, 3, 4].map((amount) => ({ kind: 'loan', data: { amount } }));
  const outcomes = await Promise.all(records.map((record) => connection.propose(record, { expiryMs })));
  expect(outcomes).toMatchObject([YES, YES, YES, YES]);
  const amounts = calls.flatMap((call) => call.records ?? call.record ?? []).map(({ data }) => data.amount);
  expect(amounts.toSorted()).toEqual([1, 1, 2, 2, 3, 3, 3, 4, 4, 4]);
});
