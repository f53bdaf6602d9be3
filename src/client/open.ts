import { CLIENT_FRAME_BYTES_MAX, JUTE_MAXBUFFER_DEFAULT } from '../common/base/limits.ts';
import { Prng } from '../common/base/prng.ts';
import type { Clock } from '../common/io/clock.ts';
import type { Diagnostics } from '../common/io/diagnostics.ts';
import type { Network } from '../common/io/network.ts';
import type { AclEntry } from '../common/protocol/acl.ts';
import { AsyncLogin, type AsyncSaslMechanism } from './async-login.ts';
import { Client } from './client.ts';
import { parseConnectString } from './connect-string.ts';
import type { SaslMechanism } from './core/credentials.ts';
import { ClientSession } from './core/session.ts';
import { ClientLog, LOGGER_RULE, type Logger } from './log.ts';
import { credentialCall } from './operations.ts';
import { checkOptions, type Given, Option, type Rules, satisfying } from './options.ts';
import { SessionDriver } from './session-driver.ts';

export interface Credential {
  readonly scheme: string;
  /** For `digest`: `user:password`. */
  readonly auth: Uint8Array | string;
}

export interface ClientOptions {
  /** The session timeout to request, in milliseconds. Default: 10,000. Servers may limit it. */
  readonly sessionTimeoutMs?: number;
  /** How long `connect` tries to get the first session. Default: 30,000. */
  readonly connectTimeoutMs?: number;
  /** The timeout of a call that sets none. Default: 30,000; `Infinity` for no limit. */
  readonly requestTimeoutMs?: number;
  /** Aborts `connect`. */
  readonly signal?: AbortSignal | undefined;
  /** Credentials to send on every connection. The client closes if one is rejected. */
  readonly auth?: readonly Credential[];
  /** Authenticates with SASL at the start of every connection; see `digestMd5` and `kerberos`. */
  readonly sasl?: SaslMechanism | AsyncSaslMechanism;
  /** The ACL of znodes created without one, by recipes too. Default: `OPEN_ACL`. */
  readonly acl?: readonly AclEntry[];
  /** Also accepts a read-only server, which has lost its quorum. Default: false. */
  readonly readOnly?: boolean;
  /** The size limit of a reply, in bytes. Default: 4,194,304. */
  readonly maxFrameBytes?: number;
  /**
   * The size limit of a request, in bytes; it should match the servers' `jute.maxbuffer`. Default:
   * 1,048,575. A longer request fails with BadArgumentsError, without affecting other calls.
   */
  readonly maxRequestBytes?: number;
  /** The range of the exponential backoff between connection attempts. Default: 20 to 1,000. */
  readonly backOff?: { readonly minMs: number; readonly maxMs: number };
  /** How long `close` waits for the recipes' tasks, and then for the server. Default: 5,000. */
  readonly closeTimeoutMs?: number;
  /** Receives state changes, failed connection attempts and background failures. */
  readonly logger?: Logger;
}

/** {@link ClientOptions} as `connect` accepts them; see {@link Given}. */
export type GivenOptions = Given<Omit<ClientOptions, 'backOff'>> & {
  readonly backOff?: Given<Partial<NonNullable<ClientOptions['backOff']>>> | null | undefined;
};

/** The network, clocks and randomness that a client runs on. */
export interface World {
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Clock;
  /** For pings, reconnection and request timeouts. Default: `clock`. */
  readonly sessionClock?: Clock;
  readonly diagnostics: Diagnostics | null;
  /** Seeds the order of servers, the backoff and the ids in znode names. */
  readonly seed: number;
  /** The default data of a lock's znode, which says who holds it. Default: empty. */
  readonly processName?: string;
  /** @internal Set if the network was made from the `tls` option, which is otherwise refused. */
  readonly usesTls?: boolean;
}

const SESSION_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 30_000;
const REQUEST_TIMEOUT_MS = 30_000;
const CLOSE_TIMEOUT_MS = 5_000;
const BACK_OFF = { minMs: 20, maxMs: 1_000 };

const RULES: Rules = {
  sessionTimeoutMs: Option.duration,
  connectTimeoutMs: Option.timeout,
  requestTimeoutMs: Option.timeout,
  closeTimeoutMs: Option.timeout,
  signal: Option.signal,
  auth: satisfying('an array of { scheme, auth }', Array.isArray),
  sasl: satisfying(
    'a mechanism such as digestMd5({ user, password })',
    (value) => typeof value === 'function' || typeof Object(value).exchangeWith === 'function',
  ),
  acl: Option.acl,
  readOnly: Option.boolean,
  maxFrameBytes: Option.number(1),
  maxRequestBytes: Option.number(1),
  backOff: Option.object,
  logger: LOGGER_RULE,
};
/** The transport checks `tls`. */
const RULES_WITH_TLS: Rules = { ...RULES, tls: Option.any };
const BACK_OFF_RULES: Rules = { minMs: Option.duration, maxMs: Option.duration };
/** The protocol carries the session timeout as a signed 32-bit integer. */
const SESSION_TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** Returns a client that is connecting. Its calls wait until it is connected. */
export function openClient(servers: string, given: GivenOptions, world: World): Client {
  const options = checkClientOptions(given, world);
  const { hosts, chroot } = parseConnectString(servers);
  const backOff = checkOptions('connect backOff', options.backOff, BACK_OFF_RULES);
  const { minMs = BACK_OFF.minMs, maxMs = BACK_OFF.maxMs } = backOff;
  const prng = new Prng(world.seed);
  const { sasl } = options;
  const { network, sessionClock: clock = world.clock, diagnostics } = world;
  const login =
    sasl && typeof sasl === 'object' ? new AsyncLogin(sasl, network, () => driver) : undefined;
  const session = new ClientSession({
    hosts,
    chroot,
    prng: prng.fork(),
    timeoutMs: Math.min(options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS, SESSION_TIMEOUT_MAX_MS),
    canBeReadOnly: options.readOnly ?? false,
    frameBytesMax: options.maxFrameBytes ?? CLIENT_FRAME_BYTES_MAX,
    requestBytesMax: options.maxRequestBytes ?? JUTE_MAXBUFFER_DEFAULT,
    backOff: { minMs, maxMs },
    closeWithinMs: options.closeTimeoutMs ?? CLOSE_TIMEOUT_MS,
    sasl: typeof sasl === 'function' ? sasl : (login?.exchange ?? null),
  });
  for (const { scheme, auth } of options.auth ?? []) {
    session.credentials.preset(credentialCall(scheme, auth));
  }
  const timeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
  const driver: SessionDriver = new SessionDriver({
    session,
    network,
    sessionNetwork: login,
    usesTls: world.usesTls === true,
    clock,
    diagnostics,
    log: options.logger === undefined ? null : new ClientLog(options.logger, clock),
    timeoutMs,
  });
  return new Client(driver, chroot, prng, options.acl, world.clock, world.processName);
}

/** Resolves with a connected client. On a timeout or failure the client is closed. */
export async function connectClient(
  servers: string,
  options: GivenOptions,
  world: World,
): Promise<Client> {
  const client = openClient(servers, options, world);
  const { signal, connectTimeoutMs: timeoutMs = CONNECT_TIMEOUT_MS } = checkClientOptions(
    options,
    world,
  );
  try {
    await client.connected({ timeoutMs, signal });
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

function checkClientOptions(given: GivenOptions, { usesTls }: World): ClientOptions {
  return checkOptions(
    'connect',
    given as ClientOptions,
    usesTls === undefined ? RULES : RULES_WITH_TLS,
  );
}
