import { Readable } from 'node:stream';
import { ListObjectsV2Command, ListObjectVersionsCommand, S3Client } from '@aws-sdk/client-s3';
import { expect, it } from 'vitest';
import { readNamePage } from './s3-listing.ts';
import { readVersionPage } from './s3-versions.ts';

const DATE = '2026-03-01T12:00:00.000Z';
const DATE_MS = Date.parse(DATE);
const INPUT = { Bucket: 'bucket', Prefix: 'é/' };
const REQUEST = { abortSignal: new AbortController().signal };

/** Opens no connection. The reply arrives byte by byte, which splits its characters. */
function clientOf(rows: string) {
  const bytes = Buffer.from(`<Result><Name>bucket</Name>${rows}</Result>`);
  const body = Readable.from([...bytes].map((byte) => Buffer.of(byte)));
  const response = { statusCode: 200, headers: { date: new Date(DATE).toUTCString() }, body };
  return new S3Client({
    endpoint: 'http://127.0.0.1',
    region: 'r',
    defaultsMode: 'standard',
    credentials: { accessKeyId: 'id', secretAccessKey: 'secret' },
    requestHandler: { handle: async () => ({ response }) },
  });
}

const row = (tag: string, name: string, date = DATE, id = '1') =>
  `<${tag}>\n<Key>é/${name}</Key><VersionId>${id}</VersionId><LastModified>${date}</LastModified></${tag}>`;
const namesIn = (rows: string) =>
  readNamePage(clientOf(rows), new ListObjectsV2Command(INPUT), REQUEST);
const versionsIn = (rows: string) =>
  readVersionPage(clientOf(rows), new ListObjectVersionsCommand(INPUT), REQUEST, INPUT.Prefix);

it.each([
  ['', ''],
  [' a+b%20 $1 > ', ' a+b%20 $1 > '],
  ['日本🦘', '日本🦘'],
  ['a\nb', 'a\nb'],
  ['a&amp;lt;b', 'a&lt;b'],
  ['&#39;&#x22;&#xD;', '\'"\r'],
  ['&lt;/Key&gt;&lt;/Contents&gt;', '</Key></Contents>'],
  ['<![CDATA[a<b]]>', 'a<b'],
])('reads the key %j between two others', async (xml, name) => {
  const rows = (tag: string) => ['first', xml, 'last'].map((one) => row(tag, one)).join('');
  const names = ['first', name, 'last'];
  const storedMs = names.map(() => DATE_MS);
  expect(await namesIn(rows('Contents'))).toEqual({ names, storedMs, nowMs: DATE_MS });
  expect(await versionsIn(rows('Version') + row('DeleteMarker', xml))).toEqual({
    versions: names.map((key) => ({ key, id: '1', storedMs: DATE_MS })),
    nowMs: DATE_MS,
    hasMarkers: true,
    next: null,
  });
});

it('reads a row with an attribute, and none in a comment', async () => {
  const [a, b] = [row('Contents', 'a'), row('Contents', 'b')];
  expect((await namesIn(a.replace('>', ' xmlns="">') + b)).names).toEqual(['a', 'b']);
  expect((await namesIn(`<!-- ${a} -->${b}`)).names).toEqual(['b']);
});

it('reads an escaped version id', async () => {
  expect((await versionsIn(row('Version', 'a', DATE, '1&#43;')))?.versions[0]?.id).toBe('1+');
});

it.each([
  '',
  '0001-01-01T00:00:00Z',
  '1970-01-01T00:00:00Z',
  '2026-03-01T12:00:00',
  new Date(DATE).toUTCString(),
])('takes no age from the date %j', async (date) => {
  expect((await namesIn(row('Contents', 'a', date))).storedMs).toEqual([undefined]);
});
