import type { S3Client } from '@aws-sdk/client-s3';
import { errorOf } from '../../base/error-of.ts';
import { type ObjectStore, ObjectStoreError, type S3Location } from '../object-store.ts';

type Sdk = typeof import('@aws-sdk/client-s3');
interface Request {
  readonly abortSignal: AbortSignal;
}

const DEFAULT_REGION = 'us-east-1';
const CONNECT_TIMEOUT_MS = 5_000;
const SILENCE_TIMEOUT_MS = 15_000;
/** For one call with its retries. An object of 4 MiB needs 35 KiB/s. */
const CALL_TIMEOUT_MS = 120_000;
const MESSAGE_CHARS_MAX = 200;

/** Amazon S3 or a compatible store. The SDK is loaded by the first request. */
export class S3Store implements ObjectStore {
  readonly name: string;
  private readonly location: S3Location;
  private readonly inFlight = new Set<AbortController>();
  private opened: Promise<{ sdk: Sdk; client: S3Client }> | null = null;
  private isClosed = false;

  constructor(location: S3Location) {
    this.location = location;
    this.name = `s3://${location.bucket}/${location.prefix}`.replace(/\/$/, '');
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.call('write', key, (sdk, client, request) =>
      client.send(new sdk.PutObjectCommand({ ...this.address(key), Body: bytes }), request),
    );
  }

  get(key: string): Promise<Uint8Array | null> {
    return this.call('read', key, async (sdk, client, request) => {
      try {
        const { Body } = await client.send(new sdk.GetObjectCommand(this.address(key)), request);
        return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
      } catch (error) {
        if (errorOf(error).name === 'NoSuchKey') return null;
        throw error;
      }
    });
  }

  async remove(key: string): Promise<void> {
    await this.call('delete', key, (sdk, client, request) =>
      client.send(new sdk.DeleteObjectCommand(this.address(key)), request),
    );
  }

  async *list(directory: string, after = ''): AsyncGenerator<string[]> {
    const { Bucket, Key: Prefix } = this.address(`${directory}/`);
    const StartAfter = after === '' ? undefined : Prefix + after;
    let ContinuationToken: string | undefined;
    do {
      const input = { Bucket, Prefix, Delimiter: '/', StartAfter, ContinuationToken };
      const page = await this.call('list', directory, async (sdk, client, request) => {
        const output = await client.send(new sdk.ListObjectsV2Command(input), request);
        // Any web server answers with status 200, which the SDK reads as an empty listing.
        if (output.Name === undefined) throw new Error('the reply is not an S3 listing');
        if (output.IsTruncated && !output.NextContinuationToken)
          throw new Error('the listing is incomplete, and has no continuation token');
        return output;
      });
      const objects = (page.Contents ?? []).map(({ Key }) => Key ?? '');
      const directories = (page.CommonPrefixes ?? []).map((one) => one.Prefix?.slice(0, -1) ?? '');
      yield [...objects, ...directories].map((key) => key.slice(Prefix.length));
      ContinuationToken = page.IsTruncated ? page.NextContinuationToken : undefined;
    } while (ContinuationToken !== undefined);
  }

  close(): void {
    this.isClosed = true;
    for (const controller of this.inFlight) controller.abort(new Error('the store is closed'));
    this.opened?.then(
      ({ client }) => client.destroy(),
      () => {},
    );
  }

  private address(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.location.bucket, Key: this.location.prefix + key };
  }

  private async call<T>(
    verb: string,
    key: string,
    run: (sdk: Sdk, client: S3Client, request: Request) => Promise<T>,
  ): Promise<T> {
    const controller = new AbortController();
    const { signal } = controller;
    const timer = setTimeout(() => controller.abort(new Error('timed out')), CALL_TIMEOUT_MS);
    this.inFlight.add(controller);
    // The credential providers ignore the signal.
    const aborted = new Promise<never>((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason));
    });
    try {
      if (this.isClosed) throw new Error('the store is closed');
      this.opened ??= openClient(this.location);
      const done = this.opened.then(({ sdk, client }) => run(sdk, client, { abortSignal: signal }));
      return await Promise.race([done, aborted]);
    } catch (error) {
      throw new ObjectStoreError(`cannot ${verb} ${this.name}/${key}: ${describe(error)}`);
    } finally {
      clearTimeout(timer);
      this.inFlight.delete(controller);
    }
  }
}

async function openClient(location: S3Location): Promise<{ sdk: Sdk; client: S3Client }> {
  // The SDK is bundled, so its notice about the Node.js versions of later releases does not apply.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const sdk = await import('@aws-sdk/client-s3');
  const { AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  const client = new sdk.S3Client({
    region: location.region ?? (AWS_REGION || AWS_DEFAULT_REGION || DEFAULT_REGION),
    ...(location.endpoint === null ? {} : { endpoint: location.endpoint }),
    forcePathStyle: location.pathStyle,
    followRegionRedirects: location.endpoint === null,
    // Many compatible stores reject the SDK's checksum headers. The signature covers the body.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout: SILENCE_TIMEOUT_MS },
  });
  return { sdk, client };
}

/**
 * An S3 error's text and fields may quote the request with its session token, so only its code is
 * kept. A credential provider's text may quote a file or a reply.
 */
function describe(thrown: unknown): string {
  const error: Error & { code?: string; $metadata?: { httpStatusCode?: number } } = errorOf(thrown);
  if (error.name === 'CredentialsProviderError')
    return 'no AWS credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
  const status = error.$metadata?.httpStatusCode;
  const text =
    status === undefined ? error.message || error.code : `${error.name} (HTTP ${status})`;
  return (text ?? error.name).slice(0, MESSAGE_CHARS_MAX);
}
