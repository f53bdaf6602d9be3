import { isDiskError } from '../io/disk.ts';
import { StorageError } from '../storage/errors.ts';

export function unusable(path: string, what: string, advice: string): StorageError {
  return new StorageError('foreign', path, -1, -1, what, advice);
}

/** The arguments name a source, or a point in it, that does not exist or does not fit. */
export class WrongSourceError extends StorageError {
  constructor(path: string, what: string, advice: string) {
    super('foreign', path, -1, -1, what, advice);
  }
}

/** Whether a source was refused, as opposed to a failure to read one that may have the data. */
export function isRefusedSource(error: unknown): boolean {
  return error instanceof WrongSourceError || isDiskError(error, 'ELOCKED');
}
