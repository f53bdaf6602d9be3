import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { S3Store, type S3StoreOptions, s3Opener } from './s3-store.ts';

type Refusal = { status: number; code: string; headers?: object; fields?: string };

const LOCATION = { bucket: 'bucket', prefix: '', endpoint: null, region: null, pathStyle: true };
const HOME = 'eu-west-1';
const HEADER = { 'x-amz-bucket-region': HOME };
/** What Amazon S3 answers to a request that is meant for another region than the bucket's. */
const REDIRECTS: Refusal[] = [
  { status: 301, code: 'PermanentRedirect', headers: HEADER },
  { status: 307, code: 'TemporaryRedirect', headers: HEADER },
  { status: 400, code: 'IllegalLocationConstraintException', headers: HEADER },
  { status: 400, code: 'AuthorizationHeaderMalformed', fields: `<Region>${HOME}</Region>` },
];

/**
 * Stands in for every service of Amazon's, also for a store without an endpoint. It learns a
 * request's region from the signature.
 */
async function amazon(refuse: (region: string) => Refusal | undefined = () => undefined) {
  const requests: { region: string; url: string }[] = [];
  const server = createServer(async (request, response) => {
    await request.toArray();
    const region = request.headers.authorization?.split('/')[2] ?? 'unsigned';
    requests.push({ region, url: request.url ?? '' });
    const refusal = refuse(region);
    if (refusal === undefined) return response.end('<Result><Name>bucket</Name></Result>');
    const { status, code, headers, fields = '' } = refusal;
    response.writeHead(status, { ...headers }).end(`<Error><Code>${code}</Code>${fields}</Error>`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  const directory = mkdtempSync(join(tmpdir(), 'quoll-aws-'));
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_ENDPOINT_URL', endpoint);
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', endpoint);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  vi.stubEnv('AWS_CONFIG_FILE', join(directory, 'config'));
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(directory, 'credentials'));
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret-of-the-test');
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1');
  const stores: S3Store[] = [];
  onTestFinished(() => {
    for (const store of stores) store.close();
    server.close();
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const open = (location = {}, options: S3StoreOptions = {}) => {
    stores.push(new S3Store({ ...LOCATION, ...location }, options));
    return stores.at(-1) as S3Store;
  };
  return { endpoint, open, stores, requests, regions: () => requests.map(({ region }) => region) };
}

const put = (store: S3Store) => store.put('key', Uint8Array.of(1));

describe('the region', () => {
  it.each([
    ['the setting', { region: 'set' }, { AWS_REGION: 'variable' }, 'set'],
    ['AWS_REGION', {}, { AWS_REGION: 'variable', AWS_DEFAULT_REGION: 'other' }, 'variable'],
    ['AWS_DEFAULT_REGION', {}, { AWS_DEFAULT_REGION: 'variable' }, 'variable'],
    ['the default profile', {}, {}, HOME],
    ['the selected profile', {}, { AWS_PROFILE: 'ops' }, 'ap-south-1'],
  ])('comes from %s', async (_, location, variables, expected) => {
    const { open, regions } = await amazon();
    const keys = 'aws_access_key_id=id\naws_secret_access_key=secret';
    const profiles = `[default]\nregion=${HOME}\n[profile ops]\nregion=ap-south-1\n${keys}\n`;
    writeFileSync(process.env.AWS_CONFIG_FILE as string, profiles);
    if ('AWS_PROFILE' in variables) vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    await put(open(location));
    expect(regions()).toEqual([expected]);
  });

  it('is us-east-1 otherwise, without a request to the metadata service', async () => {
    const { open, regions } = await amazon();
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', undefined);
    await put(open());
    expect(regions()).toEqual(['us-east-1']);
  });

  it('of a store with an endpoint comes from neither a profile nor a redirect', async () => {
    const { endpoint, open, regions } = await amazon(() => REDIRECTS[0]);
    writeFileSync(process.env.AWS_CONFIG_FILE as string, `[default]\nregion=${HOME}\n`);
    await expect(put(open({ endpoint }))).rejects.toThrow('PermanentRedirect');
    expect(regions()).toEqual(['us-east-1']);
  });
});

describe('a redirect', () => {
  it.each(REDIRECTS)('with $code is followed, remembered and reported once', async (redirect) => {
    const { stores, regions } = await amazon((region) => (region === HOME ? undefined : redirect));
    const info = vi.fn();
    const open = s3Opener({ info });
    const [store, other] = [open(LOCATION), open(LOCATION)];
    stores.push(store, other);
    await Promise.all([put(store), store.list('v1').next(), store.get('key')]);
    const earlier = regions().length;
    await put(store);
    await put(other);
    expect(regions().slice(earlier)).toEqual([HOME, HOME]);
    expect(info.mock.calls).toEqual([
      [{ region: HOME }, expect.stringContaining('archive.region')],
    ]);
  });

  it('applies only to its bucket', async () => {
    const { open, regions } = await amazon();
    await put(open({}, { bucketRegions: new Map([['other', HOME]]) }));
    expect(regions()).toEqual(['us-east-1']);
  });

  it('is followed only once for each request', async () => {
    const { open, regions } = await amazon((region) => ({
      ...REDIRECTS[0],
      headers: { 'x-amz-bucket-region': `${region}x` },
    }));
    await expect(put(open({ region: 'r' }))).rejects.toThrow('PermanentRedirect');
    expect(regions()).toEqual(['r', 'rx']);
  });
});

/**
 * The codes in Amazon's list that a listing, or a read, write or delete of an object can get, by
 * class and HTTP status. The list's other codes belong to other operations.
 */
const CODES = {
  passing: {
    307: 'Redirect TemporaryRedirect',
    400: 'BadDigest ExpiredToken IncompleteBody KMS.ThrottlingException RequestTimeout TokenRefreshRequired',
    403: 'RequestTimeTooSkewed',
    409: 'ConditionalRequestConflict OperationAborted',
    500: 'InternalError',
    503: 'ServiceUnavailable SlowDown',
  },
  forbidden: {
    403: `AccessDenied AccountProblem AllAccessDisabled InvalidObjectState InvalidPayer
      MissingAuthenticationToken NotSignedUp UnauthorizedAccessError UnexpectedIPError`,
    405: 'MethodNotAllowed',
    409: 'InvalidBucketState',
  },
  final: {
    301: 'PermanentRedirect',
    400: `AuthorizationHeaderMalformed CredentialsNotSupported EndpointNotFound EntityTooLarge
      IllegalLocationConstraintException IncorrectEndpoint InvalidAccessPoint
      InvalidAccessPointAliasError InvalidArgument InvalidBucketName InvalidDigest
      InvalidEncryptionAlgorithmError InvalidHostHeader InvalidHttpMethod InvalidRequest
      InvalidSignature InvalidToken InvalidURI KeyTooLongError KMS.DisabledException
      KMS.InvalidKeyUsageException KMS.KMSInvalidStateException KMS.NotFoundException
      MaxMessageLengthExceeded MissingSecurityHeader RequestHeaderSectionTooLarge
      UnexpectedContent UnsupportedArgument UnsupportedSignature`,
    403: 'InvalidAccessKeyId InvalidSecurity SignatureDoesNotMatch',
    404: 'NoSuchAccessPoint NoSuchBucket NoSuchKey NoSuchVersion',
    411: 'MissingContentLength',
    412: 'PreconditionFailed',
    416: 'InvalidRange',
    501: 'NotImplemented',
  },
};

it.each(Object.entries(CODES))("classes Amazon's %s errors", async (kind, byStatus) => {
  let refusal: Refusal;
  const store = (await amazon(() => refusal)).open();
  for (const [status, codes] of Object.entries(byStatus)) {
    for (const code of codes.split(/\s+/)) {
      refusal = { status: Number(status), code };
      await expect(put(store), code).rejects.toMatchObject({
        message: expect.stringContaining(`${code} (HTTP ${status})`),
        isTransient: kind === 'passing',
        isForbidden: kind === 'forbidden',
        isReply: true,
      });
    }
  }
});
