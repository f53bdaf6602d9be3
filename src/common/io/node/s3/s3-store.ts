import { createHash, getFips } from 'node:crypto';
import type { PutObjectCommandInput, S3Client, S3ClientConfig } from '@aws-sdk/client-s3';
import { errorOf } from '../../../base/error-of.ts';
import { unlessAborted } from '../../abort.ts';
import type { Logger } from '../../logger.ts';
import {
  type FirstVersions,
  type NamePage,
  type ObjectStore,
  ObjectStoreError,
  type S3Location,
  type VersionPage,
  type VersionPosition,
} from '../../object-store.ts';
import { credentialsOf } from './credentials.ts';
import { proxyAgent } from './https-proxy.ts';
import { RenewingS3Client } from './renewing-s3-client.ts';
import { S3Download } from './s3-download.ts';
import { bucketRegionIn, classOf, describeS3Error, statusOf } from './s3-errors.ts';
import { readNamePage } from './s3-listing.ts';
import { readVersionPage } from './s3-versions.ts';

type Sdk = typeof import('@aws-sdk/client-s3');
interface Request {
  readonly abortSignal: AbortSignal;
}
type Call<T> = (sdk: Sdk, client: S3Client, request: Request) => Promise<T>;

export interface S3StoreOptions {
  /** The regions to which buckets have redirected. Stores that share it get only one redirect. */
  readonly bucketRegions?: Map<string, string>;
  readonly onRedirect?: (region: string) => void;
  /** Learns why the previous credentials stay in use. */
  readonly onRenewalFailure?: (reason: string) => void;
}

const DEFAULT_REGION = 'us-east-1';
const CONNECT_TIMEOUT_MS = 5_000;
const SILENCE_TIMEOUT_MS = 15_000;
/** For one call with its retries. An upload of 4 MiB needs 35 KiB/s; a download resumes. */
const CALL_TIMEOUT_MS = 120_000;
const RANGE_NOT_SATISFIABLE = 416;
/** A store that sends the same start again and again makes no progress. */
const RESTARTS_MAX = 3;

/** Amazon S3 or a compatible store. The SDK is loaded by the first request. */
export class S3Store implements ObjectStore {
  readonly name: string;
  readonly firstVersions: FirstVersions = {
    list: (directory, from) => this.listVersions(directory, from),
    get: (key, id) => this.download(key, id),
  };
  private readonly location: S3Location;
  private readonly options: S3StoreOptions;
  private readonly bucketRegions: Map<string, string>;
  private readonly inFlight = new Set<AbortController>();
  private opened: Promise<{ sdk: Sdk; clients: RenewingS3Client }> | null = null;
  private isClosed = false;

  constructor(location: S3Location, options: S3StoreOptions = {}) {
    this.options = options;
    this.bucketRegions = options.bucketRegions ?? new Map();
    this.location = location;
    this.name = `s3://${location.bucket}/${location.prefix}`.replace(/\/$/, '');
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { serverSideEncryption, kmsKeyId } = this.location;
    const input: PutObjectCommandInput = {
      ...this.address(key),
      ...checksumOf(bytes),
      Body: bytes,
      ServerSideEncryption: serverSideEncryption,
      SSEKMSKeyId: kmsKeyId,
    };
    await this.call('write', key, (sdk, client, request) =>
      client.send(new sdk.PutObjectCommand(input), request),
    );
  }

  get(key: string): Promise<Uint8Array | null> {
    return this.download(key, undefined);
  }

  async remove(key: string): Promise<void> {
    await this.call('delete', key, async (sdk, client, request) => {
      try {
        await client.send(new sdk.DeleteObjectCommand(this.address(key)), request);
      } catch (error) {
        // Google Cloud Storage reports a missing key, unlike Amazon S3.
        if (errorOf(error).name !== 'NoSuchKey') throw error;
      }
    });
  }

