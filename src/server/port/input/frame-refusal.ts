import type { LogFields } from '../../../common/io/logger.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { RequestSummary } from '../monitoring/request-summary.ts';

/** The first four bytes of a PROXY header in version 1 ("PROX") and in version 2. */
const PROXY_HEADERS = [0x50524f58, 0x0d0a0d0a];
/** The first two bytes of a TLS handshake. */
const TLS_HANDSHAKE = 0x1603;
/** The first four letters of an HTTP request. */
const HTTP_METHODS = /^(GET |HEAD|POST|PUT |DELE|OPTI|PATC|CONN|TRAC|PRI )/;

interface FrameLimits {
  readonly frameBytesMax: number;
  readonly largeRequestsBytesMax: number;
}

/** Why a frame of length `bytes` is refused. `isFirst`: it was to be the handshake. */
export function frameRefusal(
  bytes: number,
  isFirst: boolean,
  { frameBytesMax, largeRequestsBytesMax }: FrameLimits,
  request: RequestSummary | null,
): [RefusalCode, LogFields] {
  const wrongProtocol = isFirst ? detectProtocol(bytes) : null;
  if (wrongProtocol !== null) return [wrongProtocol, {}];
  if (bytes < 0) return ['not-a-request', {}];
  return bytes > frameBytesMax
    ? ['frame-too-long', { ...request, bytes, limit: frameBytesMax, key: 'jute.maxbuffer' }]
    : [
        'large-requests-full',
        { ...request, limit: largeRequestsBytesMax, key: 'largeRequestMaxBytes' },
      ];
}

/** Recognizes another protocol by the four bytes in place of the first frame's length. */
function detectProtocol(length: number): RefusalCode | null {
  if (length >>> 16 === TLS_HANDSHAKE) return 'tls-on-plaintext-port';
  if (PROXY_HEADERS.includes(length)) return 'proxy-header';
  const letters = [24, 16, 8, 0].map((shift) => (length >>> shift) & 255);
  return HTTP_METHODS.test(String.fromCharCode(...letters)) ? 'http-on-client-port' : null;
}
