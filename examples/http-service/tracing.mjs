// OpenTelemetry spans for HTTP requests, and for the client's calls and waits.
import { tracingChannel } from 'node:diagnostics_channel';
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';

const tracer = trace.getTracer('greeter');

/** Turns each call and each wait of every client in this process into a span. */
export function traceQuoll() {
  const spans = new WeakMap();
  const subscriber = {
    // This runs in the caller's context, so the caller's span becomes the parent.
    start(record) {
      const attributes = { 'zookeeper.path': record.path ?? '' };
      const options = { kind: SpanKind.CLIENT, attributes };
      spans.set(record, tracer.startSpan(`zookeeper ${record.operation}`, options));
    },
    error(record) {
      spans.get(record)?.setStatus({ code: SpanStatusCode.ERROR, message: String(record.error) });
    },
    asyncEnd(record) {
      spans.get(record)?.end();
    },
  };
  tracingChannel('quoll:client:call').subscribe(subscriber);
  tracingChannel('quoll:client:wait').subscribe(subscriber);
}

/** OpenTelemetry's HTTP instrumentation does the same, if you use it. */
export function inRequestSpan(request, handle) {
  const parent = propagation.extract(context.active(), request.headers);
  const options = { kind: SpanKind.SERVER, attributes: { 'url.path': request.url } };
  return tracer.startActiveSpan(request.method, options, parent, (span) =>
    handle().finally(() => span.end()),
  );
}
