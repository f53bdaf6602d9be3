// Writes and counts the znodes of a row.
import { Connection, decodeOutcome, OpCode, openAcl, writeType } from '../../test/lib/wire.mjs';

/** ZooKeeper keeps its last 500 transactions in memory, so large multis would raise its peak. */
const MULTI_BYTES = 128 * 1024;
const MULTIS_IN_FLIGHT = 8;
const SESSION_TIMEOUT_MS = 40_000;
const PING_MS = 10_000;
const NODE_EXISTS = -110;
/** The type of each part in the reply to a multi that has failed, and of the end of a multi. */
const NO_TYPE = -1;

const buffer = Buffer.alloc(2 * MULTI_BYTES);

function putText(text, at) {
  const length = buffer.write(text, at + 4);
  return buffer.writeInt32BE(length, at) + length;
}

function putHeader(type, at) {
  return buffer.writeInt32BE(
    -1,
    buffer.writeUInt8(type === NO_TYPE, buffer.writeInt32BE(type, at)),
  );
}

/**
 * Encodes creates and sets from number `first` on, as many as fit. `encodeWrite` allocates for each
 * field, which would take the servers' cores for minutes.
 */
function multiFrom(first, count, writeOf) {
  let [at, end] = [0, first];
  while (end < count && at < MULTI_BYTES) {
    const write = writeOf(end++);
    at = putText(write.data, putText(write.path, putHeader(writeType(write), at)));
    if (write.kind === 'create') at += openAcl.copy(buffer, at);
    at = buffer.writeInt32BE(write.flags ?? write.version, at);
  }
  return { body: buffer.subarray(0, putHeader(NO_TYPE, at)), end };
}

function errorOf({ err, body }) {
  if (err !== 0 || body.readInt32BE(0) !== NO_TYPE) return err;
  const { parts } = decodeOutcome({ kind: 'multi', parts: [] }, err, body);
  return parts.find((part) => part.err !== 0).err;
}

/** Resumes the session of `lost`, if there is one, as soon as the server serves. */
async function attach(site, member, lost) {
  const open = () => Connection.open(member.port, lost, 0, SESSION_TIMEOUT_MS, PING_MS);
  const connection = await site.until(() => open().catch(() => null));
  site.onClose(() => connection.drop());
  if (connection.timeoutMs <= 0) return attach(site, member, null);
  const pings = setInterval(() => connection.ping(), PING_MS);
  connection.closed.then(() => clearInterval(pings));
  return connection;
}

/**
 * Sends `writeOf(0)` to `writeOf(count - 1)`, and returns the connection, which stays open. These
 * writes are not measured, so an election among them only repeats the multis in flight.
 */
export async function writeInMultis(site, member, count, writeOf) {
  let connection = await attach(site, member, null);
  let [flights, acknowledged, sent, repeatedUpTo] = [[], 0, 0, 0];
  while (acknowledged < count) {
    while (sent < count && flights.length < MULTIS_IN_FLIGHT) {
      const { body, end } = multiFrom(sent, count, writeOf);
      flights.push({ end, replied: connection.call(OpCode.multi, body).catch(() => null) });
      sent = end;
    }
    const { end, replied } = flights.shift();
    const reply = await replied;
    if (reply === null) {
      console.error(
        `Warning: server ${member.id} ended the connection after ${acknowledged} writes`,
      );
      [flights, sent, repeatedUpTo] = [[], acknowledged, Math.max(sent, repeatedUpTo)];
      connection = await attach(site, member, connection);
      continue;
    }
    const code = errorOf(reply);
    if (code !== 0 && !(code === NODE_EXISTS && end <= repeatedUpTo))
      throw new Error(`a multi at ${writeOf(acknowledged).path} failed with error ${code}`);
    acknowledged = end;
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
