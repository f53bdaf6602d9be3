import { commandText } from '../common/base/command-text.ts';
import { ANY_VERSION } from '../common/base/znode-version.ts';
import type {
  ApiFailure,
  JobEvent,
  JobProgress,
  Page,
  Warned,
} from '../server/admin/http/api-types.ts';
import { encodeText, toBase64 } from './data.ts';
import { showNotice } from './notices.ts';

export type Query = Record<string, string | number | boolean | null>;

class ApiError extends Error {
  readonly code: string;

  constructor({ code, error }: ApiFailure) {
    super(error);
    this.code = code;
  }
}

export function hasCode(error: Error | null, code: string): boolean {
  return error instanceof ApiError && error.code === code;
}

/** Whether the same request may succeed later. */
export function isTemporary(error: Error | null): boolean {
  return ['unreachable', 'notServing', 'connectionLoss', 'scanAborted'].some((code) =>
    hasCode(error, code),
  );
}

/** Status 429. */
export class BusyError extends ApiError {
  readonly retryAfterMs: number;

  constructor({ code, error }: ApiFailure, headers: Headers) {
    const seconds = Math.min(
      Math.max(Number(headers.get('retry-after')) || 0, 1),
      RETRY_SECONDS_MAX,
    );
    super({ code, error: `The server is busy (${error}). Try again in ${seconds} s.` });
    this.retryAfterMs = 1000 * seconds;
  }
}

const TIMEOUT_MS = 30_000;
const RETRY_SECONDS_MAX = 60;
/** The server sends a heartbeat on a stream at least every 10 s. */
const SILENCE_MS_MAX = 15_000;

/** Kept in memory only, so that the password is gone when the page closes. */
let credentials: Record<string, string> = {};

export function setCredentials(userAndPassword: string | null): void {
  credentials =
    userAndPassword === null
      ? {}
      : { authorization: `Basic ${toBase64(encodeText(userAndPassword))}` };
}

async function request(route: string, query: Query, init: RequestInit): Promise<Response> {
  // Relative, so that a reverse proxy can serve the console under a prefix.
  const url = new URL(`api/v1/${route}`, location.href);
  for (const [key, value] of Object.entries(query)) {
    if (value !== null && value !== '') url.searchParams.set(key, String(value));
  }
  // With this header, status 401 does not make the browser ask for a password itself.
  const headers = { 'x-requested-with': 'console', ...credentials, ...init.headers };
  const outcome = init.method === undefined ? '' : ' The change may or may not have been applied.';
  // Chromium's cache would make each request wait for another tab's request for the same URL.
  const response = await fetch(url, { ...init, headers, cache: 'no-store' }).catch(() => {
    throw new ApiError({ code: 'unreachable', error: `The server does not respond.${outcome}` });
  });
  if (response.headers.has('quoll-read-only')) showNotice('readOnly');
  if (response.ok) return response;
  const { status } = response;
  // A proxy's own error does not say whether the server got the request.
  const error = `The request failed with HTTP ${status}.${status >= 500 ? outcome : ''}`;
  const failure = { code: 'http', error, ...(await response.json().catch(() => null)) };
  throw status === 429 ? new BusyError(failure, response.headers) : new ApiError(failure);
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export function withTimeout(signal: AbortSignal, ms: number): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(ms)]);
}

export async function get<T>(route: string, query: Query, signal?: AbortSignal): Promise<T> {
  const limited = signal ? withTimeout(signal, TIMEOUT_MS) : AbortSignal.timeout(TIMEOUT_MS);
  return (await request(route, query, { signal: limited })).json();
}

/** Collects up to `limit` items. The server bounds each scan, so its pages may be short or empty. */
export async function getPage<P extends Page<unknown>>(
  route: string,
  query: Query,
  limit: number,
  signal: AbortSignal,
): Promise<P> {
  const items: unknown[] = [];
  let cursor = query.cursor ?? null;
  for (;;) {
    const page: P = await get(route, { ...query, cursor, limit: limit - items.length }, signal);
    items.push(...page.items);
    if (page.next === null || items.length >= limit) return { ...page, items };
    cursor = page.next;
  }
}

/**
 * Resolves to the warnings. A `version` is one that the page has read, and the API would not check
 * it if it is -1.
 */
export async function write(
  method: 'POST' | 'PUT' | 'DELETE',
  route: string,
  query: Query,
  body?: Record<string, unknown>,
): Promise<string[]> {
  if ((body?.version ?? query.version) === ANY_VERSION) {
    const command = route === 'acl' ? ['acl', '--set'] : method === 'DELETE' ? 'rm' : 'edit';
    throw new Error(
      `Nothing was changed, because the console cannot detect another client's change at version -1. Use "${commandText`quoll ${command}`}" for this change.`,
    );
  }
  const response = await request(route, query, {
    method,
    headers: { 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  // The status has confirmed the write, even if there is no body.
  const { warnings = [] }: Warned = await response.json().catch(() => ({}));
  return warnings;
}

export async function download(
  route: string,
  query: Query,
): Promise<{ file: Blob; warnings: string[] }> {
  const response = await request(route, query, {}).catch(verbatim);
  const warning = response.headers.get('quoll-warning');
  return {
    file: await response.blob(),
    warnings: warning === null ? [] : [decodeURIComponent(warning)],
  };
}

/** Posts a subtree operation, and follows its progress for as long as it takes. */
export async function runJob<T>(
  route: string,
  query: Query,
  body: object,
  onProgress: (progress: JobProgress) => void,
  signal: AbortSignal,
): Promise<T> {
  const response = await request(route, query, {
    method: 'POST',
    headers: { 'content-type': 'application/json', accept: 'application/x-ndjson' },
    body: body instanceof Blob ? body : JSON.stringify(body),
    signal,
  }).catch(verbatim);
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ; ) {
    const chunk = await reader.read().catch(() => null);
    if (chunk === null || chunk.done)
      throw new Error('The connection was lost. Part of the change may have been applied.');
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      const event: JobEvent<T> = JSON.parse(line);
      if ('result' in event) return event.result;
      if ('failure' in event) throw new Error(event.failure.error);
      onProgress(event.progress);
    }
  }
}

/** The error of a subtree operation names its znode, which the advice for its code would hide. */
function verbatim({ message }: Error): never {
  throw new Error(message);
}

/**
 * Calls `onActivity` when the watch is registered and whenever its stream delivers something.
 * Rejects if the stream falls silent. Uses fetch because EventSource cannot send an Authorization
 * header.
 */
export async function watch(
  path: string,
  onActivity: () => void,
  signal: AbortSignal,
): Promise<void> {
  const silence = new AbortController();
  const unlessSilent = <T>(step: Promise<T>): Promise<T> => {
    const timer = setTimeout(() => silence.abort(), SILENCE_MS_MAX);
    return step.finally(() => clearTimeout(timer));
  };
  const init = { signal: AbortSignal.any([signal, silence.signal]) };
  const reader = (await unlessSilent(request('watch', { path }, init))).body!.getReader();
  while (!(await unlessSilent(reader.read())).done) onActivity();
}
