/** The standard health service of gRPC. Like `/readyz`, it needs no token. */
import { setTimeout as delay } from 'node:timers/promises';
import { Code, ConnectError } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { parseUserJson } from '../common/json.ts';
import { Health, HealthCheckResponse_ServingStatus as Status } from './gen/grpc/health/v1/health_pb.ts';
import { Decisions } from './gen/pq/v1/pq_pb.ts';
import type { Handler } from './listener.ts';
import { jsonText } from './request-json.ts';

export const HEALTH_PATHS: readonly string[] = Health.methods.map(({ name }) => `/${Health.typeName}/${name}`);

const MAX_MESSAGE_BYTES = 1024;
const MAX_WATCHERS = 1024;
const LOOK_MS = 500;
/** Connect gets the name `service` without escapes. */
const JSON_OPTIONS = {
  ignoreUnknownFields: true,
  textDecoder: { decode: (bytes: Uint8Array): string => JSON.stringify(parseUserJson(jsonText(bytes))) },
};

/** `stopping` ends the streams. */
export function healthHandler(isReady: () => boolean, stopping: AbortSignal): Handler {
  let watchers = 0;
  const statusOf = (service: string): Status => {
    if (service !== '' && service !== Decisions.typeName) return Status.SERVICE_UNKNOWN;
    return !stopping.aborted && isReady() ? Status.SERVING : Status.NOT_SERVING;
  };
  return connectNodeAdapter({
    readMaxBytes: MAX_MESSAGE_BYTES,
    jsonOptions: JSON_OPTIONS,
    routes: (router) =>
      router.service(Health, {
        check({ service }) {
          const status = statusOf(service);
          if (status !== Status.SERVICE_UNKNOWN) return { status };
          throw new ConnectError(`The only service is ${Decisions.typeName}.`, Code.NotFound);
        },
        async *watch({ service }, { signal }) {
          if (watchers >= MAX_WATCHERS) throw new ConnectError('Too many watch: call Check.', Code.ResourceExhausted);
          watchers += 1;
          try {
            for (let sent: Status | undefined; !signal.aborted; await delay(LOOK_MS)) {
              const status = statusOf(service);
              if (status !== sent) yield { status };
              sent = status;
              if (stopping.aborted) return;
            }
          } finally {
            watchers -= 1;
          }
        },
      }),
  });
}
