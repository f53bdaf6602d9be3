/** With bounded live data, no table of a server grows with work. */
import { assert } from '../../common/base/assert.ts';
import { type Census, growingTables } from '../../common/base/census.test-helper.ts';
import { SimProcess } from '../../common/io/memory/process.ts';
import { CreateMode, Err, Op, Perm } from '../../common/protocol/constants.ts';
import { ARCHIVE_URL } from '../archive/archive-testbed.test-helper.ts';
import { Bucket } from '../archive/bucket.ts';
import { SMALL_TUNING } from '../archive/tuning.ts';
import { serverCensusOf } from '../checkers/tables.ts';
import { SimCluster } from '../cluster.ts';
import { CLIENT_PORT, SUPER_AUTH } from '../config.ts';
import { plainClient } from '../plain-client.ts';
import type { SimServer } from '../server.ts';
import { changePolicies } from '../tenant-workload.ts';
import { PLATFORM, realClient } from '../testbed.test-helper.ts';
import { Testbed } from '../testbed.ts';
import { act, STEP_NAMES } from '../workload.ts';
import { createRequest, WorkloadClient } from '../workload-client.ts';

const ROUNDS = 16;
const ROUND_SECONDS = 2;
const VISITORS_PER_ROUND = 4;
const LOCKS_PER_MULTI = 8;
const SIZES = [0, 100, 3_000, 33_000];
const SLACK = { entries: 16, bytes: 4_096 };

const LINES = [
  'tickTime=200',
  'minSessionTimeout=400',
  'maxSessionTimeout=4000',
  'snapSizeLimitInKb=32',
  'quoll.historyBytes=65536',
  ARCHIVE_URL,
  'quoll.archive.retention=20s',
];

/** Three voters and two dynamic observers. One of each kind restarts, and is not measured. */
class LongUse extends Testbed {
  readonly cluster: SimCluster;
  /** The visitors that came, and those whose work succeeded. */
  visitors = 0;
  served = 0;

  constructor(seed: number) {
    super(PLATFORM, { seed });
    const bucket = new Bucket(this.world);
    this.cluster = new SimCluster(this, {
      lines: LINES,
      joined: 2,
      gossip: true,
      setup: {
        messageSizes: { retainBytes: 100_000, chunkBytes: 20_000 },
        archiveTuning: SMALL_TUNING,
        bucketOf: () => bucket,
      },
    });
    this.cluster.start();
  }

  protected override note(): void {}

  get measured(): SimServer[] {
    const { servers, joined } = this.cluster;
    return [...servers.slice(0, 2), ...joined.slice(0, 1)];
  }

  /** Clients that stay, and take every step of the general simulation. */
  addResidents(): void {
    const never = (): boolean => false;
    for (const name of ['c1', 'c2']) void act(this.client(name).actor, STEP_NAMES, 80, never);
    void changePolicies(this.client('tenants', SUPER_AUTH).actor, [], never);
  }

  async round(number: number): Promise<void> {
    const endUs = this.world.nowUs + ROUND_SECONDS * 1_000_000;
    const visits = Array.from({ length: VISITORS_PER_ROUND }, () => this.visit());
    await this.within(ROUND_SECONDS, Promise.all([...visits, this.follow()]));
    await this.disturb(number);
    await this.world.run(Math.max(endUs - this.world.nowUs, 1_000_000));
  }

  /** No address, identity, session, path or ACL of a visitor is ever used again. */
  private async visit(): Promise<void> {
    const name = `v${++this.visitors}`;
    const { actor, process } = this.client(name, `${name}:secret`);
    const { client, prng } = actor;
    const path = `/${name}`;
    const acl = [{ perms: Perm.all, id: { scheme: 'auth', id: '' } }];
    await actor.exists(`${path}-missing`, true);
    await actor.addWatch(path, prng.below(2));
    await client.call(Op.create2, { ...createRequest(path, '', CreateMode.ephemeral), acl });
    await Promise.all([actor.get(path, true), actor.children(path, true)]);
    const lock = [
      { type: Op.create2, request: createRequest(`${path}-lock`, 'x'.repeat(500), 0) },
      { type: Op.delete, request: { path: `${path}-lock`, version: -1 } },
    ] as const;
    for (const bytes of SIZES) {
      await actor.set(path, 'x'.repeat(bytes + prng.below(8)));
      await actor.multi(Array.from({ length: LOCKS_PER_MULTI }, () => lock).flat());
    }
    const { outcome, err } = await actor.get(path);
    if (outcome === 'answered' && err === Err.ok) this.served++;
    if (prng.chance(0.5)) await client.leave();
    process.kill();
  }

  /** The real client subscribes to the changes below a new path, and leaves. */
  private async follow(): Promise<void> {
    const name = `f${++this.visitors}`;
    const { name: host } = this.world.prng.pick(this.measured);
    const client = realClient(this.addProcess(name), `${host}:${CLIENT_PORT}`, {});
    try {
      await client.create(`/${name}`, '', { mode: 'ephemeral' });
      for await (const _ of client.changes(`/${name}`, { initial: true })) break;
      this.served++;
    } catch {
      // A fault has interrupted it, so it does not count as served.
    }
    await client.close().catch(() => {});
  }

  private async disturb(round: number): Promise<void> {
    const { cluster, network } = this;
    const third = cluster.servers[2] as SimServer;
    const kind = round % 4;
    if (kind === 0) cluster.leader?.status?.clients?.controls.transferLeadership(null);
    else if (kind === 1) third.crashAndRestart();
    else if (kind === 2) {
      const observer = cluster.joined[1] as SimServer;
      observer.wipe();
      cluster.startLater(observer, 0);
    } else {
      network.links.split(['s1'], ['s2', 's3']);
      await this.wait(1.5);
      network.links.heal();
    }
  }

  private client(name: string, auth: string | null = null) {
    const process = new SimProcess(this.world, name);
    const options = { servers: this.cluster.peers, timeoutMs: 2_000, auth };
    const client = plainClient(process, this.network, options);
    return { actor: new WorkloadClient(client, this.world.prng.fork()), process };
  }
}

/** Throws if a table grows. */
export async function runLongUse(seed: number): Promise<void> {
  const site = new LongUse(seed);
  const { cluster, measured } = site;
  await site.until(() => cluster.everyone.every(({ status }) => status?.serving()));
  site.addResidents();
  const samples = measured.map((): Census[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    await site.round(round);
    for (const [i, { running }] of measured.entries())
      samples[i]?.push(serverCensusOf(running ?? {}));
  }
  const failures = cluster.failures.map(({ server, error }) => `${server.name} ended: ${error}`);
  const growing = measured.flatMap(({ name }, i) =>
    growingTables(samples[i] ?? [], SLACK).map((table) => `census: on ${name}, ${table}`),
  );
  assert(site.served > site.visitors / 2, `only ${site.served} visitors were served`);
  const breaches = [...failures, ...cluster.decided.breaches, ...growing];
  assert(breaches.length === 0, breaches.join('\n'));
}
