/**
 * Calls with one JSON message in and one out, which are most of them. Connect serves them too, at three times the cost: `npm run bench:api`
 * compares the two. Paths, messages and errors are the same. Everything else (gRPC, streams, compression, binary) is left to Connect.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  create,
  type DescMessage,
  type DescMethod,
  fromJsonString,
  type Message,
  type MessageInitShape,
  toJson,
} from '@bufbuild/protobuf';
import { PqError } from '../errors.ts';
import type { CallContext, DecisionsService } from './decisions.ts';
import { Decisions } from './gen/pq/v1/pq_pb.ts';

type Call = (request: Message, context: CallContext) => Promise<MessageInitShape<DescMessage>>;

const PREFIX = `/${Decisions.typeName}/`;
const UTF8 = new TextDecoder('utf-8', { fatal: true });
const METHODS = new Map(Decisions.methods.map((method) => [method.name, method]));

/** The method of such a call; null for all other requests. */
export function jsonMethodOf({ method, headers, url = '' }: IncomingMessage): DescMethod | null {
  const isPlain = headers['content-encoding'] === undefined && headers['connect-timeout-ms'] === undefined;
  if (method !== 'POST' || !isPlain || !/^application\/json *(?:;|$)/.test(headers['content-type'] ?? '')) return null;
  const called = url.startsWith(PREFIX) ? METHODS.get(url.slice(PREFIX.length)) : undefined;
  return called?.methodKind === 'unary' ? called : null;
}

/** Rejects with the error to answer with. */
export async function serveJson(
  { input, output, localName }: DescMethod,
  service: DecisionsService,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => {
    if (!response.writableEnded) gone.abort();
  });
  const body = await bodyOf(request, response);
  // Refused while it was received.
  if (response.headersSent) return;
  const call = service[localName as 'get'].bind(service) as unknown as Call;
  const result = await call(read(input, jsonText(body)), { signal: gone.signal });
  const answer = `${JSON.stringify(toJson(output, create(output, result)))}\n`;
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': Buffer.byteLength(answer) });
  response.end(answer);
}

/** Never settles when the client goes away before the end: then nobody waits for an answer. */
function bodyOf(request: IncomingMessage, response: ServerResponse): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const parts: Buffer[] = [];
  request.on('data', (part: Buffer) => {
    if (!response.headersSent) parts.push(part);
  });
  request.once('end', () => resolve(Buffer.concat(parts))).resume();
  return promise;
}

/** Throws `API_JSON` for other bytes than UTF-8. With replaced characters, two different keys could become one. */
export function jsonText(bytes: Uint8Array): string {
  try {
    return UTF8.decode(bytes);
  } catch (cause) {
    throw new PqError('API_JSON', 'The message is not UTF-8 text: encode it as UTF-8.', {}, cause);
  }
}

/** The JSON form of these types is not obvious, and the library's messages do not say it. */
const JSON_FORMS = {
  'pq.v1.ProposeRequest': 'the whole is like {"record": {"kind": "loan", "data": {"amount": 5000}}, "wait": "10s"}',
  'google.protobuf.Duration': 'a time such as "wait" is a text with the unit s, such as "10s"',
  'google.protobuf.Struct': '"data" is a JSON object, such as {"amount": 5000}',
  'google.protobuf.Timestamp': 'a moment such as "expireTime" is a text such as "2026-01-31T12:00:00Z"',
} as const;

function read(input: DescMessage, text: string): Message {
  try {
    return fromJsonString(input, text);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    const form = Object.entries(JSON_FORMS).find(([type]) => message.includes(type))?.[1];
    throw new PqError('API_JSON', form === undefined ? message : `${message}: ${form}`);
  }
}
