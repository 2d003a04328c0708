/** The port for monitoring: metrics and probes without a token, and nothing that proposes or reads a record. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { PqError } from '../common/errors.ts';
import type { Log } from '../node/log.ts';
import { formatEndpoint } from '../qzmq/endpoint.ts';
import type { NodeService } from '../service/service.ts';
import { METRICS_TYPE, probe } from './pages.ts';

/** One more connection closes the oldest, so that idle strangers can neither keep out a probe nor take the store's file descriptors. */
export const MAX_METRICS_CONNECTIONS = 32;
const HOST = '127.0.0.1';

export interface MetricsOptions {
  readonly host?: string | undefined;
  /** 0 takes a free one. */
  readonly port: number;
  readonly log: Log;
}

export interface MetricsPort {
  /** Such as http://127.0.0.1:9464. */
  readonly url: string;
  /** Answers from this service from now on. */
  attach(service: NodeService | undefined): void;
  close(): Promise<void>;
}

/** Opens the port. Until {@link MetricsPort.attach}, only `/healthz` answers with 200. Throws `METRICS_LISTEN`. */
export async function openMetrics({ host = HOST, port, log }: MetricsOptions): Promise<MetricsPort> {
  let service: NodeService | undefined;
  const answer = async ({ method, url = '/' }: IncomingMessage): Promise<{ code: number; text: string }> => {
    const [path = '/'] = url.split('?');
    if (method !== 'GET' && method !== 'HEAD') return { code: 405, text: 'use GET\n' };
    const probed = probe(path === '/metrics' && service === undefined ? '/readyz' : url, () => service?.status());
    if (probed !== undefined) return probed;
    if (path === '/metrics') return { code: 200, text: await service!.metrics.text() };
    return { code: 404, text: 'this port has only /metrics, /healthz and /readyz\n' };
  };
  const server = createServer(async (request: IncomingMessage, response: ServerResponse) => {
    const { code, text } = await answer(request).catch((error: unknown) => {
      log({ level: 'error', code: 'METRICS_FAILED', message: `The metrics could not be read: ${error}` });
      return { code: 500, text: 'the node failed; its log says more\n' };
    });
    response.writeHead(code, { 'content-type': METRICS_TYPE, allow: 'GET, HEAD' }).end(text);
  });
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    if (sockets.size <= MAX_METRICS_CONNECTIONS) return;
    const [oldest] = sockets;
    sockets.delete(oldest!.destroy());
  });

  await once(server.listen(port, host), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const address = formatEndpoint({ host, port });
    const message = `Cannot serve metrics at ${address} (${cause.code}): set metricsListen to a free port at an address of this machine.`;
    throw new PqError('METRICS_LISTEN', message, { address }, cause);
  });
  // A connection that cannot be accepted is ignored: the scraper will try again.
  server.on('error', () => undefined);
  return {
    url: `http://${formatEndpoint({ host, port: (server.address() as AddressInfo).port })}`,
    attach: (opened) => {
      service = opened;
    },
    close: () => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      return closed;
    },
  };
}
