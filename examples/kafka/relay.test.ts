import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  Admin,
  Consumer,
  FetchIsolationLevels,
  Producer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import { connect } from 'photon-quasar/connect';
import { blockAt } from '../blocks/blocks.ts';
import { freeAddress, Service, startBroker, startValidator } from './local-services.ts';

const WAVE = 60;
const MAX_WAIT_MS = 180_000;
const NOW = new Date().toISOString();

function order(key: string, amount: number, time = NOW): { key: string; value: string } {
  return { key, value: JSON.stringify({ card: key, amount, time }) };
}

async function eventually<Value>(attempt: () => Value | Promise<Value>): Promise<Value> {
  const endMs = Date.now() + MAX_WAIT_MS;
  for (let pauseMs = 20; ; pauseMs *= 1.2) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > endMs) throw error;
    }
    await sleep(Math.min(pauseMs, 1000));
  }
}

async function startServices(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'pq-kafka-'));
  const services: Service[] = [];
  t.after(async () => {
    for (const service of services) {
      await service.stop();
      if (!t.passed) console.error(service.output.slice(-4000));
    }
    rmSync(folder, { recursive: true });
  });
  const address = await freeAddress();
  const broker = await startBroker(folder, address);
  services.push(broker);
  const api = await freeAddress();
  const { validator, token } = await startValidator(folder, api);
  services.push(validator);

  const kafka = { clientId: 'test', bootstrapBrokers: [address] };
  const admin = new Admin(kafka);
  await eventually(() => admin.listTopics());
  await admin.createTopics({ topics: ['order.records', 'order.decisions', 'order.refused'], partitions: 3 });
  const network = await eventually(() => connect(`http://${api}`, { token }));
  await eventually(async () => assert.deepEqual((await network.listReviews()).kinds, ['order']));

  function startRelay() {
    const args = [join(import.meta.dirname, 'relay.ts'), 'order', address, `http://${api}`, 'genesis.json'];
    const relay = new Service(process.execPath, args, folder, { PQ_TOKEN: token });
    services.push(relay);
    const starts = (): number => relay.output.split('Following after').length - 1;
    return { relay, starts };
  }

  return { broker, validator, kafka, admin, network, startRelay };
}

test('the relay takes a backlog of 150 large records without a restart', { timeout: 600_000 }, async (t) => {
  const { kafka, startRelay } = await startServices(t);
  const producer = new Producer({ ...kafka, serializers: stringSerializers });
  const keys = Array.from({ length: 150 }, (_, number) => `large-${number}`);
  for (const key of keys) {
    const { transactions } = blockAt(1, key === 'large-70' ? 970 : 150);
    const value = JSON.stringify({ card: key, amount: 1, time: NOW, transactions });
    await eventually(() => producer.send({ messages: [{ topic: 'order.records', key, value }] }));
  }
  const { starts } = startRelay();
  const consumer = new Consumer({ ...kafka, groupId: 'test', deserializers: stringDeserializers, retries: 60 });
  const stream = await consumer.consume({
    topics: ['order.decisions'],
    mode: 'earliest',
    isolationLevel: FetchIsolationLevels.READ_COMMITTED,
    autocommit: false,
    maxWaitTime: 200,
  });
  const answers: string[] = [];
  stream.on('data', ({ value }) => {
    const { act, data } = JSON.parse(value);
    answers.push(`${data.card} ${act}`);
  });
  for (const count of keys.keys()) await eventually(() => assert.ok(answers.length > count || starts() > 1));
  await consumer.close(true);
  assert.equal(starts(), 1);
  assert.deepEqual(answers.sort(), keys.map((key) => `${key} YES`).sort());
});

