/** Chooses the traces to send, by OpenTelemetry's standard variables. The SDK does not read these itself. */
import { getBooleanFromEnv, getNumberFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  ParentBasedSampler,
  type Sampler,
  TraceIdRatioBasedSampler,
} from '@opentelemetry/sdk-trace';

/** An unknown sampler counts as `parentbased_always_on`, which is the default. An unusable ratio counts as 1. */
export function samplerFromEnv(): Sampler {
  if (getBooleanFromEnv('OTEL_SDK_DISABLED') || wordOf('OTEL_TRACES_EXPORTER') === 'none')
    return new AlwaysOffSampler();
  const ratio = getNumberFromEnv('OTEL_TRACES_SAMPLER_ARG') ?? 1;
  const roots = new Map<string | undefined, Sampler>([
    ['always_on', new AlwaysOnSampler()],
    ['always_off', new AlwaysOffSampler()],
    ['traceidratio', new TraceIdRatioBasedSampler(ratio >= 0 ? ratio : 1)],
  ]);
  const name = wordOf('OTEL_TRACES_SAMPLER');
  const root = roots.get(name?.replace(/^parentbased_/, '')) ?? new AlwaysOnSampler();
  return roots.has(name) ? root : new ParentBasedSampler({ root });
}

function wordOf(variable: string): string | undefined {
  return getStringFromEnv(variable)?.trim().toLowerCase();
}
