import { errorOf } from '../../../base/error-of.ts';

/** Amazon's explanation of a denial names the policy at its end, after two long ARNs. */
const MESSAGE_CHARS_MAX = 1_000;
const HIDDEN = '[redacted]';
/** A shorter secret would hide parts of ordinary words. */
const SECRET_CHARS_MIN = 6;
const SECRET_FIELD =
  /((?:signature|security-token|session-?token)["']?\s*[=:]\s*["']?)[^\s,&"']+/gi;
const WEB_TOKEN = /eyJ[\w-]{8,}\.[\w.-]+/g;
const NETWORK_CODES =
  /^E(CONN(RESET|REFUSED|ABORTED)|PIPE|TIMEDOUT|(HOST|NET)(UNREACH|DOWN)|AI_AGAIN|NOTFOUND)$/;
export const BUSY_STATUSES: readonly number[] = [408, 429, 500, 502, 503, 504];
/** Forbidden, and what stores answer for an object that is locked. */
const FORBIDDEN_STATUSES = [403, 405, 409];
/** Amazon S3 answers with 400 for a region that an account must enable. */
const REDIRECT_STATUSES = [301, 307, 400];

/** What a failed request means for the next one. */
export interface FailureClass {
  /** The same request may succeed later. Otherwise the failure is final. */
  readonly isTransient: boolean;
  /** A permission or a lock forbids this request, and others may succeed. */
  readonly isForbidden: boolean;
  /** The key or token has ended, so the credentials must be looked up again. */
  readonly endsCredentials: boolean;
}

const FINAL = { isTransient: false, isForbidden: false, endsCredentials: false };
const PASSING = { ...FINAL, isTransient: true };
const FORBIDDEN = { ...FINAL, isForbidden: true };
const WRONG_KEY = { ...FINAL, endsCredentials: true };
const EXPIRED_TOKEN = { ...PASSING, endsCredentials: true };

/** The error codes whose HTTP status does not give their class. */
const CLASS_OF_CODE: ReadonlyMap<string, FailureClass> = new Map([
  // The request was damaged or delayed on its way.
  ['BadDigest', PASSING],
  ['IncompleteBody', PASSING],
  ['RequestTimeout', PASSING],
  // The SDK signs the next request with the store's time.
  ['RequestTimeTooSkewed', PASSING],
  // Another request for the same object is running. Status 409 would suggest a lock.
  ['ConditionalRequestConflict', PASSING],
  ['OperationAborted', PASSING],
  // The DNS entry of a new bucket is not yet known everywhere.
  ['Redirect', PASSING],
  ['TemporaryRedirect', PASSING],
  // The role's next token will work.
  ['ExpiredToken', EXPIRED_TOKEN],
  ['TokenRefreshRequired', EXPIRED_TOKEN],
  // Status 403 would suggest a missing permission. Only other stores send the last two.
  ['InvalidAccessKeyId', WRONG_KEY],
  ['InvalidSecurity', WRONG_KEY],
  ['InvalidSignature', WRONG_KEY],
  ['InvalidToken', WRONG_KEY],
  ['SignatureDoesNotMatch', WRONG_KEY],
  ['InvalidTokenId', WRONG_KEY],
  ['Unauthorized', WRONG_KEY],
  // The throttling and timeouts that the SDK retries for any service, such as KMS and STS.
  ['BandwidthLimitExceeded', PASSING],
  ['EC2ThrottledException', PASSING],
  ['LimitExceededException', PASSING],
  ['PriorRequestNotComplete', PASSING],
  ['ProvisionedThroughputExceededException', PASSING],
  ['RequestLimitExceeded', PASSING],
  ['RequestThrottled', PASSING],
  ['RequestThrottledException', PASSING],
  ['RequestTimeoutException', PASSING],
  ['SlowDown', PASSING],
  ['ThrottledException', PASSING],
  ['Throttling', PASSING],
  ['ThrottlingException', PASSING],
  ['TimeoutError', PASSING],
  ['TooManyRequestsException', PASSING],
  ['TransactionInProgressException', PASSING],
]);

type SdkError = Error & {
  code?: string;
  Region?: string;
  $metadata?: { httpStatusCode?: number };
  $response?: { headers?: Record<string, string | undefined> };
};

/** A failed lookup of the credentials, explained for the user. `cause` is the SDK's error. */
export class CredentialsError extends Error {
  constructor(message: string, cause: Error) {
    super(message, { cause });
  }
}

function sdkErrorOf(thrown: unknown): SdkError {
  return errorOf(thrown instanceof CredentialsError ? thrown.cause : thrown);
}

/** Undefined unless the store has answered. */
export function statusOf(thrown: unknown): number | undefined {
  return sdkErrorOf(thrown).$metadata?.httpStatusCode;
}

export function classOf(thrown: unknown): FailureClass {
  const { name, code = '' } = sdkErrorOf(thrown);
  const status = statusOf(thrown) ?? 0;
  // Amazon S3 passes on the errors of its key service with this prefix.
  const listed = CLASS_OF_CODE.get(name.replace(/^KMS\./, ''));
  if (listed !== undefined) return listed;
  if (NETWORK_CODES.test(code) || BUSY_STATUSES.includes(status)) return PASSING;
  return FORBIDDEN_STATUSES.includes(status) ? FORBIDDEN : FINAL;
}

/** The bucket's region, if the error may be due to a request that went to another one. */
export function bucketRegionIn(thrown: unknown): string | undefined {
  if (!REDIRECT_STATUSES.includes(statusOf(thrown) ?? 0)) return undefined;
  const { $response, Region } = sdkErrorOf(thrown);
  // `AuthorizationHeaderMalformed` names the region in its body.
  return $response?.headers?.['x-amz-bucket-region'] ?? Region;
}

/** The error's code and the store's explanation, which may quote the request with its secrets. */
export function describeS3Error(thrown: unknown, secrets: readonly (string | undefined)[]): string {
  const { name, message, code }: SdkError = errorOf(thrown);
  if (thrown instanceof CredentialsError) return redacted(message, secrets);
  // The SDK looks the credentials up again while it signs. A provider's text may quote a file.
  if (name === 'CredentialsProviderError')
    return 'no AWS credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
  const status = statusOf(thrown);
  // The SDK's own texts for a reply without a message, and for one that is not XML.
  const isExplained = !['', name, 'UnknownError'].includes(message) && !/\$response/.test(message);
  const text =
    status === undefined
      ? message || code || name
      : `${name} (HTTP ${status})${isExplained ? `: ${message}` : ''}`;
  return redacted(text, secrets);
}

/** One line without the given secrets, signatures and tokens. */
export function redacted(quoted: string, secrets: readonly (string | undefined)[]): string {
  let text = quoted;
  for (const secret of secrets) {
    if (secret === undefined || secret.length < SECRET_CHARS_MIN) continue;
    text = text.replaceAll(secret, HIDDEN).replaceAll(encodeURIComponent(secret), HIDDEN);
  }
  return text
    .replace(SECRET_FIELD, `$1${HIDDEN}`)
    .replace(WEB_TOKEN, HIDDEN)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .slice(0, MESSAGE_CHARS_MAX);
}
