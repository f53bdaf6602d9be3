import { decodeText } from '../../common/base/text-file.ts';
import { InvocationError } from '../exit-code.ts';

/**
 * Yields the lines of a script as they arrive. Invalid bytes are an error, because their
 * replacement characters would be stored in znodes.
 */
export async function* scriptLines(
  input: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<string, void> {
  let rest = Buffer.alloc(0);
  for await (const chunk of input) {
    const bytes = Buffer.concat([rest, chunk]);
    const end = Math.max(bytes.lastIndexOf('\n'), bytes.lastIndexOf('\r')) + 1;
    yield* decodeText(bytes.subarray(0, end), 'the script')
      .split(/[\r\n]/)
      .slice(0, -1);
    rest = bytes.subarray(end);
    if (rest.length > bytesMax)
      throw new InvocationError(`a line of the script exceeds ${bytesMax} bytes`);
  }
  yield decodeText(rest, 'the script');
}
