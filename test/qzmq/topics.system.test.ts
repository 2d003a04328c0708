import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { createIdentity, openQzmq, type QzmqMessage, type QzmqOptions } from '../../src/qzmq.ts';

const seedOf = (index: number) => new Uint8Array(32).fill(index);
const identities = [0, 1, 2].map((index) => createIdentity(seedOf(index)));
const members = identities.map(({ publicKey }) => publicKey);
const MIB = 1024 * 1024;

async function open(index: number, options: Partial<QzmqOptions> = {}) {
  const member = await openQzmq({
    identity: identities[index]!,
    members,
    network: 'test',
    listen: '127.0.0.1:0',
    ...options,
  });
  onTestFinished(() => member.close());
  return member;
}

async function pair() {
  const a = await open(0, { members: members.slice(0, 2) });
  const b = await open(1, { members: [`${members[0]}\n`], peers: [a.address] });
  await Promise.all([a.ready, b.ready]);
  return [a, b] as const;
}

it('a seed gives the same identity again, and an identity shows no secret', () => {
  expect(createIdentity(seedOf(0))).toEqual(identities[0]);
  expect(createIdentity()).not.toEqual(createIdentity());
  expect(inspect(identities[0], { showHidden: true })).toBe(inspect({ publicKey: members[0] }));
  for (const seed of [new Uint8Array(31), 'x'.repeat(32), null]) {
    expect(() => createIdentity(seed as Uint8Array)).toThrow(expect.objectContaining({ code: 'CRYPTO_SEED_SIZE' }));
  }
});

it('members that know one address find each other, and get the topics of their prefix with the sender', async () => {
  const a = await open(0);
  expect(await a.publish('nobody', new Uint8Array(1))).toBe(0);
  const [b, c] = [await open(1, { peers: [a.address] }), await open(2, { peers: [a.address] })];
  const subscriptions = [a.subscribe(), b.subscribe('größe.'), c.subscribe()];
  await c.ready;
  const bytes = Uint8Array.of(1);
  const published = [c.publish('', new Uint8Array(0)), c.publish('größe.😀', bytes)];
  bytes[0] = 2;
  expect(await Promise.all(published)).toEqual([2, 2]);
  await c.close();
  await Promise.all([a.close(), b.close()]);
  const second = { topic: 'größe.😀', bytes: Uint8Array.of(1), from: members[2] };
  expect(await Promise.all(subscriptions.map((each) => Array.fromAsync(each)))).toEqual([
    [{ topic: '', bytes: new Uint8Array(0), from: members[2] }, second],
    [second],
    [],
  ]);
});

it('publish waits for room and keeps the order, refuses beyond its bound, and close delivers the rest', async () => {
  const [a, b] = await pair();
  const topics: string[] = [];
  const reading = (async () => {
    for await (const { topic } of b.subscribe()) topics.push(topic);
  })();
  const calls = Array.from({ length: 30 }, (_, i) =>
    a.publish(String(i), new Uint8Array(MIB)).catch(({ code }) => code),
  );
  await a.close();
  await b.close();
  await reading;
  expect(await Promise.all(calls)).toEqual([...Array(22).fill(1), ...Array(8).fill('QZMQ_BUSY')]);
  expect(topics).toEqual(Array.from({ length: 22 }, (_, i) => String(i)));
});

it('a subscription that is not read keeps its first 16 MiB and then fails, while others go on', async () => {
  const [a, b] = await pair();
  const [slow, last] = [b.subscribe(), b.subscribe('last')];
  for (let i = 0; i < 20; i++) await a.publish('large', new Uint8Array(MIB));
  await a.publish('last', new Uint8Array(0));
  expect((await last.next()).value.topic).toBe('last');
  const read: QzmqMessage[] = [];
  const reading = (async () => {
    for await (const message of slow) read.push(message);
  })();
  await expect(reading).rejects.toMatchObject({ code: 'QZMQ_SLOW_SUBSCRIBER' });
  expect(read.length).toBe(15);
});

