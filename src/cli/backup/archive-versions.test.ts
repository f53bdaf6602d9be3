import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { newDirectory, Said, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

type Reply = readonly [status: number, body: string];

const refusal = (status: number, code: string, message = ''): Reply => [
  status,
  `<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
];
const listing = (root: string, content: string, isTruncated = false): Reply => [
  200,
  `<${root}><Name>b</Name><IsTruncated>${isTruncated}</IsTruncated>${content}</${root}>`,
];
const GENERATION = '<Version><Key>v1/a</Key><Generation>1</Generation></Version>';
const NEXT_GENERATION =
  '<NextMarker>v1/a</NextMarker><NextGenerationMarker>1</NextGenerationMarker>';

const UNSUPPORTED: Record<string, Reply> = {
  "Google's format": listing('ListBucketResult', GENERATION),
  "Google's format, truncated": listing('ListBucketResult', GENERATION + NEXT_GENERATION, true),
  'the current objects': listing('ListBucketResult', '<Contents><Key>v1/a</Key></Contents>'),
  NoSuchKey: refusal(404, 'NoSuchKey'),
  NotImplemented: refusal(501, 'NotImplemented'),
  InvalidArgument: refusal(400, 'InvalidArgument'),
  '"not supported"': refusal(400, 'BadRequest', 'Versioning is not supported'),
  AccessDenied: refusal(403, 'AccessDenied'),
};
const UNREADABLE: Record<string, Reply> = {
  'a web page': [200, '<html><body>Welcome</body></html>'],
  'a page without a next marker': listing('ListVersionsResult', '', true),
  'the same page again': listing('ListVersionsResult', '<NextKeyMarker>a</NextKeyMarker>', true),
  InternalError: refusal(500, 'InternalError'),
  ExpiredToken: refusal(400, 'ExpiredToken'),
  ThrottlingException: refusal(400, 'ThrottlingException'),
  RequestThrottled: refusal(403, 'RequestThrottled'),
};

/** The first version of every object, and the current ones. */
const first = new Map<string, Buffer>();
let current = new Map<string, Buffer>();
let written = new Map<string, Buffer>();
/** Replaces the bucket's listing of versions. */
let versionsReply: Reply | null = null;
let endpoint = '';
const zxids: string[] = [];

const bucket = createServer(async (request, response) => {
  const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://bucket');
  const key = decodeURIComponent(pathname).slice('/bucket/'.length);
  const body = await buffer(request);
  const send = ([status, text]: Reply) => response.writeHead(status).end(text);
  if (query.has('versions')) return send(versionsReply ?? listVersions(query));
  if (query.has('list-type'))
    return send(listObjects(query.get('prefix') ?? '', query.get('start-after') ?? ''));
  if (request.method === 'PUT') current.set(key, body);
  if (request.method === 'DELETE') current.delete(key);
  if (request.method !== 'GET') return response.end();
  const bytes = (query.has('versionId') ? first : current).get(key);
  return bytes === undefined ? send(refusal(404, 'NoSuchKey')) : response.end(bytes);
});

function listObjects(prefix: string, after: string): Reply {
  const keys = [...current.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
  const names = new Set(keys.map((key) => key.slice(prefix.length).replace(/\/.*/, '/')));
  const entries = [...names].map((name) =>
    name.endsWith('/')
      ? `<CommonPrefixes><Prefix>${prefix}${name}</Prefix></CommonPrefixes>`
      : `<Contents><Key>${prefix}${name}</Key></Contents>`,
  );
  return listing('ListBucketResult', entries.join(''));
}

function listVersions(query: URLSearchParams): Reply {
  const [prefix, after] = [query.get('prefix') ?? '', query.get('key-marker') ?? ''];
  const keys = [...first.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
  const row = (tag: string, key: string, id: number) =>
    `<${tag}><Key>${key}</Key><VersionId>${id}</VersionId></${tag}>`;
  const rows = keys.map(
    (key) => (current.has(key) ? '' : row('DeleteMarker', key, 2)) + row('Version', key, 1),
  );
  return listing('ListVersionsResult', rows.join(''));
}

const quoll = (...args: string[]) => runWithStdio([...args, 's3://bucket', '--endpoint', endpoint]);
const settings = () => ['quoll.archive.url=s3://bucket', `quoll.archive.endpoint=${endpoint}`];
/** The log object that ends with this transaction. */
const logOf = (zxid = '') =>
  [...current.keys()].find(
    (key) => key.endsWith('.log') && key.split('/').at(-1)?.split('-')[4] === zxid.slice(2),
  ) as string;

/** An empty server, whose start ends with the test. */
function launch(): { said: Said; started: Promise<TestRun> } {
  const said = new Said();
  const stop = new AbortController();
  const directory = newDirectory();
  const started = TestRun.start(settings(), { directory, said, stopped: stop.signal });
  const ended = started.catch(() => null);
  onTestFinished(async () => {
    stop.abort();
    await (await ended)?.end();
    rmSync(directory, { recursive: true, force: true });
  });
  return { said, started };
}

const hasSaid = ({ messages }: Said, start: string) => messages.some((m) => m.startsWith(start));

function stubCredentials(): void {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret-of-the-test');
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1');
}

beforeAll(async () => {
  stubCredentials();
  await once(bucket.listen(0, '127.0.0.1'), 'listening');
  endpoint = `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`;
  const run = await TestRun.start([...settings(), 'quoll.archive.intervalMs=10']);
  const client = await connect(`127.0.0.1:${run.server.port}`);
  for (const path of ['/a', '/b', '/c']) {
    await client.create(path);
    zxids.push(`0x${(await client.exists(path))?.czxid.toString(16)}`);
    await until(() => logOf(zxids.at(-1)));
  }
  await client.close();
  await run.end();
  written = current;
  for (const [key, bytes] of written) first.set(key, bytes);
});

beforeEach(() => {
  stubCredentials();
  current = new Map(written);
  versionsReply = null;
});

afterAll(() => {
  bucket.close();
  vi.unstubAllEnvs();
});

describe('a listing of versions that is answered with', () => {
  it.each(Object.entries({ ...UNSUPPORTED, ...UNREADABLE }))(
    '%s fails only a restore with --hidden',
    async (name, reply) => {
      versionsReply = reply;
      current.delete(logOf(zxids[1]));
      const { code, err } = await quoll('restore', '--dry-run', '--until', `${zxids[0]}`);
      expect([code, err]).toEqual([0, expect.stringContaining('cannot check whether')]);
      expect(err).not.toContain('trying again');
      // These are retried for two minutes.
      if (/Internal|Throttl|Expired/.test(name)) return;
      expect((await quoll('restore', '--dry-run', '--hidden')).code).not.toBe(0);
    },
  );

  it.each(Object.entries(UNSUPPORTED))(
    '%s lets an empty server warn and start',
    async (_, reply) => {
      versionsReply = reply;
      current.clear();
      const { said, started } = launch();
      await started;
      expect(hasSaid(said, 'cannot check whether the archive was deleted')).toBe(true);
    },
  );

  it.each(Object.entries(UNREADABLE))('%s keeps an empty server waiting', async (_, reply) => {
    versionsReply = reply;
    current.clear();
    const { said } = launch();
    await expect.poll(() => hasSaid(said, 'bootstrap is waiting for the archive')).toBe(true);
  });
});

it('names --hidden when an object was overwritten, which then restores everything', async () => {
  expect((await quoll('restore', '--dry-run')).err).toBe('');
  current.set(logOf(zxids[1]), Buffer.alloc(100));
  for (const command of [['restore', '--dry-run'], ['archive', 'verify'], ['log']]) {
    const { code, err } = await quoll(...command);
    expect([code, err]).toEqual([3, expect.stringMatching(/may be intact\. Add --hidden/)]);
    expect(await quoll(...command, '--hidden')).toMatchObject({ code: 0, err: '' });
  }
  const listed = await quoll('archive', 'list');
  expect([listed.code, listed.out]).toEqual([0, expect.stringContaining('were not checked')]);
});

// MinIO lists an object as a folder if its write or its deletion was interrupted.
it('treats an object that is listed as a folder like a deleted one', async () => {
  versionsReply = listing('ListVersionsResult', '');
  for (const key of written.keys()) {
    current = new Map(written);
    current.delete(key);
    const deleted = await quoll('restore', '--dry-run');
    current.set(`${key}/leftover`, Buffer.alloc(0));
    expect(await quoll('restore', '--dry-run'), key).toEqual(deleted);
  }
});