  async *list(directory: string, after = ''): AsyncGenerator<NamePage> {
    const { Bucket, Key: Prefix } = this.address(`${directory}/`);
    const StartAfter = after === '' ? undefined : Prefix + after;
    let ContinuationToken: string | undefined;
    do {
      const input = { Bucket, Prefix, Delimiter: '/', StartAfter, ContinuationToken };
      const page = await this.call('list', directory, (sdk, client, request) =>
        readNamePage(client, new sdk.ListObjectsV2Command(input), request),
      );
      yield page;
      ContinuationToken = page.next;
    } while (ContinuationToken !== undefined);
  }

  close(): void {
    this.isClosed = true;
    for (const controller of this.inFlight) controller.abort(new Error('the store is closed'));
    this.opened?.then(
      ({ clients }) => clients.destroy(),
      () => {},
    );
  }

  /** Resumes for as long as each attempt gets further than the one before. */
  private async download(key: string, VersionId: string | undefined): Promise<Uint8Array | null> {
    const download = new S3Download();
    const attempt: Call<Uint8Array | null> = async (sdk, client, request) => {
      for (let restarts = 0; restarts < RESTARTS_MAX; restarts++) {
        try {
          const input = { ...this.address(key), VersionId, Range: download.range };
          const reply = await client.send(new sdk.GetObjectCommand(input), request);
          const bytes = await download.receive(reply, request.abortSignal);
          if (bytes !== null) return bytes;
        } catch (error) {
          if (/^NoSuch(Key|Version)$/.test(errorOf(error).name)) return null;
          if (statusOf(error) !== RANGE_NOT_SATISFIABLE) throw error;
          download.restart();
        }
      }
      throw new Error('the store keeps sending another part than the requested one');
    };
    for (let reachedBytes = 0; ; reachedBytes = download.receivedBytes) {
      try {
        return await this.call('read', key, attempt);
      } catch (error) {
        const hasAdvanced = download.receivedBytes > reachedBytes;
        if (!(error instanceof ObjectStoreError && error.isTransient && hasAdvanced)) throw error;
      }
    }
  }

  private listVersions(
    directory: string,
    from: VersionPosition | null,
  ): Promise<VersionPage | null> {
    const { Bucket, Key: Prefix } = this.address(`${directory}/`);
    const KeyMarker = from === null ? undefined : this.address(from.key).Key;
    const input = { Bucket, Prefix, KeyMarker, VersionIdMarker: from?.id };
    return this.call('list the versions of', directory, (sdk, client, request) => {
      const command = new sdk.ListObjectVersionsCommand(input);
      return readVersionPage(client, command, request, this.location.prefix);
    });
  }

  private address(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.location.bucket, Key: this.location.prefix + key };
  }

  private async call<T>(verb: string, key: string, run: Call<T>): Promise<T> {
    const controller = new AbortController();
    const { signal } = controller;
    const onTimeout = (): void =>
      controller.abort(Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' }));
    const timer = setTimeout(onTimeout, CALL_TIMEOUT_MS);
    this.inFlight.add(controller);
    const secrets = [process.env.AWS_SECRET_ACCESS_KEY, process.env.AWS_SESSION_TOKEN];
    let renewing: RenewingS3Client | undefined;
    try {
      if (this.isClosed) throw new Error('the store is closed');
      this.opened ??= openClient(this.location, this.bucketRegions, this.options.onRenewalFailure);
      const done = this.opened.then(async ({ sdk, clients }) => {
        const client = await clients.current();
        // The client caches them, so the request is signed with these.
        const { secretAccessKey, sessionToken } = await credentialsOf(client);
        secrets.push(secretAccessKey, sessionToken);
        renewing = clients;
        return this.followRedirect(client, () => run(sdk, client, { abortSignal: signal }));
      });
      // The credential providers ignore the signal.
      return await unlessAborted(done, signal);
    } catch (error) {
      const message = `cannot ${verb} ${this.name}/${key}: ${describeS3Error(error, secrets)}`;
      const { isTransient, isForbidden, endsCredentials } = classOf(error);
      if (endsCredentials) renewing?.noteRejection();
      throw new ObjectStoreError(message, isForbidden, isTransient, statusOf(error) !== undefined);
    } finally {
      clearTimeout(timer);
      this.inFlight.delete(controller);
    }
  }

  /** The SDK can follow redirects too, but would send every request to the wrong region first. */
  private async followRedirect<T>(client: S3Client, send: () => Promise<T>): Promise<T> {
    const { bucket, endpoint } = this.location;
    const triedRegion = await client.config.region();
    try {
      return await send();
    } catch (error) {
      const region = bucketRegionIn(error);
      if (endpoint !== null || !region || region === triedRegion) throw error;
      if (region !== this.bucketRegions.get(bucket)) this.options.onRedirect?.(region);
      this.bucketRegions.set(bucket, region);
      return send();
    }
  }
}

