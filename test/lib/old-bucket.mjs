// A bucket on loopback that generates the names which years of small writes leave in an archive.
import { once } from 'node:events';
import { createServer } from 'node:http';

const UPLOAD_MS = 2_000;
export const UPLOADS_PER_DAY = 86_400_000 / UPLOAD_MS;
const UPLOADS_PER_MARK = 75;
const UPLOADS_PER_MERGE = 150;
const DAYS_PER_RESTART = 7;
const RETENTION_MS = 7 * 86_400_000;
const PAGE_ENTRIES = 1_000;

const hex = (number, digits = 0) => number.toString(16).padStart(digits, '0');
const tag = (name, text) => `<${name}>${text}</${name}>`;

/** Names without content for the days before a real snapshot: one log for each slot. */
class GeneratedHistory {
  constructor(snapshotKey, days, hasMerges) {
    const [, cluster, name] = /^(.*)\/index\/(.*)$/.exec(snapshotKey);
    const fields = name.split('-');
    this.cluster = cluster;
    this.hasMerges = hasMerges;
    this.lastSlot = Number.parseInt(fields[2], 16);
    this.lastHash = fields[3];
    this.lastMs = Number.parseInt(fields[7], 16);
    this.firstSlot = this.lastSlot - Math.round(days * UPLOADS_PER_DAY);
  }

  /** The first `count` objects after a key, as `{ key, storedMs }`. */
  after(after, count) {
    const index = `${this.cluster}/index/`;
    const found = [];
    let slot = after < index ? 0 : Infinity;
    if (after.startsWith(index))
      slot = Number(`0x${after.slice(index.length).slice(0, 14).padEnd(14, '0')}`);
    for (
      slot = Math.max(slot, this.firstSlot);
      slot <= this.lastSlot && found.length < count;
      slot++
    ) {
      for (const name of this.namesAt(slot))
        if (index + name > after) found.push({ key: index + name, storedMs: this.timeOf(slot) });
    }
    for (
      slot = this.firstSlot;
      slot < this.lastSlot && found.length < count;
      slot += UPLOADS_PER_DAY
    ) {
      const storedMs = this.timeOf(slot);
      const key = `${this.cluster}/parts/${hex(storedMs)}-${this.writerOf(slot)}-${hex(slot)}-0.part`;
      if (key > after) found.push({ key, storedMs });
    }
    return found;
  }

  namesAt(slot) {
    const count = slot - this.firstSlot;
    const names = count === 0 ? [] : [this.name('log', slot - 1, slot)];
    if (count % UPLOADS_PER_MARK === 0) names.push(this.name('mark', slot, slot));
    if (count % UPLOADS_PER_DAY === 0 && slot < this.lastSlot)
      names.push(this.name('snapshot', slot, slot));
    if (this.hasMerges && count > 0 && count % UPLOADS_PER_MERGE === 0)
      names.push(this.name('log', slot - UPLOADS_PER_MERGE, slot));
    return names.sort();
  }

  name(kind, from, to) {
    const hashOf = (slot) => (slot === this.lastSlot ? this.lastHash : hex(slot, 16));
    const time = hex(this.timeOf(to));
    const points = `${hex(to, 14)}-${hashOf(to)}-${hex(from)}-${hashOf(from)}`;
    return `${points}-0-${time}-0-${time}-1-f0-f0-${hex(RETENTION_MS)}-${this.writerOf(to)}-00000000.${kind}`;
  }

  timeOf(slot) {
    return this.lastMs - (this.lastSlot - slot) * UPLOAD_MS;
  }

  writerOf(slot) {
    return hex(Math.ceil((slot - this.firstSlot) / UPLOADS_PER_DAY / DAYS_PER_RESTART), 8);
  }
}

/** It refuses deletes. After `deleteAll`, its objects exist only as versions behind markers. */
export class OldBucket {
  /** The real objects. */
  objects = new Map();
  listedNames = 0;
  generated = null;
  isDeleted = false;
  server = createServer((request, response) => {
    this.answer(request).then(
      ([status, body]) => response.writeHead(status).end(body),
      () => response.destroy(),
    );
  });

