# Jaeger 2 with its traces in memory. The variables OTLP and PAGE have its two addresses.
receivers:
  otlp: {protocols: {http: {endpoint: "${env:OTLP}"}}}
exporters:
  jaeger_storage_exporter: {trace_storage: memory}
extensions:
  jaeger_storage: {backends: {memory: {memory: {max_traces: 10000}}}}
  jaeger_query:
    storage: {traces: memory}
    http: {endpoint: "${env:PAGE}"}
    grpc: {endpoint: "localhost:0"}
service:
  extensions: [jaeger_storage, jaeger_query]
  pipelines:
    traces: {receivers: [otlp], exporters: [jaeger_storage_exporter]}
  telemetry: {metrics: {level: none}}
