import fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { POOLED_BYTES_MIN } from '../../../common/base/buffer-pool.ts';
import type { Stream } from '../../../common/io/network.ts';
import { NodeCiphers } from '../../../common/io/node/crypto/ciphers.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { EncryptedStream } from './encrypted-stream.ts';

const [KEY, OTHER, PLAIN] = [keyOf(1), keyOf(2), new Uint8Array(0)];
const REFUSAL = bytesOf('\0 no key');

/** Buffers one side's output until the test delivers it. */
class Wire implements Stream {
  readonly remoteAddress = '10.0.0.1';
  readonly remotePort = 1;
  isOver = false;
  private readonly sent: number[] = [];

  write(bytes: Uint8Array): boolean {
    if (this.isOver) throw new Error('written behind the end');
    this.sent.push(...bytes);
    return true;
  }

  take(): Uint8Array {
    return Uint8Array.from(this.sent.splice(0));
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.isOver = true;
  }

  destroy(): void {
    this.isOver = true;
  }
}

/** One side of a connection: an encrypted stream, its output, and what its handler receives. */
class Side {
  readonly wire = new Wire();
  readonly stream: EncryptedStream;
  readonly troubles: string[] = [];
  heard = '';
  drains = 0;

  constructor(keys: readonly Uint8Array[], dials: boolean) {
    const context = {
      ciphers: new NodeCiphers(),
      secrets: new NodeSecrets(),
      keys: () => keys,
      refusal: REFUSAL,
      onFailure: (trouble: string) => this.troubles.push(trouble),
      onClose: () => {},
    };
    this.stream = new EncryptedStream(this.wire, context, dials ? (keys[0] ?? null) : null);
    this.stream.handler = {
      onData: (bytes) => {
        this.heard += new TextDecoder().decode(bytes);
      },
      onDrain: () => this.drains++,
      onClose: () => {},
    };
  }
}

let dialler: Side;
let listener: Side;
/** All that the dialler has sent. */
let recorded: Uint8Array[];

function begin(dials: readonly Uint8Array[], listens: readonly Uint8Array[]): void {
  [dialler, listener] = [new Side(dials, true), new Side(listens, false)];
}

function carry(): void {
  for (let i = 0; i < 4; i++) {
    const there = dialler.wire.take();
    recorded.push(there);
    if (there.length > 0) listener.stream.onData(there);
    const back = listener.wire.take();
    if (back.length > 0) dialler.stream.onData(back);
  }
}

function keyOf(byte: number): Uint8Array {
  return new Uint8Array(32).fill(byte);
}

function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

beforeEach(() => {
  recorded = [];
});

