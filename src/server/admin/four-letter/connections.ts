import { longText } from '../../../common/base/format.ts';
import type { WordResponse } from '../../port/accept/handshake.ts';
import type { Connection } from '../../port/connection.ts';
import { javaAddressText, operationTag, zxidHex } from './format.ts';
import { ResponseLines } from './response-lines.ts';

/**
 * One connection as `stat` and `cons` show it; `asker` is the one that the word came on, which no
 * selector watches any more.
 */
export function connectionLine(
  connection: Connection,
  asker: Connection | null,
  brief: boolean,
): string {
  const { stream, traffic } = connection;
  const ops = connection === asker ? 0 : connection.interestOps;
  const counts = `queued=${connection.outstanding},recved=${traffic.packetsReceived},sent=${traffic.packetsSent}`;
  const session = brief ? '' : sessionPart(connection);
  const address = javaAddressText(stream.remoteAddress, stream.remotePort);
  return ` ${address}[${ops.toString(16)}](${counts}${session})`;
}

function sessionPart(connection: Connection): string {
  const { attachment, traffic } = connection;
  if (attachment === null) return '';
  const mean = traffic.latencyMsMean;
  return [
    `,sid=${longText(attachment.high, attachment.low)}`,
    `lop=${operationTag(connection.lastOpcode)}`,
    `est=${connection.establishedMs}`,
    `to=${attachment.timeoutMs}`,
    ...(connection.replies.lastXid >= 0
      ? [`lcxid=0x${connection.replies.lastXid.toString(16)}`]
      : []),
    `lzxid=${zxidHex(connection.replies.lastZxid)}`,
    `lresp=${Math.floor(connection.replies.lastReplyMs)}`,
    `llat=${Math.floor(connection.replies.lastLatencyMs)}`,
    `minlat=${Math.floor(traffic.latencyMsMin)}`,
    `avglat=${Math.floor(mean)}`,
    `maxlat=${Math.floor(traffic.latencyMsMax)}`,
  ].join(',');
}

export function* connectionLines(asker: Connection, brief: boolean): WordResponse {
  const lines = new ResponseLines();
  for (const connection of [...asker.context.connections]) {
    if (connection.phase !== 'closed') lines.add(connectionLine(connection, asker, brief));
    yield lines.take();
  }
  yield `${lines}\n`;
}

/** `crst`. */
export function* resetConnections({ context }: Connection): WordResponse {
  for (const connection of context.connections) {
    connection.resetStats();
    yield '';
  }
  yield 'Connection stats reset.\n';
}
