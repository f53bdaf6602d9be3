import { StorageError } from '../storage/errors.ts';

export function unusable(path: string, what: string, advice: string): StorageError {
  return new StorageError('foreign', path, -1, -1, what, advice);
}
