import type { EnsembleConflict, LineageStatus } from '../../admin/status.ts';
import { hexOf } from '../../base/bytes.ts';
import { errorOf } from '../../base/error-of.ts';
import { utf8Encode } from '../../base/utf8.ts';
import { planRecovery } from '../../cluster/lineage/recovery-plan.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { rescueInPlace } from '../../datadir/rescue-in-place.ts';
import type { SetAside } from '../../datadir/set-aside.ts';
import { Authenticator } from '../../server/auth.ts';
import type { OperatorCaller } from '../../server/operator-request.ts';
import { Identities } from '../../state/identities.ts';
import { authOptionsOf } from '../context.ts';
import type { Io } from '../io.ts';
import type { Lineage } from './lineage.ts';
import type {
  OperatorCredential,
  OperatorReply,
  OperatorStatus,
  RecoveryReport,
} from './operator-messages.ts';
import { SetAsideWatch } from './set-aside-watch.ts';

const UNAUTHORIZED =
  "only the super user or the server's local user may do this; pass --data-dir DIR on its machine, --auth digest:super:<password>, or the super user's certificate";

/** A request that was understood and declined. */
class Refusal extends Error {}

/** Serves `quoll recover` and `quoll resolve`, which must work when no session can be opened. */
export class OperatorDesk implements LineageStatus {
  /** Of the current role; null unless that is a member. */
  lineage: Lineage | null = null;
  readonly setAsideWatch: SetAsideWatch;
  private readonly config: ServerConfig;
  private readonly io: Io;
  private readonly isServing: () => boolean;
  private failure: string | null = null;

  constructor(config: ServerConfig, io: Io, isServing: () => boolean) {
    this.config = config;
    this.io = io;
    this.isServing = isServing;
    this.setAsideWatch = new SetAsideWatch(io, config);
  }

  get conflict(): EnsembleConflict | null {
    return this.lineage?.conflict ?? null;
  }

  get setAside(): readonly SetAside[] {
    return this.setAsideWatch.directories;
  }

  /** Never rejects. */
  async answer(text: string, caller: OperatorCaller): Promise<string> {
    let reply: OperatorReply<unknown>;
    try {
      const request = parseRequest(text);
      if (!this.isAuthorized(request.credentials, caller)) throw new Refusal(UNAUTHORIZED);
      reply = { result: await this.run(request, caller.remoteAddress) };
    } catch (error) {
      if (!(error instanceof Refusal)) this.io.logger.warn({ error }, 'operator request failed');
      reply = { error: errorOf(error).message };
    }
    return JSON.stringify(reply);
  }

  private isAuthorized(credentials: unknown, caller: OperatorCaller): boolean {
    const { config, io } = this;
    const { remoteAddress, certificateSubject } = caller;
    const auth = new Authenticator(authOptionsOf(config, io.localToken ?? null), io.secrets);
    let identities: Identities | null = auth.withCertificate(Identities.none, certificateSubject);
    for (const one of Array.isArray(credentials) ? credentials : []) {
      if (identities === null || !isCredential(one)) return false;
      identities = auth.authenticate(one.scheme, utf8Encode(one.auth), identities, remoteAddress);
    }
    return identities !== null && (identities.isSuper || identities.isLocal);
  }

  private async run({ command, confirmed, keep }: Request, from: string): Promise<unknown> {
    if (command === 'status') return this.status();
    if (command === 'plan-recovery') return planOf(this.member());
    const before = this.status();
    if (command === 'recover') await this.recover(this.member(), confirmed, from);
    else if (command === 'resolve' && (keep === 'old' || keep === 'new'))
      await this.resolve(this.member(), keep, from);
    else throw new Refusal('unknown request; use the quoll command of the same version');
    return before;
  }

  private member(): Lineage {
    if (this.lineage !== null) return this.lineage;
    throw new Refusal('this server is standalone, a dynamic observer, or restarting');
  }

  private status(): OperatorStatus {
    const note = this.lineage?.note;
    return {
      serverId: note?.serverId ?? this.config.ensemble?.serverId ?? 0,
      clusterId: note?.clusterId == null ? null : hexOf(note.clusterId),
      isServing: this.isServing(),
      conflict: this.conflict,
      setAside: this.setAside.map(({ dataDir }) => dataDir),
      failure: this.failure,
    };
  }

  private async recover(lineage: Lineage, confirmed: unknown, from: string): Promise<void> {
    if (lineage.isRecovering) throw new Refusal('this server is being recovered already');
    // Before the peers are asked, so that of two concurrent commands at least one sees the other.
    lineage.isRecovering = true;
    try {
      const { refusal, fingerprint } = await planOf(lineage);
      if (refusal !== null) throw new Refusal(refusal);
      if (fingerprint !== confirmed)
        throw new Refusal('the servers have changed since the comparison; run the command again');
    } catch (error) {
      lineage.isRecovering = false;
      throw error;
    }
    const { serverId } = lineage.note;
    this.io.logger.warn({ from }, 'recovering from quorum loss with the data of this server');
    this.failure = null;
    const change = (): Promise<void> => rescueInPlace(this.io, lineage.directories, serverId);
    lineage.startOverSoon({ reason: 'quoll recover', change }, (error) => {
      lineage.isRecovering = false;
      this.failure = errorOf(error).message;
    });
  }

  private async resolve(lineage: Lineage, keep: 'old' | 'new', from: string): Promise<void> {
    if (lineage.conflict === null) throw new Refusal('this server knows of no second ensemble');
    const problem = await lineage.resolve(keep);
    if (problem !== null) throw new Refusal(problem);
    this.io.logger.warn({ keep, from }, 'the operator has chosen between two ensembles');
  }
}

async function planOf(lineage: Lineage): Promise<RecoveryReport> {
  const [peers] = await Promise.all([lineage.askAll(), lineage.own.refreshPosition()]);
  const { note } = lineage;
  const replica = lineage.own.instance?.replica;
  if (replica === undefined) {
    throw new Refusal(
      note.clusterId === null
        ? 'this server has no data; run the command on a server that has'
        : 'this server is loading its data, or has been recovered and waits for empty servers',
    );
  }
  const plan = planRecovery(note, peers, replica.paxos.configuration.quorums);
  const { zxid, timeMs } = replica.state;
  // Whether a server without data is empty or unreachable changes nothing that may be lost.
  const compared = plan.servers.filter(({ position }) => position !== null);
  const fingerprint = JSON.stringify([hexOf(note.clusterId ?? new Uint8Array()), compared]);
  return { ...plan, fingerprint, zxid, timeMs };
}

type Request = Partial<Record<'command' | 'confirmed' | 'keep' | 'credentials', unknown>>;

function parseRequest(text: string): Request {
  try {
    return Object(JSON.parse(text));
  } catch {
    throw new Refusal('the request is not JSON');
  }
}

function isCredential(value: unknown): value is OperatorCredential {
  const { scheme, auth } = Object(value);
  return typeof scheme === 'string' && typeof auth === 'string';
}
