import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { Op } from '../protocol/constants.ts';

export interface SeenRequest {
  readonly op: number;
  /** What follows the header. */
  readonly body: Buffer;
}

/** A proxy that answers chosen requests with an error code, in order and without applying them. */
export class RefusingProxy {
  readonly requests: SeenRequest[] = [];
  /** Returns the error code for a request, or 0 to pass it on. `index` counts from 0. */
  refuse: (request: SeenRequest, index: number) => number = () => 0;
  private readonly sockets: Socket[] = [];
  private readonly server: Server;

  private constructor(port: number) {
    this.server = createServer({ noDelay: true }, (near) => {
      this.join(near, connect({ host: '127.0.0.1', port, noDelay: true }));
    });
  }

  static async start(port: number): Promise<RefusingProxy> {
    const proxy = new RefusingProxy(port);
    await new Promise<void>((resolve) => proxy.server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket, far: Socket): void {
    this.sockets.push(near, far);
    const codes = new Map<number, number>();
    relay(near, far, (frame) => {
      const xid = frame.readInt32BE(0);
      const request = { op: frame.readInt32BE(4), body: frame.subarray(8) };
      if (xid <= 0 || request.op === Op.closeSession) return frame;
      const code = this.refuse(request, this.requests.push(request) - 1);
      if (code === 0) return frame;
      codes.set(xid, code);
      // `exists("/")` keeps the request's place among the replies.
      const standIn = Buffer.from([0, 0, 0, 0, 0, 0, 0, Op.exists, 0, 0, 0, 1, 0x2f, 0]);
      standIn.writeInt32BE(xid, 0);
      return standIn;
    });
    relay(far, near, (frame) => {
      const code = codes.get(frame.readInt32BE(0));
      if (code === undefined) return frame;
      frame.writeInt32BE(code, 12);
      return frame.subarray(0, 16);
    });
  }
}

/** Passes on the handshake as it is, and every later frame through `edit`. */
function relay(from: Socket, to: Socket, edit: (frame: Buffer) => Buffer): void {
  let pending = Buffer.alloc(0);
  let frames = 0;
  from.on('error', () => {}).on('close', () => to.end());
  from.on('data', (bytes: Buffer) => {
    pending = Buffer.concat([pending, bytes]);
    while (pending.length >= 4 && pending.length >= 4 + pending.readInt32BE(0)) {
      const frame = pending.subarray(4, 4 + pending.readInt32BE(0));
      pending = pending.subarray(4 + frame.length);
      const edited = frames++ === 0 ? frame : edit(frame);
      const length = Buffer.alloc(4);
      length.writeInt32BE(edited.length);
      to.write(Buffer.concat([length, edited]));
    }
  });
}