describe('an encrypted connection', () => {
  it('carries data in both directions without exposing the plaintext', () => {
    begin([KEY], [KEY]);
    expect(dialler.stream.write(bytesOf('hello'))).toBe(false);
    carry();
    expect([listener.heard, dialler.drains]).toEqual(['hello', 1]);
    expect(listener.stream.write(bytesOf('welcome'))).toBe(true);
    carry();
    expect(dialler.heard).toBe('welcome');
    const sent = recorded.map((bytes) => new TextDecoder('latin1').decode(bytes)).join('');
    expect(sent).not.toContain('hello');
  });

  it('does not reuse the memory of records that the socket has not sent', () => {
    begin([KEY], [KEY]);
    dialler.stream.write(bytesOf('hello'));
    carry();
    const unsent: Uint8Array[] = [];
    dialler.wire.write = (bytes) => {
      unsent.push(bytes);
      return false;
    };
    const text = 'a'.repeat(POOLED_BYTES_MIN);
    dialler.stream.write(bytesOf(text));
    // All connections of a process take their buffers from one pool.
    listener.stream.write(bytesOf(text));
    for (const bytes of unsent) listener.stream.onData(bytes);
    expect(listener.heard).toBe(`hello${text}`);
  });

  it('succeeds with any shared key', () => {
    begin([KEY, OTHER], [OTHER, KEY]);
    dialler.stream.write(bytesOf('hello'));
    carry();
    expect([listener.heard, listener.stream.key]).toEqual(['hello', KEY]);
  });

  it('is plaintext if the dialler has no key yet and the listener allows that', () => {
    begin([PLAIN, KEY], [KEY, PLAIN]);
    dialler.stream.write(bytesOf('hello'));
    expect(dialler.wire.take()).toEqual(bytesOf('hello'));
    listener.stream.onData(bytesOf('hello'));
    expect(listener.heard).toBe('hello');
  });

  it('fails without a key, with a plaintext refusal', () => {
    begin([PLAIN], [KEY]);
    dialler.stream.write(bytesOf('hello'));
    carry();
    expect([listener.heard, listener.troubles, listener.wire.isOver]).toEqual([
      '',
      ['plain'],
      true,
    ]);
    expect(dialler.heard).toBe('\0 no key');
  });

  it('fails with a different key, and both sides report why', () => {
    begin([OTHER], [KEY]);
    dialler.stream.write(bytesOf('hello'));
    carry();
    expect([listener.heard, listener.troubles, listener.wire.isOver]).toEqual([
      '',
      ['wrongKey'],
      true,
    ]);
    expect([dialler.heard, dialler.troubles, dialler.wire.isOver]).toEqual(['', ['refused'], true]);
  });

  it('delivers the data and the close that the listener issued before the handshake', () => {
    for (const keys of [[KEY], [PLAIN]]) {
      begin(keys, keys);
      expect(listener.stream.write(bytesOf('first '))).toBe(false);
      listener.stream.write(bytesOf('second'));
      listener.stream.end();
      expect(listener.wire.isOver).toBe(false);
      dialler.stream.write(bytesOf('hello'));
      carry();
      expect([dialler.heard, listener.heard]).toEqual(['first second', 'hello']);
      expect([listener.drains, listener.wire.isOver]).toEqual([1, true]);
    }
  });

  it('reports a close without a greeting, as from a peer without keys', () => {
    begin([KEY], [KEY]);
    dialler.stream.write(bytesOf('hello'));
    dialler.stream.onClose();
    expect(dialler.troubles).toEqual(['silent']);
    begin([KEY], [KEY]);
    dialler.stream.destroy();
    dialler.stream.onClose();
    expect(dialler.troubles).toEqual([]);
  });

  it('cannot be replayed to the listener', () => {
    begin([KEY], [KEY]);
    dialler.stream.write(bytesOf('write'));
    carry();
    const again = new Side([KEY], false);
    for (const bytes of recorded) again.stream.onData(bytes);
    expect([again.heard, again.troubles]).toEqual(['', ['wrongKey']]);
  });

  it('ends when a record is changed, left out or repeated on the way', () => {
    const ways: ((records: Uint8Array[]) => Uint8Array[])[] = [
      ([first = PLAIN, second = PLAIN]) => [first, second.map((byte, i) => byte ^ Number(i === 9))],
      ([, second = PLAIN]) => [second],
      ([first = PLAIN]) => [first, first],
    ];
    for (const way of ways) {
      begin([KEY], [KEY]);
      dialler.stream.write(bytesOf('hello'));
      carry();
      const records = ['a', 'b'].map((text) => {
        dialler.stream.write(bytesOf(text));
        return dialler.wire.take();
      });
      for (const bytes of way(records)) listener.stream.onData(bytes);
      expect(['hello', 'helloa']).toContain(listener.heard);
      expect([listener.wire.isOver, listener.troubles]).toEqual([true, ['corrupt']]);
    }
  });

  it('works however the bytes are fragmented', () => {
    fc.assert(
      fc.property(fc.array(fc.string()), fc.integer({ min: 1, max: 40 }), (texts, size) => {
        begin([KEY], [KEY]);
        dialler.stream.write(bytesOf('!'));
        for (let i = 0; i < 3; i++) {
          inPieces(dialler.wire.take(), size, (piece) => listener.stream.onData(piece));
          inPieces(listener.wire.take(), size, (piece) => dialler.stream.onData(piece));
        }
        for (const text of texts) dialler.stream.write(bytesOf(text));
        inPieces(dialler.wire.take(), size, (piece) => listener.stream.onData(piece));
        expect(listener.heard).toBe(`!${texts.join('')}`);
      }),
    );
  });

  it('delivers no data from a peer without a key, and buffers little of it', () => {
    const start = fc.constantFrom([], [0x51], [...new Uint8Array(17).fill(0x51), 0x53, 0]);
    fc.assert(
      fc.property(start, fc.uint8Array({ maxLength: 200 }), (first, rest) => {
        const side = new Side([KEY], false);
        side.stream.onData(Uint8Array.from([...first, ...rest]));
        expect(side.heard).toBe('');
      }),
    );
  });
});

function inPieces(bytes: Uint8Array, size: number, each: (piece: Uint8Array) => void): void {
  for (let at = 0; at < bytes.length; at += size) each(bytes.subarray(at, at + size));
}
