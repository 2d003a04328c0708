import { ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { TracerProvider } from '@opentelemetry/sdk-trace';
import { afterEach, expect, test, vi } from 'vitest';
import { samplerFromEnv } from '../../src/api/traces/sampler.ts';

afterEach(() => vi.unstubAllEnvs());

const caller = (traceFlags) =>
  trace.setSpanContext(ROOT_CONTEXT, { traceId: 'a1'.repeat(16), spanId: 'b2'.repeat(8), traceFlags, isRemote: true });
const PARENTS = { alone: ROOT_CONTEXT, sampled: caller(1), unsampled: caller(0) };

test.each([
  [{}, 'alone sampled'],
  [{ OTEL_TRACES_SAMPLER: 'misspelt' }, 'alone sampled'],
  [{ OTEL_TRACES_SAMPLER: 'always_on' }, 'alone sampled unsampled'],
  [{ OTEL_TRACES_SAMPLER: 'ALWAYS_OFF' }, ''],
  [{ OTEL_TRACES_SAMPLER: 'parentbased_always_off' }, 'sampled'],
  [{ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '0' }, ''],
  [{ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '-1' }, 'alone sampled unsampled'],
  [{ OTEL_TRACES_SAMPLER: 'parentbased_traceidratio', OTEL_TRACES_SAMPLER_ARG: '0' }, 'sampled'],
  [{ OTEL_TRACES_SAMPLER: 'always_on', OTEL_SDK_DISABLED: 'true' }, ''],
  [{ OTEL_TRACES_SAMPLER: 'always_on', OTEL_TRACES_EXPORTER: 'none' }, ''],
])('with %j, these traces are sent: %j', (variables, expected) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const tracer = new TracerProvider({ sampler: samplerFromEnv() }).getTracer('test');
  const sent = Object.keys(PARENTS).filter((name) => tracer.startSpan(name, {}, PARENTS[name]).isRecording());
  expect(sent.join(' ')).toBe(expected);
});
