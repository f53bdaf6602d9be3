import { RawSession } from '../../client/raw.ts';
import { Op, Perm } from '../../common/protocol/constants.ts';
import { encodePolicy } from '../../common/protocol/policy.ts';
import { SUPER_AUTH, serverLine, simulatedConfig } from '../config.ts';
import { Commands } from '../verdicts/commands.test-helper.ts';
import { Deployment } from '../verdicts/deployment.test-helper.ts';

export const THREE: readonly number[] = [1, 2, 3];
export const FIVE: readonly number[] = [1, 2, 3, 4, 5];
export const INSECURE = 'gossip.insecure=true';
export const JOIN: readonly string[] = ['gossip.join=s1:2888,s2:2888,s3:2888', 'gossip.port=3888'];

const ONE_HOST = [{ scheme: 'ip', id: '192.0.2.1', perms: Perm.all }];

export function linesOf(ids: readonly number[]): string[] {
  return ids.map((id) => `server.${id}=${serverLine(id, 'participant')}`);
}

/** Three voters that gossip, beyond loopback and by default without credentials. */
export class KeylessEnsemble extends Deployment {
  readonly commands: Commands = new Commands(this);

  static async formed(lines: readonly string[] = []): Promise<KeylessEnsemble> {
    const site = new KeylessEnsemble(1, { voters: 3, observers: 0, lines: [] }, null);
    for (const id of THREE) site.startWith(id, [...lines, ...linesOf(THREE)]);
    await site.until(() => site.serving().length === 3);
    return site;
  }

  /** Saves the file of a server, which goes on running. */
  save(id: number, lines: readonly string[]): void {
    this.files.set(id, lines);
    this.server(id).config = simulatedConfig(lines, id);
  }

  startWith(id: number, lines: readonly string[]): void {
    this.save(id, lines);
    this.restart(id);
  }

  /** Restarts the servers one at a time, and each only when the previous one serves again. */
  async roll(ids: readonly number[], lines: readonly string[]): Promise<void> {
    for (const id of ids) {
      this.startWith(id, lines);
      await this.wait(1);
      await this.until(() => this.serving().includes(id));
    }
  }

  /** Creates a znode that only another host may read, with this name and value. */
  async protect(secret: string): Promise<void> {
    const client = this.client(1);
    await this.settle(client.create(`/${secret}`, secret, { acl: ONE_HOST }));
    await this.settle(client.close());
  }

  async setPolicy(): Promise<void> {
    const client = this.client(1);
    await this.settle(client.addAuth('digest', SUPER_AUTH));
    const raw = new RawSession(client);
    const policy = encodePolicy({ tenants: [], paths: { '/data': { access: {} } } });
    await this.settle(raw.send(raw.newCall(Op.setPolicy, { policy, version: -1 })));
    await this.settle(client.close());
  }

  hasOnDisk(id: number, text: string): boolean {
    const { disk } = this.server(id);
    return disk.paths().some((path) => Buffer.from(disk.contentOf(path)).includes(text));
  }
}
