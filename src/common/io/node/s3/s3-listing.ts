import { buffer } from 'node:stream/consumers';
import type { ListObjectsV2Command, ListObjectVersionsCommand, S3Client } from '@aws-sdk/client-s3';
import { errorOf } from '../../../base/error-of.ts';
import type { NamePage, VersionPage, VersionPosition } from '../../object-store.ts';
import { statusOf } from './s3-errors.ts';

const BAD_REQUEST = 400;
const UNSUPPORTED_STATUSES = [405, 501];
/** Status 400 alone proves nothing: throttling and an expired token have it too. */
const UNSUPPORTED_TEXT = /^Invalid(Argument|Request)\b|not ?(implemented|supported)|unsupported/i;
/**
 * Google Cloud Storage lists generations, and has no delete markers. A store that ignores the query
 * lists its current objects.
 */
const OTHER_FORMAT = /<(Generation|NextGenerationMarker|Contents)>/;
/** The last middleware in this step sees a reply before it is parsed. */
const BEFORE_PARSING = { step: 'deserialize', priority: 'low' } as const;

/** What the SDK's result leaves out of a reply. */
class RawReply {
  /** The complete XML. The SDK drops the tags that it does not know. */
  text = '';
  /** The store's clock. */
  nowMs: number | undefined;

  async note<T extends { response: unknown }>(result: T): Promise<T> {
    const response = result.response as {
      readonly headers: Record<string, string | undefined>;
      body: AsyncIterable<Uint8Array> | Uint8Array;
    };
    response.body = await buffer(response.body as AsyncIterable<Uint8Array>);
    this.text = response.body.toString();
    this.nowMs = Date.parse(response.headers.date ?? '') || undefined;
    return result;
  }
}

/** One page of a listing, with the token of the next page if there is one. */
export async function readNamePage(
  client: S3Client,
  command: ListObjectsV2Command,
  request: { readonly abortSignal: AbortSignal },
): Promise<NamePage & { readonly next: string | undefined }> {
  const reply = new RawReply();
  command.middlewareStack.add(
    (next) => async (args) => reply.note(await next(args)),
    BEFORE_PARSING,
  );
  const output = await client.send(command, request);
  const { Contents = [], CommonPrefixes = [], IsTruncated, NextContinuationToken } = output;
  // Any web server answers with status 200, which the SDK reads as an empty listing.
  if (output.Name === undefined) throw new Error('the reply is not an S3 listing');
  if (IsTruncated && !NextContinuationToken)
    throw new Error('the listing is incomplete, and has no continuation token');
  const keys = [
    ...Contents.map(({ Key }) => Key ?? ''),
    ...CommonPrefixes.map(({ Prefix }) => Prefix ?? ''),
  ];
  return {
    names: keys.map((key) => detached(key.slice(command.input.Prefix?.length))),
    storedMs: Contents.map(({ LastModified }) => storedMsOf(LastModified)),
    nowMs: reply.nowMs,
    next: IsTruncated ? NextContinuationToken : undefined,
  };
}

/**
 * Null if the reply shows that the store has no listing of versions in S3's format. Any other reply
 * that cannot be read is an error, because it might conceal deleted objects.
 */
export async function readVersionPage(
  client: S3Client,
  command: ListObjectVersionsCommand,
  request: { readonly abortSignal: AbortSignal },
  prefix: string,
): Promise<VersionPage | null> {
  const { KeyMarker, VersionIdMarker } = command.input;
  const isFirst = KeyMarker === undefined;
  const reply = new RawReply();
  command.middlewareStack.add(
    (next) => async (args) => reply.note(await next(args)),
    BEFORE_PARSING,
  );
  const output = await client.send(command, request).catch((error: unknown) => {
    if (isFirst && saysUnsupported(error)) return null;
    throw error;
  });
  if (output === null || (isFirst && OTHER_FORMAT.test(reply.text))) return null;
  const { Name, IsTruncated, NextKeyMarker, NextVersionIdMarker, Versions = [] } = output;
  // Any web server answers with status 200, which the SDK reads as an empty listing.
  if (Name === undefined && IsTruncated === undefined)
    throw new Error('the reply is not an S3 listing');
  let next: VersionPosition | null = null;
  if (IsTruncated) {
    if (!NextKeyMarker || (NextKeyMarker === KeyMarker && NextVersionIdMarker === VersionIdMarker))
      throw new Error('the listing is incomplete, and does not say where it continues');
    if (!NextKeyMarker.startsWith(prefix))
      throw new Error('the listing continues outside the archive');
    next = { key: NextKeyMarker.slice(prefix.length), id: NextVersionIdMarker };
  }
  return {
    versions: Versions.map((row) => ({
      key: detached(row.Key?.slice(prefix.length) ?? ''),
      id: detached(row.VersionId ?? 'null'),
      storedMs: storedMsOf(row.LastModified),
    })),
    nowMs: reply.nowMs,
    hasMarkers: (output.DeleteMarkers ?? []).length > 0,
    next,
  };
}

function saysUnsupported(thrown: unknown): boolean {
  const { name, message } = errorOf(thrown);
  const status = statusOf(thrown) ?? 0;
  // A store that ignores the query may take the request for a read of the empty key.
  if (name === 'NoSuchKey' || UNSUPPORTED_STATUSES.includes(status)) return true;
  return status === BAD_REQUEST && UNSUPPORTED_TEXT.test(`${name} ${message}`);
}

/** The zero value of a date, such as the year 1 or 1970, would make every object look old. */
function storedMsOf(date: Date | undefined): number | undefined {
  const storedMs = date?.getTime() ?? 0;
  return storedMs > 0 ? storedMs : undefined;
}

/** A copy of a part of a reply. In V8, a substring keeps the whole reply in memory. */
function detached(text: string): string {
  return Buffer.from(text).toString();
}
