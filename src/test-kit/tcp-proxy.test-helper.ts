import { connect as connectTcp, createServer, type Server, type Socket } from 'node:net';

/** A TCP proxy between a client and a server that injects network faults. */
export class CuttingProxy {
  private readonly links = new Set<{ readonly near: Socket; readonly far: Socket }>();
  private readonly server: Server;
  private mode: 'pass' | 'refuse' | 'stall' = 'pass';
  /** Returns whether to forward the bytes to the server. */
  private onBytes: (bytes: Uint8Array) => boolean = () => true;
  accepted = 0;
  /** The bytes that the server has sent. */
  replyBytes = 0;
  /** How often the client has sent bytes after it had received some. */
  roundTrips = 0;

  private constructor(target: () => number) {
    this.server = createServer((near) => {
      this.accepted += 1;
      near.on('error', () => {});
      if (this.mode === 'refuse') {
        near.destroy();
        return;
      }
      this.join(near, connectTcp({ host: '127.0.0.1', port: target(), noDelay: true }));
    });
  }

  static async start(target: () => number): Promise<CuttingProxy> {
    const proxy = new CuttingProxy(target);
    await new Promise<void>((resolve) => proxy.server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get address(): string {
    const address = this.server.address();
    return `127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
  }

  /** Closes every connection, but accepts new ones. */
  cut(): void {
    for (const { near, far } of this.links) {
      near.destroy();
      far.destroy();
    }
  }

  refuse(): void {
    this.mode = 'refuse';
    this.cut();
  }

  accept(): void {
    this.mode = 'pass';
    for (const { near, far } of this.links) {
      near.resume();
      far.resume();
    }
  }

  /** Keeps connections open, and forwards nothing. */
  stall(): void {
    this.mode = 'stall';
  }

  /**
   * Cuts the connection once the client has sent `count` more bytes. The server receives them,
   * except the last chunk if `arrives` is false. It receives nothing later, and its replies are
   * dropped.
   */
  cutAfter(count: number, arrives = true): Promise<void> {
    return new Promise((resolve) => {
      let left = count;
      this.onBytes = (bytes) => {
        left -= bytes.length;
        if (left > 0) return true;
        this.onBytes = () => true;
        for (const { far } of this.links) far.removeAllListeners('data');
        setImmediate(() => {
          this.cut();
          resolve();
        });
        return arrives;
      };
    });
  }

  async close(): Promise<void> {
    this.refuse();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket, far: Socket): void {
    const link = { near, far };
    this.links.add(link);
    near.setNoDelay(true);
    const end = (): void => {
      this.links.delete(link);
      near.destroy();
      far.destroy();
    };
    for (const socket of [near, far]) {
      socket.on('error', end);
      socket.on('close', end);
    }
    let isAnswered = true;
    near.on('data', (bytes) => {
      if (isAnswered) this.roundTrips += 1;
      isAnswered = false;
      if (this.mode === 'stall') return;
      if (this.onBytes(bytes)) far.write(bytes);
    });
    far.on('data', (bytes) => {
      isAnswered = true;
      this.replyBytes += bytes.length;
      if (this.mode !== 'stall') near.write(bytes);
    });
  }
}
