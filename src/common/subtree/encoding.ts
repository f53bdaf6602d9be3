import { isUtf8 } from 'node:buffer';
import { errorOf } from '../base/error-of.ts';
import { decodeText } from '../base/text-file.ts';
import { SubtreeError } from './errors.ts';

export function isText(data: Uint8Array): boolean {
  return isUtf8(data) && !data.includes(0);
}

/** Null for text that `Buffer.from` would decode only in part. */
export function decodeBase64(text: string): Buffer | null {
  const data = Buffer.from(text, 'base64');
  const digits = (all: string): string => all.replace(/\s/g, '').replace(/={1,2}$/, '');
  return digits(data.toString('base64')) === digits(text) ? data : null;
}

/** Decodes a file whose text goes into znodes. Throws `badFile`. */
export function decodeDataFile(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw new SubtreeError('badFile', errorOf(error).message);
  }
}
