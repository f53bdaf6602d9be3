const BLOCK_BYTES = 64;
const LENGTH_BYTES = 8;

/** SHA-1 (FIPS 180-4), for digest ACLs. A browser's is asynchronous, and needs HTTPS. */
export function sha1(message: Uint8Array): Uint8Array {
  // A one, zeros, and the length in bits fill the last block.
  const blocks = Math.ceil((message.length + 1 + LENGTH_BYTES) / BLOCK_BYTES);
  const bytes = new Uint8Array(blocks * BLOCK_BYTES);
  bytes.set(message);
  bytes[message.length] = 0x80;
  const input = new DataView(bytes.buffer);
  input.setBigUint64(bytes.length - LENGTH_BYTES, BigInt(message.length) * 8n);
  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) addBlock(state, input, at);
  const digest = new DataView(new ArrayBuffer(state.byteLength));
  for (const [i, value] of state.entries()) digest.setInt32(4 * i, value);
  return new Uint8Array(digest.buffer);
}

function addBlock(state: Int32Array, input: DataView, at: number): void {
  const words = new Int32Array(80);
  const word = (i: number): number => words[i] as number;
  let [a, b, c, d, e] = state as unknown as [number, number, number, number, number];
  for (let i = 0; i < words.length; i++) {
    words[i] =
      i < 16
        ? input.getInt32(at + 4 * i)
        : rotate(word(i - 3) ^ word(i - 8) ^ word(i - 14) ^ word(i - 16), 1);
    [a, b, c, d, e] = [(rotate(a, 5) + mix(i, b, c, d) + e + word(i)) | 0, a, rotate(b, 30), c, d];
  }
  for (const [i, value] of [a, b, c, d, e].entries()) state[i] = (state[i] as number) + value;
}

/** The function of a step, plus its constant. */
function mix(step: number, b: number, c: number, d: number): number {
  if (step < 20) return ((b & c) | (~b & d)) + 0x5a827999;
  if (step < 40) return (b ^ c ^ d) + 0x6ed9eba1;
  if (step < 60) return ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc;
  return (b ^ c ^ d) + 0xca62c1d6;
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
