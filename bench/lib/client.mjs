// Finds the moment at which a starting server first answers a read.
import { Connection, Fields, OpCode } from '../../test/lib/wire.mjs';
import { sleep } from './processes.mjs';

/** Refused attempts each millisecond made a start of 200 ms take 30 ms more. */
const PAUSE_MS_MIN = 5;
/** How long an attempt may take before another one is made beside it, and before it is given up. */
const PATIENCE_MS = 25;
const ATTEMPT_TIMEOUT_MS = 1000;

/** One connection: session, one getData, close. Resolves to the reply's error code. */
async function askOnce(port, path) {
  const connection = await Connection.open(port, null, 0, 10_000, ATTEMPT_TIMEOUT_MS);
  connection.socket.setTimeout(ATTEMPT_TIMEOUT_MS, () => connection.drop());
  const reply = await connection.call(OpCode.getData, new Fields().text(path).flag(false).done());
  connection.closeSession().catch(() => connection.drop());
  return reply.err;
}

/**
 * Returns as soon as a getData of `path` has succeeded; `isAlive` ends the wait early. A starting
 * ZooKeeper may accept a connection and then forget it, so an attempt that stays unanswered does
 * not keep the next one waiting. Attempts get rarer with time (the figure stays exact to five
 * milliseconds, or to a hundredth), because each that is refused takes time from the server's start.
 */
export async function untilAnswered(port, path, isAlive, timeoutMs = 180_000) {
  const started = performance.now();
  const elapsedMs = () => performance.now() - started;
  let answer = null;
  const { promise: answered, resolve } = withResolvers();
  const take = (err) => {
    answer ??= err;
    resolve();
  };
  while (answer === null && isAlive() && elapsedMs() < timeoutMs) {
    const attempt = askOnce(port, path).then(take, () => {});
    await Promise.race([attempt, answered, sleep(PATIENCE_MS)]);
    if (answer === null)
      await Promise.race([answered, sleep(Math.max(PAUSE_MS_MIN, elapsedMs() / 100))]);
  }
  if (answer === 0) return;
  if (answer !== null) throw new Error(`getData ${path} was answered with error ${answer}`);
  throw new Error(isAlive() ? `no answer on port ${port}` : 'the server ended while starting');
}

function withResolvers() {
  let resolve;
  const promise = new Promise((r) => {
    resolve = r;
  });
  return { promise, resolve };
}