  static async start() {
    const bucket = new OldBucket();
    bucket.server.keepAliveTimeout = 0;
    await once(bucket.server.listen(0, '127.0.0.1'), 'listening');
    bucket.endpoint = `http://127.0.0.1:${bucket.server.address().port}`;
    return bucket;
  }

  keysOf(kind) {
    return [...this.objects.keys()].filter((key) => key.endsWith(`.${kind}`));
  }

  /** Adds a history of so many days before the first snapshot. */
  age(days, { hasMerges }) {
    this.generated = new GeneratedHistory(this.keysOf('snapshot')[0], days, hasMerges);
  }

  deleteAll() {
    this.isDeleted = true;
  }

  stop() {
    this.server.close().closeAllConnections();
  }

  async answer(request) {
    const body = Buffer.concat(await request.toArray());
    const { pathname, searchParams: query } = new URL(request.url, this.endpoint);
    const key = decodeURIComponent(pathname).replace(/^\/[^/]*\/?/, '');
    if (request.method === 'DELETE') return [403, tag('Error', tag('Code', 'AccessDenied'))];
    if (query.has('versions')) return [200, this.listVersions(query)];
    if (query.has('list-type')) return [200, this.listObjects(query)];
    if (request.method === 'PUT') {
      this.objects.set(key, { key, body, storedMs: Date.now() });
      return [200, ''];
    }
    const exists = this.objects.has(key) && (!this.isDeleted || query.has('versionId'));
    return exists
      ? [200, this.objects.get(key).body]
      : [404, tag('Error', tag('Code', 'NoSuchKey'))];
  }

  page(prefix, after, count) {
    const found = [...(this.generated?.after(after, count) ?? []), ...this.objects.values()]
      .filter(({ key }) => key > after && key.startsWith(prefix))
      .sort((a, b) => (a.key < b.key ? -1 : 1))
      .slice(0, count);
    this.listedNames += found.length;
    return { found, next: found.length === count ? found.at(-1).key : null };
  }

  listObjects(query) {
    const prefix = query.get('prefix');
    const result = (rows, next = null) =>
      listing('ListBucketResult', rows, 'NextContinuationToken', next);
    if (this.isDeleted) return result([]);
    if (prefix === 'v1/') {
      const directories = new Set([...this.objects.keys()].map((key) => key.split('/')[1]));
      return result(
        [...directories].map((name) => tag('CommonPrefixes', tag('Prefix', `v1/${name}/`))),
      );
    }
    const after = query.get('continuation-token') ?? query.get('start-after') ?? prefix;
    const { found, next } = this.page(prefix, after, Number(query.get('max-keys') ?? PAGE_ENTRIES));
    return result(
      found.map((one) => tag('Contents', fieldsOf(one) + CONTENT_FIELDS)),
      next,
    );
  }

  listVersions(query) {
    const prefix = query.get('prefix');
    const { found, next } = this.page(prefix, query.get('key-marker') ?? prefix, PAGE_ENTRIES / 2);
    const rows = found.map((one) => {
      const fields = fieldsOf(one) + tag('VersionId', hex(one.storedMs, 32));
      return (
        (this.isDeleted ? tag('DeleteMarker', fields) : '') +
        tag('Version', fields + CONTENT_FIELDS)
      );
    });
    return listing('ListVersionsResult', rows, 'NextKeyMarker', next);
  }
}

/** Amazon S3 sends these too, and decoding them takes time. */
const CONTENT_FIELDS =
  tag('ETag', `&quot;${hex(0, 32)}&quot;`) + tag('Size', 272) + tag('StorageClass', 'STANDARD');

function fieldsOf({ key, storedMs }) {
  return tag('Key', key) + tag('LastModified', new Date(storedMs).toISOString());
}

function listing(root, rows, nextName, next) {
  const head = tag('Name', 'old') + tag('IsTruncated', next !== null);
  return tag(root, head + (next === null ? '' : tag(nextName, next)) + rows.join(''));
}
