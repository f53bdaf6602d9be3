import type { Network, Peer, Stream, StreamHandler } from '../../../src/common/io/network.ts';
import type { ClientMachine } from '../../../src/sim/testbed.ts';

interface PlannedCut {
  bytesLeft: number;
  readonly arrives: boolean;
  readonly resolve: () => void;
}

/** No simulated server listens here. */
const CLOSED_PORT = 1;

/** A simulated client's network, with the faults of `TcpProxy`. */
export class SimulatedProxy implements Pick<Network, 'connect'> {
  /** The host that new connections lead to. */
  host: string;
  /** Added to the round trip. */
  delayMs = 0;
  private readonly machine: ClientMachine;
  private readonly handlers = new Map<Stream, StreamHandler>();
  private isRefusing = false;
  private plannedCut: PlannedCut | null = null;

  constructor(machine: ClientMachine, host: string) {
    this.machine = machine;
    this.host = host;
  }

  connect(
    { port }: Peer,
    open: (stream: Stream) => StreamHandler,
    failed: (error: Error) => void,
  ): () => void {
    const peer = { host: this.host, port: this.isRefusing ? CLOSED_PORT : port };
    const opened = (stream: Stream): StreamHandler => {
      this.handlers.set(stream, open(this.intercept(stream)));
      if (this.isRefusing) this.cut();
      return this.relay(stream);
    };
    return this.machine.network.connect(peer, opened, failed);
  }

  /** Closes every connection, but accepts new ones. What the client has sent still arrives. */
  cut(): void {
    for (const [stream, handler] of this.handlers) {
      stream.end();
      this.machine.clock.afterTurn(() => handler.onClose());
    }
    this.handlers.clear();
  }

  refuse(): void {
    this.isRefusing = true;
    this.cut();
  }

  accept(): void {
    this.isRefusing = false;
  }

  /**
   * Cuts the connection once the client has sent `count` more bytes. The server receives them,
   * except the last write if `arrives` is false. Its replies are dropped.
   */
  cutAfter(count: number, arrives = true): Promise<void> {
    return new Promise((resolve) => {
      this.plannedCut = { bytesLeft: count, arrives, resolve };
    });
  }

  private intercept(stream: Stream): Stream {
    return {
      remoteAddress: stream.remoteAddress,
      remotePort: stream.remotePort,
      write: (bytes) => this.write(stream, bytes),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      end: () => stream.end(),
      // After a cut, a reset could overtake the bytes that have to arrive.
      destroy: () => this.handlers.has(stream) && stream.destroy(),
    };
  }

  private relay(stream: Stream): StreamHandler {
    const deliver = (bytes: Uint8Array): void => this.handlers.get(stream)?.onData(bytes);
    return {
      onData: (bytes) => {
        if (this.delayMs === 0) return deliver(bytes);
        this.machine.clock.after(this.delayMs, deliver.bind(null, bytes.slice()));
      },
      onDrain: () => this.handlers.get(stream)?.onDrain(),
      onClose: (error) => {
        this.handlers.get(stream)?.onClose(error);
        this.handlers.delete(stream);
      },
    };
  }

  private write(stream: Stream, bytes: Uint8Array): boolean {
    const { plannedCut } = this;
    if (plannedCut === null) return stream.write(bytes);
    plannedCut.bytesLeft -= bytes.length;
    if (plannedCut.bytesLeft > 0) return stream.write(bytes);
    if (plannedCut.arrives) stream.write(bytes.slice());
    this.plannedCut = null;
    this.cut();
    plannedCut.resolve();
    return true;
  }
}
