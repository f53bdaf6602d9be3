import { errorOf } from '../../../common/base/error-of.ts';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { Identities } from '../../../core/state/identities.ts';
import type {
  Obstacle,
  Obstacles,
  Operator,
  OperatorActions,
  OperatorFields,
  OperatorOutcome,
} from '../../admin/operator-actions.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { OperatorCaller } from '../../port/accept/operator-request.ts';
import { Authenticator, authOptionsOf } from '../../port/auth/auth.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { describesServer, parseFileQuestion } from '../file-identity.ts';
import type { Platform, StartupResults } from '../io.ts';
import type { OperatorCredential, OperatorReply, OperatorResults } from './messages.ts';

type DispatcherIo = Pick<Platform, 'clock' | 'secrets' | 'logger'> &
  Pick<StartupResults, 'audit' | 'localToken'>;

const UNAUTHORIZED =
  "only the super user or the server's local user may do this; pass --data-dir DIR on its machine, --auth digest:super:<password>, or the super user's certificate";

/** A request that was understood and declined. The caller sees the message. */
export class CommandRefusedError extends Error {}

export type OperatorTable = {
  readonly [Name in keyof OperatorResults]: {
    /** The name in the audit log. Null if the command changes nothing. */
    readonly audit: string | null;
    /** Further fields of the audit record. */
    details?(fields: OperatorFields): Readonly<Record<string, string>>;
    /** Changes nothing. `run` is called only if there is none, and may still refuse. */
    obstacles?(fields: OperatorFields): Obstacles;
    /** `from` is the caller's address. */
    run(fields: OperatorFields, from: string): Promise<OperatorResults[Name]>;
  };
};

/** Authorizes, runs and audits the operator's commands, which need no session. */
export class OperatorDispatcher implements OperatorActions {
  private readonly config: ServerConfig;
  private readonly io: DispatcherIo;
  private readonly table: OperatorTable;
  private readonly refusalLog: RefusalLog;

  constructor(config: ServerConfig, io: DispatcherIo, table: OperatorTable) {
    this.config = config;
    this.io = io;
    this.table = table;
    this.refusalLog = new RefusalLog(io.clock, io.logger);
  }

  /** Never rejects. */
  async answer(text: string, caller: OperatorCaller): Promise<string> {
    const file = parseFileQuestion(text);
    if (file !== null)
      return JSON.stringify({ result: describesServer(file, this.config.fingerprint) });
    let reply: OperatorReply<unknown>;
    try {
      const fields = parseRequest(text);
      const outcome = await this.perform(fields, this.authorize(fields.credentials, caller));
      reply = 'refusal' in outcome ? { error: outcome.refusal } : outcome;
    } catch (error) {
      if (!(error instanceof CommandRefusedError))
        this.io.logger.warn({ error }, 'operator request failed');
      reply = { error: errorOf(error).message };
    }
    return JSON.stringify(reply);
  }

  obstacles(fields: OperatorFields): Obstacles {
    return this.rowOf(fields).obstacles?.(fields) ?? {};
  }

  async perform<T>(
    fields: OperatorFields,
    operator: Operator,
    waived: readonly Obstacle[] = [],
  ): Promise<OperatorOutcome<T>> {
    const row = this.rowOf(fields);
    let succeeded = false;
    try {
      for (const [name, refusal] of Object.entries(this.obstacles(fields)))
        if (refusal && !waived.includes(name as Obstacle)) return { refusal };
      const result = (await row.run(fields, operator.remoteAddress)) as T;
      succeeded = true;
      return { result };
    } catch (error) {
      if (error instanceof CommandRefusedError) return { refusal: error.message };
      throw error;
    } finally {
      if (row.audit !== null)
        this.io.audit?.operated(operator, row.audit, succeeded, row.details?.(fields));
    }
  }

  private rowOf({ command }: OperatorFields): OperatorTable[keyof OperatorTable] {
    if (typeof command !== 'string' || !Object.hasOwn(this.table, command))
      throw new CommandRefusedError('unknown request; use the quoll command of the same version');
    return this.table[command as keyof OperatorTable];
  }

  private authorize(credentials: unknown, caller: OperatorCaller): Operator {
    const { remoteAddress } = caller;
    const { audit } = this.io;
    const identities = this.authenticate(credentials, caller);
    if (identities === null || !(identities.isSuper || identities.isLocal)) {
      const reason = 'not the super user or the local user';
      this.refusalLog.note('operator-rejected', remoteAddress, { reason });
      audit?.authenticationFailed({ ip: remoteAddress, scheme: 'operator', reason });
      throw new CommandRefusedError(UNAUTHORIZED);
    }
    return { identities, remoteAddress };
  }

  private authenticate(credentials: unknown, caller: OperatorCaller): Identities | null {
    const { config, io } = this;
    const { remoteAddress, certificateSubject } = caller;
    const auth = new Authenticator(authOptionsOf(config, io.localToken ?? null), io.secrets);
    let identities: Identities | null = auth.withCertificate(Identities.none, {
      subject: certificateSubject,
    });
    for (const one of Array.isArray(credentials) ? credentials : []) {
      if (identities === null || !isCredential(one)) return null;
      identities = auth.authenticate(one.scheme, utf8Encode(one.auth), identities, remoteAddress);
    }
    return identities;
  }
}

function parseRequest(text: string): OperatorFields {
  try {
    return Object(JSON.parse(text));
  } catch {
    throw new CommandRefusedError('the request is not JSON');
  }
}

function isCredential(value: unknown): value is OperatorCredential {
  const { scheme, auth } = Object(value);
  return typeof scheme === 'string' && typeof auth === 'string';
}
