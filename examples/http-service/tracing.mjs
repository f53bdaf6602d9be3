// OpenTelemetry spans for HTTP requests, and for the client's calls and waits.
import { tracingChannel } from 'node:diagnostics_channel';
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { BasicTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base';

const tracer = trace.getTracer('greeter');
/** Recipes expect these answers: a lock creates its parent after NoNode, for example. */
const EXPECTED = ['NoNodeError', 'NodeExistsError', 'BadVersionError'];

/** If your program already sets up OpenTelemetry, call only `traceQuoll`. */
export function startTracing(exporter) {
  const spanProcessors = [new SimpleSpanProcessor(exporter)];
  trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  traceQuoll();
}

/** Turns each call and each wait of every client into a child of the caller's span. */
export function traceQuoll() {
  const spans = new WeakMap();
  const subscriber = {
    start(record) {
      // A background call has no span, or inherits that of a request which has ended.
      if (!trace.getActiveSpan()?.isRecording()) return;
      const attributes = { 'zookeeper.path': record.path ?? '' };
      const options = { kind: SpanKind.CLIENT, attributes };
      spans.set(record, tracer.startSpan(`zookeeper ${record.operation}`, options));
    },
    error(record) {
      if (EXPECTED.includes(record.error?.name)) return;
      spans.get(record)?.setStatus({ code: SpanStatusCode.ERROR, message: String(record.error) });
    },
    asyncEnd: (record) => spans.get(record)?.end(),
  };
  tracingChannel('quoll:client:call').subscribe(subscriber);
  tracingChannel('quoll:client:wait').subscribe(subscriber);
}

/** Continues the trace of a `traceparent` header, as OpenTelemetry's HTTP instrumentation does. */
export function inRequestSpan(request, handle) {
  const parent = propagation.extract(context.active(), request.headers);
  const options = { kind: SpanKind.SERVER, attributes: { 'url.path': request.url } };
  return tracer.startActiveSpan(request.method, options, parent, (span) =>
    handle().finally(() => span.end()),
  );
}
