import { ask } from './ask.ts';
import { probe } from './changes/feed.ts';
import type { SessionDriver } from './session-driver.ts';

/** The first line of `srvr`, which ZooKeeper answers whatever its whitelist says. */
const VERSION = /^Zookeeper version: (\d+)\.(\d+)\./;

const ANSWERS = new WeakMap<SessionDriver, { connection: number; answer: Promise<boolean> }>();

/**
 * Whether the current server is known to have recursive watches. ZooKeeper 3.5 closes the
 * connection of a client that tries one, so each connection is asked, once. Never throws.
 */
export async function hasRecursiveWatches(driver: SessionDriver): Promise<boolean> {
  const { connection, watching } = driver.session;
  if (watching.hasSeparateModes) return true;
  let known = ANSWERS.get(driver);
  if (known?.connection !== connection) {
    known = { connection, answer: askServer(driver) };
    ANSWERS.set(driver, known);
  }
  return known.answer;
}

async function askServer(driver: SessionDriver): Promise<boolean> {
  const isQuoll = (await probe(driver, undefined).catch(() => null)) !== null;
  const { server } = driver.session;
  if (isQuoll || server === null) return isQuoll;
  const [, major = 0, minor = 0] =
    VERSION.exec((await ask(driver, server, 'srvr'))?.text ?? '') ?? [];
  return Number(major) > 3 || (Number(major) === 3 && Number(minor) >= 6);
}
