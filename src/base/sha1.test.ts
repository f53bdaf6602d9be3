import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { sha1 } from './sha1.ts';

it("equals Node.js's hash at every length of up to three blocks", () => {
  for (let length = 0; length <= 192; length++) {
    const message = Uint8Array.from({ length }, (_, i) => 251 * i + length);
    expect(Buffer.from(sha1(message))).toEqual(createHash('sha1').update(message).digest());
  }
});
