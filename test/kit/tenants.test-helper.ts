import { onTestFinished } from 'vitest';
import type { Writer } from '../../src/common/base/writer.ts';
import { Op } from '../../src/common/protocol/constants.ts';
import type { PolicyDocument } from '../../src/common/protocol/policy.ts';
import { encodeWrite, type Write } from '../../src/core/state/commands.test-helper.ts';
import { type Frame, request } from '../../src/server/port/server.test-helper.ts';
import type { HttpClient } from './http.test-helper.ts';
import { type Client, digestOf, type TestRun } from './running-server.test-helper.ts';

const XID = 7_777;

/** The member for a digest user whose password is `pw`. */
export function memberOf(user: string): string {
  return `digest:${digestOf(user, 'pw')}`;
}

export function httpAs(http: HttpClient, user: string | null): HttpClient {
  return user === null ? http : http.with({ auth: `${user}:pw` });
}

/** A session that keeps the events and pages that arrive between its replies. */
export class RawSession {
  readonly client: Client;
  readonly unrequested: Frame[] = [];

  private constructor(client: Client) {
    this.client = client;
  }

  /** Null does not authenticate. */
  static async open(run: TestRun, user: string | null): Promise<RawSession> {
    const client = await run.client();
    onTestFinished(() => client.destroy());
    if (user !== null) await client.auth('digest', `${user}:pw`);
    return new RawSession(client);
  }

  /** Null if the server closes the connection without a reply. */
  async call(opcode: number, body?: (writer: Writer) => void): Promise<Frame | null> {
    this.client.send(request(XID, opcode, body));
    for (;;) {
      const frame = await this.client.reply();
      if (frame === null || frame.xid === XID) return frame;
      this.unrequested.push(frame);
    }
  }

  async write(write: Write): Promise<number | undefined> {
    return (await this.call(write.opcode, (writer) => writer.raw(encodeWrite(write))))?.err;
  }

  create(path: string, data = '', flags = 0): Promise<number | undefined> {
    return this.write({ opcode: Op.create, path, data, flags });
  }

  setPolicy(policy: PolicyDocument | null): Promise<number | undefined> {
    return this.write({ opcode: Op.setPolicy, policy });
  }

  /** Returns whether the connection is open. By then it has received every earlier event. */
  async settle(): Promise<boolean> {
    // Pages are sent at the end of a turn, so they may follow the first reply.
    await this.call(Op.whoAmI);
    return (await this.call(Op.whoAmI)) !== null;
  }

  /** All bytes of the events and pages so far. */
  get unrequestedText(): string {
    return this.unrequested.map(({ body }) => Buffer.from(body).toString('latin1')).join('\n');
  }
}
