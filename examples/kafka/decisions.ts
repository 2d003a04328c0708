/** Writes each decision exactly once: decisions and their cursor share one transaction. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import {
  Admin,
  type BaseOptions,
  Consumer,
  FetchIsolationLevels,
  type MessageToProduce,
  Producer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import type { Connection, FinalOutcome } from 'photon-quasar/connect';
import { batchesOf, MAX_BATCH, sendsOf } from './batches.ts';
import { hasCompeted, isUnjudged } from './records.ts';

type TextMessage = MessageToProduce<string, string, string, string>;

interface Step {
  readonly cursor: string;
  readonly messages: TextMessage[];
}

export async function writeDecisions(network: Connection, kafka: BaseOptions, kind: string): Promise<void> {
  const { chainId } = await network.status();
  const cursors = { topic: `${kind}.cursor`, partition: 0 };
  await createCompacted(kafka, cursors.topic);
  const producer = new Producer({
    ...kafka,
    serializers: stringSerializers,
    idempotent: true,
    // The fixed id shuts out an earlier copy of the relay, and aborts its open transaction.
    transactionalId: kafka.clientId,
    // With this client's defaults, a restart can get PRODUCER_FENCED for ever.
    producerId: -1n,
    producerEpoch: -1,
  });

  async function commit(messages: TextMessage[]): Promise<void> {
    const transaction = await producer.beginTransaction();
    for (const part of sendsOf(messages)) await transaction.send({ messages: part });
    await transaction.commit();
  }

  const marker = randomUUID();
  await commit([{ ...cursors, key: 'marker', value: marker }]);
  const after = await cursorBefore(marker, kafka, cursors.topic, chainId);
  console.log(`Following after ${after}.`);
  for await (const steps of batchesOf<Step>(stepsAfter(after, network, kind))) {
    const cursor = { ...cursors, key: chainId, value: steps.at(-1)!.cursor };
    await commit([...steps.flatMap((step) => step.messages), cursor]);
  }
}

function stepsAfter(after: string, network: Connection, kind: string): PassThrough {
  const steps = new PassThrough({ objectMode: true, highWaterMark: MAX_BATCH });

  async function add(cursor: string, messages: TextMessage[] = []): Promise<void> {
    if (!steps.write({ cursor, messages })) await once(steps, 'drain');
  }

  async function fill(): Promise<void> {
    const onRetry = ({ message }: Error): void => console.error(message);
    const outcomes = network.follow({ after, kind, votes: true, onProgress: add, onRetry, onWarning: console.error });
    for await (const outcome of outcomes) {
      const messages = messagesOf(outcome, kind);
      // The stream has no causes.
      const isRepeated = messages.length > 0 && outcome.act === 'NO' && hasCompeted(await network.get(outcome.id));
      await add(outcome.cursor, isRepeated ? [] : messages);
    }
    steps.end();
  }

  fill().catch((error) => steps.destroy(error));
  return steps;
}

function messagesOf(outcome: FinalOutcome, kind: string): TextMessage[] {
  const { id, act, verified, decision, reason, cursor, winner } = outcome;
  // For a masked kind, `key` and `record` are those that the other members got.
  const key = outcome.plainKey ?? outcome.key;
  const record = outcome.plain?.record ?? outcome.record;
  if (act !== 'YES' && (act === 'NOT_YET' || winner !== undefined || isUnjudged(outcome))) return [];
  const value = JSON.stringify({ id, act, verified, decision, reason, cursor, data: record?.data });
  return [{ topic: `${kind}.decisions`, ...(key !== undefined && { key }), value }];
}

/** Only the marker shows that a reader has seen all earlier transactions. */
async function cursorBefore(marker: string, kafka: BaseOptions, topic: string, chainId: string): Promise<string> {
  const consumer = new Consumer({
    ...kafka,
    groupId: `${kafka.clientId}-${marker}`,
    deserializers: stringDeserializers,
  });
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'earliest',
    isolationLevel: FetchIsolationLevels.READ_COMMITTED,
    autocommit: false,
    maxWaitTime: 100,
  });
  let cursor = '0';
  try {
    for await (const { key, value } of stream) {
      if (value === marker) return cursor;
      if (key === chainId) cursor = value;
    }
  } finally {
    await consumer.close(true);
  }
  throw new Error(`${topic} has ended before its marker: start the relay again.`);
}

/** Without compaction, Kafka would delete an old cursor, and all decisions would come again. */
async function createCompacted(kafka: BaseOptions, topic: string): Promise<void> {
  const admin = new Admin(kafka);
  if (!(await admin.listTopics()).includes(topic)) {
    const configs = [{ name: 'cleanup.policy', value: 'compact' }];
    await admin.createTopics({ topics: [topic], partitions: 1, replicas: -1, configs });
  }
  await admin.close();
}
