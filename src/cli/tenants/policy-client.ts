import type { Client } from '../../client/client.ts';
import { Call } from '../../client/core/call.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { Writer } from '../../common/base/writer.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import {
  encodePolicy,
  OP_CHECK_POLICY,
  OP_GET_POLICY,
  type PolicyDocument,
  type PolicyPoll,
  type PolicyStatus,
  type PolicyStatusWithUse,
} from '../../common/protocol/policy.ts';
import type { UseDetail } from '../../common/protocol/use.ts';
import { ConnectError } from '../connection/connect-once.ts';
import { REPLY_BYTES_MAX } from '../connection/servers.ts';
import { loadTarget, type TargetArguments, withSession } from '../connection/target.ts';
import { CommandError } from '../exit-code.ts';

/** An operator's session with one server. */
export class PolicyClient {
  readonly zk: Client;

  private constructor(zk: Client) {
    this.zk = zk;
  }

  /** Runs `use` in a new session. Expected failures become a CommandError that names the server. */
  static async with<T>(
    args: TargetArguments,
    use: (client: PolicyClient) => Promise<T>,
  ): Promise<T> {
    const target = await loadTarget(args);
    const options = { maxFrameBytes: REPLY_BYTES_MAX };
    try {
      return await withSession(target, options, (zk) => use(new PolicyClient(zk)));
    } catch (error) {
      if (error instanceof ConnectError)
        throw new CommandError(`${target.server}: ${error.message}`, { cause: error });
      if (error instanceof ZooKeeperError)
        throw new CommandError(`${target.server}: ${explain(error)}`, { cause: error });
      throw error;
    }
  }

  /** It includes every policy that was acknowledged on any server. */
  status(): Promise<PolicyStatus>;
  status(detail: UseDetail): Promise<PolicyStatusWithUse>;
  async status(detail?: UseDetail): Promise<PolicyStatus> {
    await this.zk.sync('/');
    const body = new Writer();
    if (detail !== undefined) body.ustring(detail);
    return this.ask(OP_GET_POLICY, body);
  }

  check(document: PolicyDocument): Promise<PolicyPoll> {
    const body = new Writer();
    body.buffer(encodePolicy(document));
    return this.ask(OP_CHECK_POLICY, body);
  }

  /** Null removes the policy. Fails unless `version` is the current one. */
  set(document: PolicyDocument | null, version: number): Promise<void> {
    const body = new Writer();
    body.buffer(document && encodePolicy(document));
    body.i64(version);
    return this.submit(new Call(Op.setPolicy, '', () => undefined), body);
  }

  private ask<T>(opcode: number, body: Writer): Promise<T> {
    return this.submit(new Call(opcode, '', (reader) => JSON.parse(reader.ustring() ?? '')), body);
  }

  private submit<T>(call: Call, body: Writer): Promise<T> {
    call.body = body.written();
    // biome-ignore lint/complexity/useLiteralKeys: raw requests are not part of the public client
    return this.zk['driver'].submit(call, {});
  }
}

function explain(error: ZooKeeperError): string {
  switch (error.code) {
    case Err.noAuth:
      return "only the super user or a server's local user may read or change the policy; pass --data-dir DIR on its machine, or --auth digest:super:<password>";
    case Err.authFailed:
    case Err.sessionClosedRequireSaslAuth:
      return 'authentication failed';
    case Err.unimplemented:
      return 'the server is not Quoll';
    case Err.badVersion:
      return 'the policy has another version, so nothing changed; see "quoll tenants show"';
    case Err.badArguments:
      return 'the server refuses this policy; use the quoll command of the same version';
    case Err.systemError:
      return 'the server rejects writes; check its disk space';
    default:
      return `${error.message}; "quoll tenants show" prints the policy that is in force`;
  }
}
