import type { Stream, StreamHandler } from '../io/network.ts';
import { readWord, type WordHandler } from './handshake.ts';
import { Input } from './input.ts';

export type Accept = (stream: Stream) => StreamHandler | null;

export interface EarlyConnectionOptions {
  readonly answerWord: WordHandler;
  /** Clients wait for the replica instead of being disconnected. */
  readonly holdsClients: boolean;
  /** The connection has closed, or now belongs to the replica. */
  readonly onDone: () => void;
}

/** A connection accepted while no replica is running. It can answer a four-letter word. */
export class EarlyConnection implements StreamHandler {
  private readonly stream: Stream;
  private readonly options: EarlyConnectionOptions;
  private readonly input = new Input();
  private successor: StreamHandler | null = null;
  private isFinished = false;

  constructor(stream: Stream, options: EarlyConnectionOptions) {
    this.stream = stream;
    this.options = options;
  }

  onData(bytes: Uint8Array): void {
    if (this.successor !== null) this.successor.onData(bytes);
    else if (!this.isFinished) this.receive(bytes);
  }

  onDrain(): void {
    this.successor?.onDrain();
  }

  onClose(): void {
    if (this.successor === null) this.options.onDone();
    else this.successor.onClose();
  }

  /** Passes the stream, and the bytes read so far, to the replica's client port. */
  transferTo(accept: Accept): void {
    if (this.isFinished) return;
    const { input, stream } = this;
    this.successor = accept(stream);
    if (this.successor === null) {
      this.close();
      return;
    }
    this.options.onDone();
    stream.resume();
    if (input.length > 0) this.successor.onData(input.bytes.subarray(0, input.to));
    input.consume(input.to);
  }

  close(): void {
    this.isFinished = true;
    this.stream.destroy();
  }

  private receive(bytes: Uint8Array): void {
    const { input, stream, options } = this;
    input.append(bytes, 0, bytes.length, 0);
    const answer = readWord(input.view, 0, input.to, options.answerWord);
    if (answer === undefined) return;
    if (answer !== null) {
      this.isFinished = true;
      stream.write(new TextEncoder().encode(answer));
      stream.end();
    } else if (options.holdsClients) stream.pause();
    else this.close();
  }
}