/** Opens the stores of one server, which log their events and learn from each other's redirects. */
export function s3Opener(logger: Logger): (location: S3Location) => S3Store {
  const shared: S3StoreOptions = {
    bucketRegions: new Map(),
    onRedirect: (region) =>
      logger.info({ region }, 'the bucket is in another region; set quoll.archive.region to it'),
    onRenewalFailure: (reason) => logger.warn({ reason }, 'cannot renew the AWS credentials'),
  };
  return (location) => new S3Store(location, shared);
}

async function openClient(
  location: S3Location,
  bucketRegions: ReadonlyMap<string, string>,
  onRenewalFailure: (reason: string) => void = () => {},
): Promise<{ sdk: Sdk; clients: RenewingS3Client }> {
  // The SDK is bundled, so its notice about the Node.js versions of later releases does not apply.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const sdk = await import('@aws-sdk/client-s3');
  const region = await configuredRegion(location);
  const httpsAgent = await proxyAgent(process.env);
  const config: S3ClientConfig & { readonly ignoreCache: boolean } = {
    // The credential providers get this too. Without it, they read each file once per process.
    ignoreCache: true,
    region: async () => bucketRegions.get(location.bucket) ?? region,
    ...(location.endpoint === null ? {} : { endpoint: location.endpoint }),
    forcePathStyle: location.pathStyle,
    // Many compatible stores reject the SDK's checksum headers.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // Some stores and proxies never answer "100 Continue", and an object is small enough to resend.
    expectContinueHeader: false,
    // STS uses it too. The instance's and the container's credentials are fetched directly.
    requestHandler: {
      connectionTimeout: CONNECT_TIMEOUT_MS,
      socketTimeout: SILENCE_TIMEOUT_MS,
      ...(httpsAgent === null ? {} : { httpsAgent }),
    },
  };
  const create = (previous: S3Client | null): S3Client =>
    new sdk.S3Client({
      ...config,
      ...(previous && { requestHandler: previous.config.requestHandler }),
    });
  return { sdk, clients: new RenewingS3Client(create, onRenewalFailure) };
}

async function configuredRegion({ region, endpoint }: S3Location): Promise<string> {
  const named = region || process.env.AWS_REGION || process.env.AWS_DEFAULT_REGION;
  // A profile's region is one of Amazon's, which another store may reject.
  if (named || endpoint !== null) return named || DEFAULT_REGION;
  const { loadConfig } = await import('@smithy/core/config');
  // The SDK's own lookup would go on to ask the instance metadata service.
  return loadConfig(
    {
      environmentVariableSelector: () => undefined,
      configFileSelector: (profile) => profile.region || undefined,
      default: DEFAULT_REGION,
    },
    { preferredFile: 'credentials', ignoreCache: true },
  )();
}

/** Object Lock requires a checksum. Compatible stores accept MD5, which FIPS mode lacks. */
function checksumOf(bytes: Uint8Array): Partial<PutObjectCommandInput> {
  const digest = (algorithm: string): string =>
    createHash(algorithm).update(bytes).digest('base64');
  return getFips() ? { ChecksumSHA256: digest('sha256') } : { ContentMD5: digest('md5') };
}