test('each key gets its decision once, although relay, validator and broker are killed and a partition is added', {
  timeout: 600_000,
}, async (t) => {
  const { broker, validator, kafka, admin, network, startRelay } = await startServices(t);
  const { relay, starts } = startRelay();

  const producer = new Producer({ ...kafka, serializers: stringSerializers });
  async function send(messages: { key?: string; value?: string; partition?: number }[]): Promise<void> {
    await eventually(() => producer.send({ messages: messages.map((each) => ({ topic: 'order.records', ...each })) }));
  }

  /** Another copy of the relay takes over, and dies inside a transaction. */
  async function takeOver(): Promise<void> {
    const identity = { transactionalId: 'pq-relay-order', idempotent: true, producerId: -1n, producerEpoch: -1 };
    const transaction = await new Producer({
      ...kafka,
      ...identity,
      serializers: stringSerializers,
    }).beginTransaction();
    const cursor = { topic: 'order.cursor', key: (await network.status()).chainId, value: '0' };
    await transaction.send({ messages: [cursor, { topic: 'order.decisions', key: 'aborted', value: '{}' }] });
  }

  await send([
    { key: 'unreadable', value: '{' },
    { key: 'tombstone' },
    { key: 'list', value: '[]' },
    { value: '{}' },
    order('late', 1, '2020-01-01T00:00:00Z'),
    order('vetoed', 2000),
  ]);
  const wanted: Record<string, string[]> = {};
  const faults = [relay, { kill: takeOver }, validator, broker];
  let leastStarts = 1;
  for (const [wave, fault] of faults.entries()) {
    const amounts = [100, 100, 200, ...Array<number>(WAVE - 3).fill(1)];
    const orders = amounts.map((amount, number) => order(`${wave}-${number}`, amount));
    for (const [number, { key }] of orders.entries()) wanted[key] = [number === 1 || number === 2 ? 'NO' : 'YES'];
    await send(orders.slice(0, 10));
    await eventually(() => assert.ok(starts() >= leastStarts));
    await send(orders);
    await eventually(() => network.get({ kind: 'order', key: `${wave}-10` }));
    if (fault !== validator) leastStarts = starts() + 1;
    await fault.kill();
  }
  for (const wave of faults.keys()) {
    for (const [number, answer] of (['APPROVE', 'REJECT'] as const).entries()) {
      await eventually(async () => {
        const { id } = await network.get({ kind: 'order', key: `${wave}-${number}` });
        await network.answerReview(id, answer);
      });
    }
  }
  await send([order('0-5', 2)]);

  const acts: Record<string, string[]> = {};
  const refused: Record<string, string> = {};
  const consumer = new Consumer({ ...kafka, groupId: 'test', deserializers: stringDeserializers, retries: 60 });
  const stream = await consumer.consume({
    topics: ['order.decisions', 'order.refused'],
    mode: 'earliest',
    isolationLevel: FetchIsolationLevels.READ_COMMITTED,
    autocommit: false,
    maxWaitTime: 200,
  });
  stream.on('data', ({ topic, key, value }) => {
    const { code, act, verified, data } = JSON.parse(value);
    if (topic === 'order.refused') refused[key || 'keyless'] = code;
    else acts[key] = [...(acts[key] ?? []), verified && data.card === key ? act : value];
  });
  await eventually(() => assert.ok(Object.keys(wanted).every((key) => key in acts) && '0-5' in refused));

  await admin.createPartitions({ topics: [{ name: 'order.records', count: 4, assignments: null }] });
  await producer.metadata({ topics: ['order.records'], forceUpdate: true });
  wanted.added = ['YES'];
  await send([{ ...order('added', 1), partition: 3 }]);
  await eventually(() => assert.ok('added' in acts));

  // These keys reach all partitions, so any repeated decision comes before one of theirs.
  const last = Array.from({ length: 20 }, (_, number) => order(`last-${number}`, 1));
  for (const { key } of last) wanted[key] = ['YES'];
  await send(last);
  await eventually(() => assert.ok(last.every(({ key }) => key in acts)));
  await consumer.close(true);
  assert.deepEqual(acts, wanted);
  assert.deepEqual(refused, {
    unreadable: 'RECORD_JSON',
    tombstone: 'RECORD_JSON',
    list: 'RECORD_VALUE',
    keyless: 'RECORD_KEY',
    late: 'VETO_UNKNOWN',
    vetoed: 'RECORD_VETOED',
    '0-5': 'KEY_TAKEN',
  });
});
