import { Err, Perm } from '../common/protocol/constants.ts';
import { CommandFlag, CommandKind } from '../core/state/command.ts';
import { Level } from '../core/state/ensemble.ts';
import { type Membership, membershipText } from '../core/state/membership.ts';
import { Model } from '../core/state/model.test-helper.ts';
import { ensure, type ModelOutcome } from '../core/state/model-parts.test-helper.ts';
import { evaluateReconfig, membershipOf, replacedServer } from '../core/state/reconfig.ts';
import type { LoggedCommand } from './commands.ts';

/**
 * The reference model, with membership changes. It evaluates a reconfig with the production code,
 * which `state/reconfig.test.ts` compares with ZooKeeper. What it checks independently is the state
 * and the flags that the evaluation gets at each position in the log.
 */
export class EnsembleModel extends Model {
  private membership: Membership | null = null;

  /** Null before bootstrap, and for a standalone server. */
  get members(): Membership | null {
    return this.membership;
  }

  override apply(command: LoggedCommand): ModelOutcome {
    if (command.kind === CommandKind.setMembership) this.membership = command.membership ?? null;
    return super.apply(command);
  }

  protected override found(): void {
    this.membership = (this.command as LoggedCommand).membership ?? null;
    if (this.level < Level.reconciler || this.membership?.members.length !== 1) {
      super.found();
      return;
    }
    this.nextZxid();
    this.showMembership(this.zxid);
  }

  protected override membershipText(version: number): string {
    if (this.membership === null) return super.membershipText(version);
    this.membership = { ...this.membership, version };
    return membershipText(this.membership);
  }

  protected override reconfigure(): void {
    const { reconfig, flags } = this.command as LoggedCommand;
    ensure(reconfig !== undefined, Err.marshallingError);
    const present = this.membership;
    const plan = evaluateReconfig(present, reconfig.request, flags, this.level);
    const isAvailable = plan !== Err.reconfigDisabled && present !== null;
    if (isAvailable) {
      if (replacedServer(reconfig.request) !== null) ensure(this.mayReplace(), Err.noAuth);
      else this.require(this.node('/zookeeper/config'), Perm.write);
    }
    ensure(typeof plan !== 'number', typeof plan === 'number' ? plan : Err.ok);
    ensure(present !== null, Err.unimplemented);
    const next = membershipOf(plan, present, reconfig.identities, this.zxid);
    ensure(next !== null, Err.newConfigNoQuorum);
    this.membership = next;
  }

  private mayReplace(): boolean {
    if (this.flag(CommandFlag.skipACL)) return true;
    return this.command.identities.some(({ scheme }) => scheme === 'super' || scheme === 'local');
  }
}
