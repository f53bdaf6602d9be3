import { sameBytes } from '../../../common/base/bytes.ts';
import type { Member } from '../../../core/state/membership.ts';
import type { SendProbe } from '../admission/probe.ts';
import { peerAddresses } from '../voters.ts';
import { sameLine } from './server-lines.ts';

interface Check {
  /** The server line to check, with the identity of the connected server. */
  readonly member: Member;
  isProbing: boolean;
  answers: boolean;
}

/** Checks that servers answer at addresses that only the other servers' files have for them. */
export class NewAddressVerifier {
  private readonly ask: SendProbe;
  private checks: Check[] = [];

  constructor(ask: SendProbe) {
    this.ask = ask;
  }

  /** The lines at which their server answered the last probe. */
  get confirmed(): Member[] {
    return this.checks.filter(({ answers }) => answers).map(({ member }) => member);
  }

  /** Probes these lines, and forgets all others. */
  poll(members: readonly Member[]): void {
    this.checks = members.map(
      (member) =>
        this.checks.find((check) => sameLine(check.member, member)) ?? {
          member,
          isProbing: false,
          answers: false,
        },
    );
    for (const check of this.checks) if (!check.isProbing) void this.probe(check);
  }

  private async probe(check: Check): Promise<void> {
    const { member } = check;
    check.isProbing = true;
    const addresses = peerAddresses([member], null).flatMap((peer) => peer.addresses);
    const replies = await this.ask(member.id, addresses);
    check.answers = replies.some(({ identity }) => sameBytes(identity, member.identity));
    check.isProbing = false;
  }
}
