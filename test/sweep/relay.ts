import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Op } from '../../src/protocol/constants.ts';
import { traitsOf } from '../../src/protocol/traits.ts';
import { readOperatorRequest } from '../../src/server/operator-request.ts';

/** `drop` and `loseReply` end the connection: before the server gets the write, or afterwards. */
export type Treatment = 'pass' | 'drop' | 'loseReply';

const READING = ['status', 'shed-progress', 'top', 'large-messages', 'sessions', 'plan-recovery'];

/** Passes the client protocol to a server on this machine, and asks what to do with each write. */
export class WriteRelay {
  onWrite: () => Treatment = () => 'pass';
  /** Called when the server has answered all that it got on the connection that is ended. */
  onCut: () => void = () => {};
  isRefusing = false;
  /** The writes that it has passed to the server. */
  delivered = 0;
  /** The server's. */
  port: number;
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();

  private constructor(port: number) {
    this.port = port;
    this.server = createServer({ noDelay: true }, (client) => this.accept(client));
  }

  static async start(port: number): Promise<WriteRelay> {
    const relay = new WriteRelay(port);
    await once(relay.server.listen(0, '127.0.0.1'), 'listening');
    return relay;
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  disconnect(): void {
    for (const socket of this.sockets) socket.destroy();
    this.sockets.clear();
  }

  close(): void {
    this.disconnect();
    this.server.close();
  }

  private treatWrite(): Treatment {
    const treatment = this.onWrite();
    if (treatment !== 'drop') this.delivered++;
    return treatment;
  }

  private accept(client: Socket): void {
    const server = connect({ port: this.port, host: '127.0.0.1', noDelay: true });
    const end = (): void => void [client.destroy(), server.destroy()];
    for (const socket of [client, server]) this.sockets.add(socket.on('error', end));
    client.on('close', end);
    server.on('close', () => client.end());
    if (this.isRefusing) end();
    client.once('data', (first: Buffer) => {
      const request = readOperatorRequest(
        new DataView(first.buffer, first.byteOffset),
        0,
        first.length,
      );
      if (typeof request === 'string') this.passRequest(client, server, first, request);
      else this.passSession(client, server, first);
    });
  }

  /** An operator's request has no session, and the server closes the connection after its reply. */
  private passRequest(client: Socket, server: Socket, bytes: Buffer, text: string): void {
    const treatment = READING.includes(JSON.parse(text).command) ? 'pass' : this.treatWrite();
    if (treatment === 'pass') server.pipe(client);
    else server.resume().prependListener('close', () => this.onCut());
    if (treatment === 'drop') server.destroy();
    else server.write(bytes);
  }

  private passSession(client: Socket, server: Socket, first: Buffer): void {
    const unanswered = new Set<number>();
    let isEnding = false;
    const cutIfAnswered = (): void => {
      if (!isEnding || unanswered.size > 0 || client.destroyed) return;
      client.destroy();
      this.onCut();
    };
    onFrames(client, (frame, isHandshake) => {
      if (isEnding) return;
      const isWrite = !isHandshake && isWriteOpcode(frame.readInt32BE(8));
      const treatment = isWrite ? this.treatWrite() : 'pass';
      isEnding = treatment !== 'pass';
      if (treatment === 'drop') return cutIfAnswered();
      if (isWrite) unanswered.add(frame.readInt32BE(4));
      server.write(frame);
    });
    onFrames(server, (frame) => {
      unanswered.delete(frame.readInt32BE(4));
      if (isEnding) cutIfAnswered();
      else client.write(frame);
    });
    client.emit('data', first);
  }
}

function isWriteOpcode(opcode: number): boolean {
  return opcode !== Op.closeSession && traitsOf(opcode)?.kind === 'write';
}

function onFrames(socket: Socket, take: (frame: Buffer, isFirst: boolean) => void): void {
  let rest = Buffer.alloc(0);
  let frames = 0;
  socket.on('data', (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
      const frame = rest.subarray(0, 4 + rest.readInt32BE(0));
      rest = rest.subarray(frame.length);
      take(frame, frames++ === 0);
    }
  });
}
