/** Receives spans over OTLP and HTTP, as a collector does. test/examples/traces.system.test.ts uses a real one. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { onTestFinished, vi } from 'vitest';

/** The values of a protobuf message, as lists by field number. */
function fieldsOf(bytes) {
  const fields = {};
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
    const [number, type] = reader.tag();
    const read = { [WireType.Varint]: 'uint32', [WireType.Bit64]: 'fixed64', [WireType.Bit32]: 'fixed32' }[type];
    fields[number] ??= [];
    fields[number].push(read ? reader[read]() : Buffer.from(reader.bytes()));
  }
  return fields;
}

function attributesOf(pairs = []) {
  const entries = pairs.map(fieldsOf).map(({ 1: [key], 2: [any] }) => {
    const { 1: text, 3: number } = fieldsOf(any);
    return [String(key), text ? String(text[0]) : number?.[0]];
  });
  return Object.fromEntries(entries);
}

function spansIn(request) {
  return fieldsOf(request)[1].flatMap((bytes) => {
    const { 1: resource, 2: scopes } = fieldsOf(bytes);
    return scopes
      .flatMap((scope) => fieldsOf(scope)[2].map(fieldsOf))
      .map((span) => ({
        service: attributesOf(fieldsOf(resource[0])[1])['service.name'],
        sender: attributesOf(fieldsOf(resource[0])[1])['service.instance.id'],
        status: fieldsOf(span[15]?.[0] ?? Buffer.of())[3]?.[0] ?? 0,
        trace: span[1][0].toString('hex'),
        id: span[2][0].toString('hex'),
        parent: span[4]?.[0].toString('hex'),
        name: String(span[5][0]),
        start: span[7][0],
        end: span[8][0],
        ...attributesOf(span[9]),
      }));
  });
}

/** Starts the collector for one test, and names it in the environment. While `status` is 0, it never answers. With 206, its answer never ends. */
export async function startCollector() {
  const collector = { spans: [], bodies: [], headers: [], drips: [], status: 200, answer: undefined };
  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    collector.bodies.push(body);
    collector.headers.push(request.headers);
    if (collector.status === 200) collector.spans.push(...spansIn(body));
    if (collector.status === 206) {
      const dripping = setInterval(() => response.write('x'), 200);
      response.once('close', () => collector.drips.push(clearInterval(dripping)));
    } else if (collector.status !== 0) response.writeHead(collector.status).end(collector.answer);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://127.0.0.1:${server.address().port}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close().closeAllConnections();
  });
  return collector;
}
