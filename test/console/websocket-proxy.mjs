import { createHash } from 'node:crypto';
import { connect } from 'node:net';

// RFC 6455.
const GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const FINAL_BINARY = 0x82;
const CLOSE = 0x8;

function frameOf(payload) {
  const { length } = payload;
  if (length < 126) return Buffer.concat([Buffer.of(FINAL_BINARY, length), payload]);
  if (length < 65_536)
    return Buffer.concat([Buffer.of(FINAL_BINARY, 126, length >> 8, length & 0xff), payload]);
  const header = Buffer.of(FINAL_BINARY, 127, ...Array(8).fill(0));
  header.writeUInt32BE(length, 6);
  return Buffer.concat([header, payload]);
}

/** A browser's first frame in `bytes`, which is always masked. Null if it is incomplete. */
function firstFrame(bytes) {
  const short = bytes[1] & 0x7f;
  const start = short < 126 ? 6 : short === 126 ? 8 : 14;
  if (bytes.length < start) return null;
  const length =
    short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : bytes.readUInt32BE(6);
  if (bytes.length < start + length) return null;
  const payload = bytes
    .subarray(start, start + length)
    .map((byte, i) => byte ^ bytes[start - 4 + (i % 4)]);
  return { opcode: bytes[0] & 0xf, payload, rest: bytes.subarray(start + length) };
}

/** A listener for an HTTP server's `upgrade` event, which relays the bytes to a loopback port. */
export function relayTo(port) {
  return (request, socket) => {
    const key = request.headers['sec-websocket-key'];
    const accept = createHash('sha1').update(`${key}${GUID}`).digest('base64');
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
    );
    const server = connect(port, '127.0.0.1');
    let unread = Buffer.alloc(0);
    socket.on('data', (chunk) => {
      unread = Buffer.concat([unread, chunk]);
      for (let frame = firstFrame(unread); frame !== null; frame = firstFrame(unread)) {
        unread = frame.rest;
        if (frame.opcode === CLOSE) server.destroy();
        else server.write(frame.payload);
      }
    });
    server.on('data', (chunk) => socket.write(frameOf(chunk)));
    server.on('error', () => {}).on('close', () => socket.end());
    socket.on('error', () => {}).on('close', () => server.destroy());
  };
}