it('a member that starts again is found again', async () => {
  const [a, b] = await pair();
  await a.close();
  const again = await open(0, { members: members.slice(0, 2), listen: a.address, peers: [a.address] });
  const messages = again.subscribe();
  await again.ready;
  await b.ready;
  await b.publish('back', new Uint8Array(0));
  expect((await messages.next()).value.topic).toBe('back');
});

it('a closed member ends its waits and refuses calls', async () => {
  const a = await open(0);
  const [ready, next] = [a.ready, a.subscribe().next()];
  await a.close();
  expect(await next).toMatchObject({ done: true });
  for (const call of [() => ready, () => a.ready, () => a.publish('a', new Uint8Array(0)), async () => a.subscribe()]) {
    await expect(call()).rejects.toMatchObject({ code: 'QZMQ_CLOSED' });
  }
});

it("ZeroMQ's spelling of addresses works, and a wrong address is quoted as it was given", async () => {
  const a = await open(0, { members: members.slice(0, 2), listen: 'tcp://127.0.0.1:0' });
  const b = await open(1, { members: members.slice(0, 2), listen: 'tcp://127.0.0.1:*', peers: [`tcp://${a.address}`] });
  await Promise.all([a.ready, b.ready]);
  await expect(open(2, { listen: 'udp://127.0.0.1:0' })).rejects.toThrow('"udp://127.0.0.1:0"');
});

it('the warning about a member with another network names the options, and no validators', async () => {
  const warnings = [];
  const note = (warning) => warnings.push(warning);
  process.on('warning', note);
  onTestFinished(() => void process.off('warning', note));
  const a = await open(0);
  await open(1, { network: 'another', peers: [a.address] });
  const warning = () => warnings.find(({ code }) => code === 'QZMQ_NO_ANSWER')?.message;
  await expect.poll(warning, { timeout: 60_000 }).toMatch(/network.*members/);
  expect(warning()).toContain(a.address);
  expect(warning()).not.toMatch(/validator|genesis|epoch/);
});

it('wrong options and messages get a code', async () => {
  const a = await open(0);
  const wrong: [object, string][] = [
    [{ identity: { publicKey: members[0] } }, 'QZMQ_BAD_OPTION'],
    [{ members: identities }, 'QZMQ_BAD_OPTION'],
    [{ network: '' }, 'QZMQ_BAD_OPTION'],
    [{ listen: 5001 }, 'QZMQ_BAD_OPTION'],
    [{ peers: a.address }, 'QZMQ_BAD_OPTION'],
    [{ members: [members[2]!.slice(4)] }, 'QZMQ_BAD_MEMBER'],
    [{ members: Array.from({ length: 128 }, (_, i) => String(i)) }, 'QZMQ_BAD_MEMBER'],
    [{ peers: [`ipc://${a.address}`] }, 'QZMQ_BAD_ADDRESS'],
    [{ peers: ['tcp://127.0.0.1:0'] }, 'QZMQ_BAD_ADDRESS'],
    [{ listen: a.address }, 'QZMQ_PORT_IN_USE'],
  ];
  for (const [options, code] of wrong) await expect(open(1, options), code).rejects.toMatchObject({ code });
  await expect(open(1, { peer: [] })).rejects.toMatchObject({ code: 'CONFIG_UNKNOWN' });
  await expect(open(1, { peers: ['tcp://127.0.0.1:0'] })).rejects.toThrow('Only listen takes port 0');
  for (const [topic, bytes] of [
    ['é'.repeat(128), new Uint8Array(0)],
    ['\ud800', new Uint8Array(0)],
    ['a', 'text'],
  ]) {
    await expect(a.publish(topic as string, bytes as Uint8Array)).rejects.toMatchObject({ code: 'QZMQ_BAD_MESSAGE' });
  }
  await expect(a.publish('a', new Uint8Array(MIB + 1))).rejects.toMatchObject({ code: 'QZMQ_MESSAGE_SIZE' });
});
