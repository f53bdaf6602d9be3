/** Sizes and periods of the uploader. The simulator makes them small. */
export interface Tuning {
  /** Of a log object or a snapshot's part. A single entry may be longer. */
  readonly objectBytes: number;
  /** The period of the marks that show that an ensemble is running. */
  readonly markMs: number;
  /** The period of retention and merging, and the age at which an object may be merged. */
  readonly maintenanceMs: number;
  /** A snapshot is uploaded after this much log, or twice the last snapshot's size if greater. */
  readonly logBytesPerSnapshot: number;
  /** The longest time between two snapshots while there are writes. */
  readonly snapshotMs: number;
}

export const TUNING: Tuning = {
  objectBytes: 4_194_304,
  markMs: 30_000,
  maintenanceMs: 300_000,
  logBytesPerSnapshot: 268_435_456,
  snapshotMs: 86_400_000,
};

/** A running ensemble uploads at least this often, even if its uploader fails while it is idle. */
export const SILENCE_MS: number = 3 * TUNING.markMs;
