import { TextDecoder } from 'node:util';
import { InvocationError } from '../exit-code.ts';

/** Yields the lines of a script as they arrive. A byte order mark selects UTF-16. */
export async function* scriptLines(
  input: AsyncIterable<Buffer>,
  lengthMax: number,
): AsyncGenerator<string, void> {
  let decoder: TextDecoder | undefined;
  let rest = '';
  for await (const chunk of input) {
    const encoding = chunk[0] === 0xff ? 'utf-16le' : chunk[0] === 0xfe ? 'utf-16be' : 'utf-8';
    decoder ??= new TextDecoder(encoding, { fatal: true });
    const lines = (rest + decode(decoder, chunk)).split(/[\r\n]/);
    rest = lines.pop() ?? '';
    yield* lines;
    if (rest.length > lengthMax) {
      throw new InvocationError(`a line of the script exceeds ${lengthMax} characters`);
    }
  }
  yield rest + (decoder === undefined ? '' : decode(decoder));
}

/** Invalid bytes are an error, because their replacement characters would be stored in znodes. */
function decode(decoder: TextDecoder, chunk?: Buffer): string {
  try {
    return decoder.decode(chunk, { stream: chunk !== undefined });
  } catch {
    throw new InvocationError(`the script is not valid ${decoder.encoding}; save it as UTF-8`);
  }
}
