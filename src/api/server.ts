import type { IncomingMessage, ServerResponse } from 'node:http';
import { type DescMessage, fromBinary, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { type Empty, EmptySchema } from '@bufbuild/protobuf/wkt';
import type { ConnectRouter, ServiceImpl } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { PqError } from '../errors.ts';
import type { Log } from '../node/log.ts';
import { DecisionsService } from './decisions.ts';
import type { Desk } from './desk.ts';
import { Door, type DoorOptions } from './door.ts';
import { Decisions } from './gen/pq/v1/pq_pb.ts';
import { jsonMethodOf, jsonText, serveJson } from './json-calls.ts';
import { MAX_REQUEST_BYTES } from './limits.ts';
import { type Handler, listen } from './listener.ts';
import { servePageFile } from './page/files.ts';
import { viewOf } from './page/view.ts';
import { PAGES, probe } from './pages.ts';
import { refuse, toConnectError } from './problems.ts';
import { ReceivedBytes } from './received-bytes.ts';

export interface ApiOptions extends Partial<DoorOptions> {
  /** 0 takes a free one. */
  readonly port: number;
  /** Gets the errors that no client has caused. */
  readonly log: Log;
}

export interface Api {
  /** Such as http://127.0.0.1:8101. */
  readonly url: string;
  readonly port: number;
  /** Answers from this desk from now on. The API closes when the desk's node stops. */
  attach(desk: Desk): void;
  /** Answers waiting calls with what is known, ends streams, and closes. */
  close(): Promise<void>;
}

const HOST = '127.0.0.1';
const BINARY_TYPE = /^application\/(?:grpc|grpc-web|(?:[a-z-]+\+)?proto)$/i;
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The larger units of the header `grpc-timeout`. */
const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000 };

/**
 * Opens the port of the API. Open it before the node starts, so that a port in use or a missing token stops nothing that runs; until
 * {@link Api.attach} calls are refused with `NODE_STARTING`. Throws `API_PORT…`, the codes of {@link Door}, and errors of the system.
 */
export async function openApi({ host = HOST, port, token, origins, log }: ApiOptions): Promise<Api> {
  // Programs in JavaScript may pass a text from the environment, and Node.js would choose another port.
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    const message = `The port of the API is a whole number from 0 to 65535, not ${JSON.stringify(port)}.`;
    throw new PqError('API_PORT_NUMBER', message, { port });
  }
  const door = new Door({ host, token, origins });
  const stopping = new AbortController();
  let desk: Desk | undefined;
  const deskNow = (): Desk => {
    if (stopping.signal.aborted) throw new PqError('NODE_STOPPED', 'This node is stopping: ask another.');
    if (desk === undefined) throw new PqError('NODE_STARTING', 'This node is starting: ask again soon.');
    return desk;
  };
  const service = new DecisionsService(deskNow, stopping.signal);
  const connect = connectHandler(service, log);
  const received = new ReceivedBytes();

  const serve = async (request: IncomingMessage, response: ServerResponse, fail: (error: unknown) => void) => {
    const [path = '/'] = (request.url ?? '/').split('?');
    const probed = probe(path, () => desk?.status());
    if (probed !== undefined) {
      response.writeHead(probed.code, { 'content-type': 'text/plain; charset=utf-8' });
      return void response.end(probed.text);
    }
    if (servePageFile(path, request, response) || door.admit(request, response)) return;
    if (request.method === 'POST' && path === '/v1/session') return door.giveSession(request, response);
    const page = request.method === 'GET' ? PAGES.get(path) : undefined;
    if (request.method === 'GET' && path.startsWith(`/${Decisions.typeName}/`) && !request.url?.includes('?')) {
      throw new PqError('API_METHOD', 'Send the message as JSON in a POST request, such as {"id": "…"}.');
    }
    if (page !== undefined) return page({ desk: deskNow(), request, response, stopping: stopping.signal });
    dropFarDeadline(request);
    const method = jsonMethodOf(request);
    received.watch(request, response, method === null ? () => response.destroy() : fail);
    return method === null ? connect(request, response) : serveJson(method, service, request, response);
  };
  const handle: Handler = (request, response) => {
    const fail = (error: unknown): void => refuse(request, response, toConnectError(error, log));
    serve(request, response, fail).catch(fail);
  };

  const listener = await listen(host, port, handle).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EADDRINUSE') throw error;
    throw new PqError('API_PORT', `Port ${port} of the API is in use: choose another one, or end what listens there.`, {
      port,
    });
  });
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    stopping.abort();
    closed ??= listener.close();
    return closed;
  };
  const attach = (opened: Desk): void => {
    desk = opened;
    viewOf(opened);
    void opened.stopping.then(close);
  };
  const name = host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
  return { url: `http://${name}:${listener.port}`, port: listener.port, attach, close };
}

