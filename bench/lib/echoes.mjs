// What the floors that echo have in common: replies of zeros, and a log to write to.
import { constants, openSync, writeFileSync } from 'node:fs';

export const REPLIES_PER_WRITE = 1024;
/** Appends go into zeros and begin anew at the end, as in a log whose files are used again. */
export const LOG_BYTES = 64 << 20;

/** Opens a file of zeros whose writes are on the disk when they are reported done. */
export function openLog(file) {
  writeFileSync(file, Buffer.alloc(LOG_BYTES), { flush: true });
  return openSync(file, constants.O_WRONLY | constants.O_DSYNC);
}

/** So many frames with `bytes` each, lengths included, as one write sends at most. */
export function repeatedFrame(bytes) {
  const frames = Buffer.alloc(bytes * REPLIES_PER_WRITE);
  for (let at = 0; at < frames.length; at += bytes) frames.writeUInt32BE(bytes - 4, at);
  return frames;
}
