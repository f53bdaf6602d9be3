/** A megabyte of gzip can expand to a gigabyte. */
const EXPANDED_BYTES_MAX = 16 * 2 ** 20;

export function isGzip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}

function streamOf(bytes: Uint8Array): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new Blob([bytes.slice()]).stream();
}

async function collect(stream: ReadableStream<Uint8Array>): Promise<Uint8Array> {
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

export function gzip(bytes: Uint8Array): Promise<Uint8Array> {
  return collect(streamOf(bytes).pipeThrough(new CompressionStream('gzip')));
}

/** Null unless the bytes are intact gzip data that expands to at most 16 MiB. */
export async function gunzip(bytes: Uint8Array): Promise<Uint8Array | null> {
  if (!isGzip(bytes)) return null;
  let size = 0;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, output) {
      size += chunk.length;
      if (size > EXPANDED_BYTES_MAX) output.terminate();
      else output.enqueue(chunk);
    },
  });
  const stream = streamOf(bytes).pipeThrough(new DecompressionStream('gzip')).pipeThrough(limit);
  const expanded = await collect(stream).catch(() => null);
  return size > EXPANDED_BYTES_MAX ? null : expanded;
}
