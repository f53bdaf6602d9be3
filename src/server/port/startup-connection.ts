import type { AcceptStream, Stream, StreamHandler } from '../../common/io/network.ts';
import type { RefusalLog } from '../refusals/log.ts';
import { readWord, type WordHandler } from './accept/handshake.ts';
import { type OperatorHandler, readOperatorRequest } from './accept/operator-request.ts';
import { InputBuffer } from './input/input.ts';

export interface StartupConnectionOptions {
  readonly answerWord: WordHandler;
  readonly answerOperator: OperatorHandler;
  readonly refusalLog: RefusalLog;
  /** Clients wait for the replica instead of being disconnected. */
  readonly holdsClients: boolean;
  /** The connection has closed, or now belongs to the replica. */
  readonly onDone: () => void;
}

/** A connection accepted while no replica is running. It answers words and operator requests. */
export class StartupConnection implements StreamHandler {
  private readonly stream: Stream;
  private readonly options: StartupConnectionOptions;
  private readonly input = new InputBuffer();
  private successor: StreamHandler | null = null;
  private isFinished = false;

  constructor(stream: Stream, options: StartupConnectionOptions) {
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

  /** A reply that is being prepared ends the stream itself. */
  onEnd(): void {
    if (this.successor?.onEnd !== undefined) this.successor.onEnd();
    else if (!this.isFinished) this.close();
  }

  onClose(): void {
    if (this.successor === null) this.options.onDone();
    else this.successor.onClose();
  }

  /** Passes the stream, and the bytes read so far, to the replica's client port. */
  transferTo(accept: AcceptStream): void {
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

  /** Closes the connection for want of a replica. One that has had its answer is no refusal. */
  refuse(): void {
    if (!this.isFinished) this.options.refusalLog.note('not-running', this.stream.remoteAddress);
    this.close();
  }

  private close(): void {
    this.isFinished = true;
    this.stream.destroy();
  }

  private receive(bytes: Uint8Array): void {
    const { input, stream, options } = this;
    input.append(bytes, 0, bytes.length, 0);
    const request = readOperatorRequest(input.view, 0, input.to);
    if (request === undefined) return;
    if (request !== null) {
      this.isFinished = true;
      const { remoteAddress, credentials } = stream;
      const caller = { remoteAddress, certificateSubject: credentials?.subject };
      void options.answerOperator(request, caller).then((reply) => this.sendText(reply));
      return;
    }
    const answer = readWord(input.view, 0, input.to, options.answerWord);
    if (answer === undefined) return;
    if (answer !== null) this.sendText(answer);
    else if (options.holdsClients) stream.pause();
    else this.refuse();
  }

  private sendText(text: string): void {
    this.isFinished = true;
    this.stream.write(new TextEncoder().encode(text));
    this.stream.end();
  }
}
