// Writes and counts the znodes of a row.
import { Connection, decodeOutcome } from '../../test/lib/wire.mjs';

/** With values of 1,000 bytes, a multi stays below the default `jute.maxbuffer`. */
const WRITES_PER_MULTI = 500;
const PING_MS = 10_000;

/** Sends `writeOf(0)` to `writeOf(count - 1)`, and returns the connection, which stays open. */
export async function writeInMultis(site, member, count, writeOf) {
  const connection = await Connection.open(member.port);
  const pings = setInterval(() => connection.ping(), PING_MS);
  connection.closed.then(() => clearInterval(pings));
  site.onClose(() => connection.drop());
  for (let first = 0; first < count; first += WRITES_PER_MULTI) {
    const length = Math.min(WRITES_PER_MULTI, count - first);
    const parts = Array.from({ length }, (_, i) => writeOf(first + i));
    const multi = { kind: 'multi', parts };
    const { err, body } = await connection.write(multi);
    // A multi that fails reports its error in the parts of a successful reply.
    const code = err || decodeOutcome(multi, err, body).parts.find((part) => part.err !== 0)?.err;
    if (code) throw new Error(`a multi at ${parts[0].path} failed with error ${code}`);
  }
  return connection;
}

/** Checks every server, after it has applied all acknowledged writes. */
export async function expectZnodes(site, expected) {
  for (const member of site.members) {
    site.disconnect(await site.connect(1, () => [[member.port]]));
    const count = await site.figure(member, 'srvr', 'Node count:');
    if (count !== expected)
      throw new Error(`server ${member.id} has ${count} znodes instead of ${expected}`);
  }
}
