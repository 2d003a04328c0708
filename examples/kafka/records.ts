/** Proposes each message at least once. The message's key is the record's key, so a repeat is harmless. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type BaseOptions,
  Consumer,
  FetchIsolationLevels,
  type Message,
  ProduceAcks,
  Producer,
} from '@platformatic/kafka';
import { type Connection, isPqError, type JsonRecord, type Outcome, PqError } from 'photon-quasar/connect';
import { batchesOf, sendsOf } from './batches.ts';

const PAUSE_MS = 1000;
const MAX_PAUSE_MS = 60_000;
const PARTITIONS_CHECK_MS = 5000;
/** These codes concern one record. Any other lasting error, such as a wrong token, must not empty the topic. */
const REFUSALS = /^(?:RECORD_\w+|API_BIG|KEY_TAKEN|KIND_UNJUDGED|VETO_UNKNOWN|COMPETING)$/;
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export async function proposeRecords(network: Connection, kafka: BaseOptions, kind: string): Promise<void> {
  const producer = new Producer({ ...kafka, acks: ProduceAcks.ALL });
  // With a fixed instance id, a restart need not wait until the group misses the earlier process.
  const consumer = new Consumer({ ...kafka, groupId: kafka.clientId, groupInstanceId: kafka.clientId });
  const topic = `${kind}.records`;
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'committed',
    fallbackMode: 'earliest',
    isolationLevel: FetchIsolationLevels.READ_COMMITTED,
    autocommit: false,
  });

  async function handle(message: Message): Promise<void> {
    try {
      await proposeUntilDone(network, recordOf(message, kind), message);
    } catch (error) {
      if (!isPqError(error) || !REFUSALS.test(error.code)) throw error;
      const { key, partition, offset } = message;
      const refusal = JSON.stringify({ code: error.code, message: error.message, partition, offset: String(offset) });
      await producer.send({ messages: [{ topic: `${kind}.refused`, key, value: Buffer.from(refusal) }] });
    }
  }

  async function handleAll(): Promise<void> {
    for await (const batch of batchesOf<Message>(stream)) {
      // A node that got a hundred large records at once would refuse most of them, again and again.
      for (const part of sendsOf(batch)) await Promise.all(part.map(handle));
      const lastOfPartitions = new Map(batch.map((message) => [message.partition, message]));
      for (const message of lastOfPartitions.values()) await message.commit();
    }
  }

  await Promise.race([handleAll(), watchPartitions(consumer, topic)]);
}

/** Throws when the topic has more partitions than the consumer reads. This client does not notice added ones by itself. */
async function watchPartitions(consumer: Consumer, topic: string): Promise<never> {
  for (;;) {
    await sleep(PARTITIONS_CHECK_MS);
    const { topics } = await consumer.metadata({ topics: [topic], forceUpdate: true });
    const count = topics.get(topic)?.partitionsCount ?? 0;
    const assigned = consumer.assignments?.find((each) => each.topic === topic)?.partitions.length;
    if (assigned === undefined || assigned >= count) continue;
    // With a fixed instance id, a mere restart would get the old assignment again.
    await consumer.joinGroup({});
    throw new Error(`${topic} has ${count} partitions now: start the relay again.`);
  }
}

/** This NO is not the end: the record was not judged, and is sent again. */
export function isUnjudged({ reason }: Outcome): boolean {
  return reason === 'TIMEOUT' || reason === 'EPOCH';
}

/** This NO does not stand either. The client has repeated the record until its timeout. */
export function hasCompeted({ act, cause }: Outcome): boolean {
  return act === 'NO' && cause?.code === 'COMPETING';
}

function recordOf({ key, value }: Message, kind: string): JsonRecord {
  if (!key?.length) throw new PqError('RECORD_KEY', 'Give each message a key, or it could be approved twice.');
  try {
    return { kind, key: utf8.decode(key), data: JSON.parse(utf8.decode(value)) };
  } catch {
    throw new PqError('RECORD_JSON', 'Send the key as UTF-8, and the value as a JSON object in UTF-8.');
  }
}

/** An open review counts as done, because its answer comes with the stream of decisions. */
async function proposeUntilDone(
  network: Connection,
  record: JsonRecord,
  { partition, offset }: Message,
): Promise<void> {
  for (;;) {
    let retryMs: number | undefined;
    let cause: string;
    try {
      const outcome = await network.propose(record);
      // A vetoed record never comes with the stream of decisions.
      if (outcome.decision === 'REFUSED') throw new PqError('RECORD_VETOED', outcome.cause!.message!);
      if (hasCompeted(outcome))
        throw new PqError('COMPETING', 'Undecided records use up its limit: send it again later.');
      retryMs = outcome.review?.retryMs;
      if (outcome.state === 'FINAL' && !isUnjudged(outcome) && retryMs === undefined) return;
      cause = outcome.problem ?? outcome.review?.state ?? outcome.reason ?? outcome.state;
    } catch (error) {
      if (!isPqError(error) || !isPassing(error)) throw error;
      cause = error.code;
    }
    console.error(`Offset ${offset} of partition ${partition} will be sent again after ${cause}.`);
    await sleep(Math.min(Math.max((retryMs ?? 0) - Date.now(), PAUSE_MS), MAX_PAUSE_MS));
  }
}

function isPassing({ code, data }: PqError): boolean {
  // Only a refusal for a lack of room names its rule. It can last as long as a review, and must not hold up other customers.
  if (code === 'VETO_UNKNOWN' && data.rule !== undefined) return false;
  // A record can expire on its way to a busy node.
  return code === 'API_UNREACHABLE' || code === 'PROPOSAL_EXPIRED' || data.status === 429 || Number(data.status) >= 500;
}
