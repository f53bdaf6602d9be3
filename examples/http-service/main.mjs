// Runs the service until SIGTERM or SIGINT. README.md lists the environment variables.
import { ConsoleSpanExporter } from '@opentelemetry/sdk-trace-base';
import pino from 'pino';
import { Greeter } from './service.mjs';
import { startTracing } from './tracing.mjs';

const { env } = process;
const logger = pino();

if (env.TRACE) startTracing(new ConsoleSpanExporter());

const greeter = new Greeter({
  servers: env.QUOLL_SERVER || '127.0.0.1:2181',
  sessionTimeoutMs: env.SESSION_TIMEOUT_MS,
  host: env.HOST || '127.0.0.1',
  port: Number(env.PORT || 3000),
  logger,
  report: ({ fencingToken }) => logger.info({ fencingToken }, 'report written'),
});

let stopped = null;
function stop() {
  stopped ??= greeter.stop().then(() => logger.info('stopped'));
  // Only an exit ends work that ignores its signal. The leadership then ends with the session.
  setTimeout(() => {
    logger.error('stop timed out');
    process.exit(1);
  }, 8_000).unref();
}
process.once('SIGTERM', stop);
process.once('SIGINT', stop);

try {
  await greeter.listen();
  await greeter.start();
  logger.info('ready');
} catch (err) {
  // A signal during the start is no failure.
  if (stopped === null) {
    logger.error({ err }, 'start failed');
    process.exitCode = 1;
    stop();
  }
}
