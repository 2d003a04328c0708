/**
 * Sends spans to an OpenTelemetry collector. Its address, the headers, the service name and the sampler come from the variables `OTEL_…`.
 *
 * Up to 4 096 spans wait for the collector, which always has two seconds to answer. Otherwise spans are dropped, and the log warns once
 * with `TRACES_LOST`.
 */
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { globalAgent, Agent as HttpsAgent } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Tracer } from '@opentelemetry/api';
import { getStringFromEnv } from '@opentelemetry/core';
import { OTLPExporterBase } from '@opentelemetry/otlp-exporter-base';
import { convertLegacyHttpOptions, createOtlpHttpExportDelegate } from '@opentelemetry/otlp-exporter-base/node-http';
import { ProtobufTraceSerializer, TraceExporterMetricsHelper } from '@opentelemetry/otlp-transformer';
import { detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import { BatchSpanProcessor, type SpanExporter, type SpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import type { Log } from '../../node/log.ts';
import { samplerFromEnv } from './sampler.ts';

/** Spans that wait for the collector. Further ones are dropped. */
export const MAX_QUEUED_SPANS = 4096;
/** The time for one export with its retries, and so the longest delay of a stop. Milliseconds. */
const EXPORT_MS = 2000;
const EXPORT_EVERY_MS = 1000;
const NAME = 'photon-quasar';
const TOO_SLOW =
  'The collector is too slow, so traces are dropped. Decisions go on. Sample fewer with OTEL_TRACES_SAMPLER.';
const REJECTED = 'The collector rejects some spans, so they are lost. Decisions go on. Check its log and its limits.';

type AgentOf = (protocol: string) => HttpAgent;

export interface Collector {
  readonly tracer: Tracer;
  /** Sends the waiting spans. It never rejects. */
  close(): Promise<void>;
}

/**
 * Spans wait until `sender` has a name. Throws the system's error if a file of `OTEL_EXPORTER_OTLP_CERTIFICATE` or its like cannot be read.
 */
export function openCollector(log: Log, sender: Promise<string>): Collector {
  // The exporter's own time limit covers neither a connection that never opens nor an answer that never ends.
  // Node.js gives the proxy of NODE_USE_ENV_PROXY only to its global agents.
  const options = { keepAlive: true, timeout: EXPORT_MS, proxyEnv: globalAgent.options.proxyEnv };
  const plain = new HttpAgent(options);
  const tls = { ca: fileOf('CERTIFICATE'), cert: fileOf('CLIENT_CERTIFICATE'), key: fileOf('CLIENT_KEY') };
  const secure = new HttpsAgent({ ...options, ...tls });
  const own = resourceFromAttributes({ 'service.name': NAME, 'service.instance.id': sender });
  const provider = new TracerProvider({
    resource: own.merge(detectResources({ detectors: [envDetector] })),
    sampler: samplerFromEnv(),
    spanProcessors: [spanQueue((protocol) => (protocol === 'http:' ? plain : secure), log)],
  });
  // The queue has warned of a failure already.
  const shutDown = (): Promise<void> => provider.shutdown().catch(() => undefined);
  return {
    tracer: provider.getTracer(NAME),
    async close() {
      await Promise.race([shutDown(), sleep(EXPORT_MS, undefined, { ref: false })]);
      for (const agent of [plain, secure]) agent.destroy();
    },
  };
}

function fileOf(name: string): Buffer | undefined {
  const path = getStringFromEnv(`OTEL_EXPORTER_OTLP_TRACES_${name}`) ?? getStringFromEnv(`OTEL_EXPORTER_OTLP_${name}`);
  return path === undefined ? undefined : readFileSync(path);
}

/** The SDK's exporter of protobuf, put together here because it does not tell its caller of the spans that a collector rejects. */
function openExporter(httpAgentOptions: AgentOf, onRejected: () => void): SpanExporter {
  const headers = { 'Content-Type': 'application/x-protobuf' };
  const options = convertLegacyHttpOptions(
    { timeoutMillis: EXPORT_MS, httpAgentOptions },
    'TRACES',
    'v1/traces',
    headers,
  );
  const serializer: typeof ProtobufTraceSerializer = {
    ...ProtobufTraceSerializer,
    deserializeResponse(bytes) {
      const response = ProtobufTraceSerializer.deserializeResponse(bytes);
      if (response.partialSuccess?.rejectedSpans) onRejected();
      return response;
    },
  };
  return new OTLPExporterBase(
    createOtlpHttpExportDelegate(options, serializer, NAME, TraceExporterMetricsHelper, undefined),
  );
}

/** Sends spans in batches. It warns once when spans begin to get lost, and tells when that has ended. */
function spanQueue(agentOf: AgentOf, log: Log): SpanProcessor {
  let isLosing = false;
  let losses = 0;
  let queued = 0;
  const lose = (message: string): void => {
    if (!isLosing) log({ level: 'warn', code: 'TRACES_LOST', message });
    isLosing = true;
    losses += 1;
  };
  const exporter = openExporter(agentOf, () => lose(REJECTED));
  const send: SpanExporter['export'] = (spans, done) => {
    const lossesBefore = losses;
    queued -= spans.length;
    exporter.export(spans, (result) => {
      if (result.code !== 0) lose(lostMessage(result.error));
      if (isLosing && losses === lossesBefore && queued < MAX_QUEUED_SPANS / 2) {
        isLosing = false;
        log({ level: 'info', code: 'TRACES', message: 'The collector takes traces again.' });
      }
      done(result);
    });
  };
  const limits = { maxQueueSize: MAX_QUEUED_SPANS, scheduledDelayMillis: EXPORT_EVERY_MS };
  const batches = new BatchSpanProcessor({
    exporter: { export: send, shutdown: () => exporter.shutdown() },
    ...limits,
  });
  return {
    onStart: () => undefined,
    onEnd(span) {
      // The SDK would drop it without a word.
      if (queued >= MAX_QUEUED_SPANS) return lose(TOO_SLOW);
      queued += 1;
      batches.onEnd(span);
    },
    forceFlush: () => batches.forceFlush(),
    shutdown: () => batches.shutdown(),
  };
}

/** The error's own text is left out, because an address or an answer may contain a secret. */
function lostMessage(error: (Error & { code?: string | number }) | undefined): string {
  const cause = typeof error?.code === 'number' ? `status ${error.code}` : (error?.code ?? 'no answer, or it is busy');
  return `The collector does not take traces (${cause}), so they are dropped. Decisions go on. Start it, or check OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_EXPORTER_OTLP_HEADERS. It must take OTLP over HTTP, as at http://localhost:4318.`;
}
