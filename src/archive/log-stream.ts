import { StorageError } from '../storage/errors.ts';
import { decodeLog, type LogContent, readLog } from './log-object.ts';
import { type IndexObject, listIndex, pointOf, samePoint } from './names.ts';
import type { Objects } from './objects.ts';

const OBJECTS_AHEAD = 16;
const BYTES_AHEAD = 33_554_432;

/** Downloads log objects in order, a bounded amount ahead of the caller. */
export async function* streamLogs(
  objects: Objects,
  cluster: string,
  logs: readonly IndexObject[],
  onWarning: (warning: string) => void,
): AsyncGenerator<{ object: IndexObject; content: LogContent }> {
  const downloads: Promise<Uint8Array>[] = [];
  const substitutes = new Substitutes(objects, cluster);
  let next = 0;
  let bytesAhead = 0;
  for (const object of logs) {
    while (next < logs.length && downloads.length < OBJECTS_AHEAD && bytesAhead < BYTES_AHEAD) {
      const { key, bytes } = logs[next++] as IndexObject;
      const download = objects.get(key);
      // The failure is reported when the object is needed.
      download.catch(() => {});
      downloads.push(download);
      bytesAhead += bytes;
    }
    bytesAhead -= object.bytes;
    let content: LogContent;
    try {
      content = decodeLog(objects, object, await (downloads.shift() as Promise<Uint8Array>));
    } catch (error) {
      if (!(error instanceof StorageError) || error.kind !== 'damage') throw error;
      content = await substitutes.find(object, error);
      if ((await objects.store.get(object.key)) !== null)
        onWarning(`${error.finding}; its entries were read from another object`);
    }
    yield { object, content };
  }
}

/** Finds an object's entries in another one. A server may have merged it since the listing. */
class Substitutes {
  private readonly objects: Objects;
  private readonly cluster: string;
  private last: LogContent | null = null;

  constructor(objects: Objects, cluster: string) {
    this.objects = objects;
    this.cluster = cluster;
  }

  async find(lost: IndexObject, cause: StorageError): Promise<LogContent> {
    const known = this.partOfLast(lost);
    if (known !== null) return known;
    for await (const object of listIndex(this.objects.store, this.cluster, lost.to.slot)) {
      if (object.kind !== 'log' || object.from.slot > lost.from.slot) continue;
      this.last = await readLog(this.objects, object).catch((error: unknown) => {
        if (error instanceof StorageError) return null;
        throw error;
      });
      const found = this.partOfLast(lost);
      if (found !== null) return found;
    }
    throw cause;
  }

  private partOfLast({ from, to }: IndexObject): LogContent | null {
    if (this.last === null) return null;
    const { previous, entries, digest } = this.last;
    const end = entries[to.slot - previous.slot - 1];
    if (from.slot < previous.slot || end === undefined || !samePoint(pointOf(end), to)) return null;
    return {
      previous: entries[from.slot - previous.slot - 1] ?? previous,
      entries: entries.slice(from.slot - previous.slot, to.slot - previous.slot),
      digest,
    };
  }
}