/** gRPC, gRPC-Web, and the Connect calls that {@link serveJson} does not serve. */
function connectHandler(service: DecisionsService, log: Log): Handler {
  const failed = (error: unknown): never => {
    throw toConnectError(error, log);
  };
  const implementation: ServiceImpl<typeof Decisions> = {
    propose: (request, context) => service.propose(request, context).catch(failed),
    proposeMany: (request) => service.proposeMany(request).catch(failed),
    get: (request, context) => service.get(request, context).catch(failed),
    status: (request) => service.status(request).catch(failed),
    report: (request) => service.report(request).catch(failed),
    sharedModel: (request) => service.sharedModel(request).catch(failed),
    epochs: (request) => service.epochs(request).catch(failed),
    async *watch(request, context) {
      try {
        yield* service.watch(request, context);
      } catch (error) {
        failed(error);
      }
    },
  };
  const unknownPath = new PqError(
    'API_PATH',
    'There is nothing here: POST to /pq.v1.Decisions/Propose, or see docs/api.md.',
  );
  const decode = (bytes: Uint8Array): string => {
    try {
      return jsonText(bytes);
    } catch (error) {
      return failed(error);
    }
  };
  const jsonOptions = { ignoreUnknownFields: false, textDecoder: { decode } };
  const handlerOf = (routes: (router: ConnectRouter) => void): Handler =>
    connectNodeAdapter({
      routes,
      fallback: (request, response) =>
        refuse(request as IncomingMessage, response as ServerResponse, toConnectError(unknownPath, log)),
      readMaxBytes: MAX_REQUEST_BYTES,
      jsonOptions,
    });
  const typed = handlerOf((router) => router.service(Decisions, implementation));
  // Connect calls a binary message that it cannot read an internal error. As `Empty`, a message reaches our code with its fields unread.
  const binary = handlerOf((router) => {
    // The types are those of `Get`, but every method takes one message.
    for (const method of Decisions.methods as (typeof Decisions.method.get)[]) {
      const call = implementation[method.localName as 'get'];
      router.rpc({ ...method, input: EmptySchema }, (unread, context) =>
        call(readBinary(method.input, unread, log), context),
      );
    }
  });
  return (request, response) =>
    (BINARY_TYPE.test(request.headers['content-type'] ?? '') ? binary : typed)(request, response);
}

function readBinary<Input extends DescMessage>(input: Input, unread: Empty, log: Log): MessageShape<Input> {
  try {
    return fromBinary(input, toBinary(EmptySchema, unread));
  } catch (cause) {
    const message = `The message is no ${input.name} with UTF-8 texts: encode it by pq.proto, and its texts as UTF-8.`;
    throw toConnectError(new PqError('API_JSON', message, {}, cause), log);
  }
}

/** A timer cannot wait so long, and would end the call at once. */
function dropFarDeadline({ headers }: IncomingMessage): void {
  const [, amount, unit = ''] = /^(\d+)([HMS])$/.exec(String(headers['grpc-timeout'])) ?? [];
  if (Number(amount) * (UNIT_MS[unit] ?? 0) > MAX_TIMER_MS) delete headers['grpc-timeout'];
  if (Number(headers['connect-timeout-ms']) > MAX_TIMER_MS) delete headers['connect-timeout-ms'];
}
