import type { ListObjectVersionsCommand, S3Client } from '@aws-sdk/client-s3';
import { errorOf } from '../../../base/error-of.ts';
import type { VersionPage, VersionPosition } from '../../object-store.ts';
import { statusOf } from './s3-errors.ts';
import { detached, S3ListingReply, storedMsOf } from './s3-listing.ts';

const BAD_REQUEST = 400;
const UNSUPPORTED_STATUSES = [405, 501];
/** Status 400 alone proves nothing: throttling and an expired token have it too. */
const UNSUPPORTED_TEXT = /^Invalid(Argument|Request)\b|not ?(implemented|supported)|unsupported/i;
/**
 * Google Cloud Storage lists generations, and has no delete markers. A store that ignores the query
 * lists its current objects.
 */
const OTHER_FORMAT = /<(Generation|NextGenerationMarker|Contents)>/;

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
  const reply = new S3ListingReply();
  command.middlewareStack.add(
    (next) => async (args) => reply.intercept(await next(args)),
    S3ListingReply.STEP,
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
    versions: (reply.rows?.Version ?? Versions).map((row) => ({
      key: detached(row.Key?.slice(prefix.length) ?? ''),
      id: detached(row.VersionId ?? 'null'),
      storedMs: storedMsOf(row),
    })),
    nowMs: reply.nowMs,
    hasMarkers: (reply.rows?.DeleteMarker ?? output.DeleteMarkers ?? []).length > 0,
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
