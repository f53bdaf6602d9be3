import { buffer } from 'node:stream/consumers';
import type { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import type { NamePage } from '../../object-store.ts';

/** The elements that a listing has for each object. */
const ROW = /<(Contents|Version|DeleteMarker)>(.*?)<\/\1>/gs;
const ROW_END = /<\/(Contents|Version|DeleteMarker)\b/;
const KEY = /<Key>([^<&]*)<\/Key>/;
const VERSION_ID = /<VersionId>([^<&]*)<\/VersionId>/;
/** A date without a zone would be read as local time. */
const LAST_MODIFIED = /<LastModified>([^<&]*(?:Z|[+-]\d\d:\d\d))<\/LastModified>/;

/** The fields have the SDK's names. */
interface Row {
  readonly Key?: string | undefined;
  readonly VersionId?: string | undefined;
  readonly LastModified?: Date | undefined;
}

type Rows = Record<'Contents' | 'Version' | 'DeleteMarker', Row[]>;

/**
 * The reply to a listing, before the SDK decodes it. The SDK blocks the event loop for 20 to 90 ms
 * with a page of 1,000 objects, so their rows are read here, and the SDK gets only the rest. A page
 * with an escaped name or unusual markup goes to the SDK unchanged.
 */
export class S3ListingReply {
  /** The last middleware in this step sees the reply before it is parsed. */
  static readonly STEP = { step: 'deserialize', priority: 'low' } as const;
  /** The complete XML. The SDK drops the tags that it does not know. */
  text = '';
  /** The store's clock. */
  nowMs: number | undefined;
  /** Null if the SDK's result has the rows. */
  rows: Rows | null = null;

  async intercept<T extends { response: unknown }>(result: T): Promise<T> {
    const response = result.response as {
      readonly headers: Record<string, string | undefined>;
      body: AsyncIterable<Uint8Array> | Uint8Array;
    };
    this.text = (await buffer(response.body as AsyncIterable<Uint8Array>)).toString();
    this.nowMs = Date.parse(response.headers.date ?? '') || undefined;
    const rows: Rows = { Contents: [], Version: [], DeleteMarker: [] };
    const rest = this.text.replace(ROW, (row, name: keyof Rows, fields: string) => {
      const Key = KEY.exec(fields)?.[1];
      const VersionId = VERSION_ID.exec(fields)?.[1];
      if (Key === undefined || (name === 'Version' && VersionId === undefined)) return row;
      const LastModified = new Date(LAST_MODIFIED.exec(fields)?.[1] ?? Number.NaN);
      rows[name].push({ Key, VersionId, LastModified });
      return '';
    });
    this.rows = ROW_END.test(rest) || this.text.includes('<!') ? null : rows;
    response.body = Buffer.from(this.rows === null ? this.text : rest);
    return result;
  }
}

/** One page of a listing, with the token of the next page if there is one. */
export async function readNamePage(
  client: S3Client,
  command: ListObjectsV2Command,
  request: { readonly abortSignal: AbortSignal },
): Promise<NamePage & { readonly next: string | undefined }> {
  const reply = new S3ListingReply();
  command.middlewareStack.add(
    (next) => async (args) => reply.intercept(await next(args)),
    S3ListingReply.STEP,
  );
  const output = await client.send(command, request);
  const { CommonPrefixes = [], IsTruncated, NextContinuationToken } = output;
  // Any web server answers with status 200, which the SDK reads as an empty listing.
  if (output.Name === undefined) throw new Error('the reply is not an S3 listing');
  if (IsTruncated && !NextContinuationToken)
    throw new Error('the listing is incomplete, and has no continuation token');
  const objects: readonly Row[] = reply.rows?.Contents ?? output.Contents ?? [];
  const keys = [
    ...objects.map(({ Key }) => Key ?? ''),
    ...CommonPrefixes.map(({ Prefix }) => Prefix ?? ''),
  ];
  return {
    names: keys.map((key) => detached(key.slice(command.input.Prefix?.length))),
    storedMs: objects.map(storedMsOf),
    nowMs: reply.nowMs,
    next: IsTruncated ? NextContinuationToken : undefined,
  };
}

/** The zero value of a date, such as the year 1 or 1970, would make every object look old. */
export function storedMsOf({ LastModified }: Row): number | undefined {
  const storedMs = LastModified?.getTime() ?? 0;
  return storedMs > 0 ? storedMs : undefined;
}

/** A copy of a part of a reply. In V8, a substring keeps the whole reply in memory. */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}
