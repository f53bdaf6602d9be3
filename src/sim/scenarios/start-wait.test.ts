import { describe, expect, it } from 'vitest';
import type { SimServer } from '../server.ts';
import { SlowEnsemble } from './slow.test-helper.ts';

/** Five voters that allow read-only mode. The machine of one follower has fallen silent. */
async function withSilentVoter(lines: readonly string[] = []) {
  const ensemble = new SlowEnsemble(1, ['readonlymode.enabled=true', ...lines], 0, 5);
  const { cluster, network, names, world } = ensemble;
  await world.run(30e6, () => cluster.servers.every((one) => one.isServing));
  await ensemble.pass(1_000);
  const leader = cluster.leader as SimServer;
  const [silent, server, ...followers] = cluster.servers.filter((one) => one !== leader);
  network.links.split([silent.name], names);
  /** Starts the server again, and returns its reasons in order, until it accepts sessions. */
  const restart = async (): Promise<string[]> => {
    const codes = new Set<string>();
    server.kill();
    server.start();
    await ensemble.pass(1_000);
    await world.run(20e6, () => {
      const service = server.status?.service();
      for (const { code } of service?.reasons ?? []) codes.add(code);
      return service?.acceptsSessions === true;
    });
    return [...codes];
  };
  return { ensemble, leader, server, followers, restart };
}

describe('a server that waits for a silent voter at its start', () => {
  it('does not report or serve as if it had no leader while it hears one', async () => {
    const { ensemble, restart } = await withSilentVoter();
    expect(await restart()).toEqual(['catching-up']);
    expect(ensemble.elections).toBe(1);
  });

  it('does so too if it reaches only the leader', async () => {
    const { ensemble, server, followers, restart } = await withSilentVoter();
    const names = followers.map(({ name }) => name);
    ensemble.network.links.split([server.name], names);
    expect(await restart()).toEqual(['catching-up']);
  });

  it('diagnoses no missing leader during a long wait', async () => {
    const { leader, followers, restart } = await withSilentVoter(['quoll.electionTimeoutMs=12000']);
    for (const other of [leader, ...followers]) other.crashAndRestart();
    expect((await restart()).filter((code) => code !== 'catching-up')).toEqual(['no-leader']);
  });

  it('does not turn read-only while a quorum waits with it', async () => {
    const { leader, followers, restart } = await withSilentVoter();
    for (const other of [leader, ...followers]) other.crashAndRestart();
    expect(await restart()).not.toContain('read-only');
  });

  it('turns read-only without a quorum, and stops that when it hears a leader', async () => {
    const { ensemble, leader, server, followers } = await withSilentVoter();
    const { links } = ensemble.network;
    const codes = () => server.status?.service().reasons.map(({ code }) => code);
    server.kill();
    links.split([server.name], ensemble.names);
    server.start();
    await ensemble.pass(2_500);
    expect(codes()).toEqual(['read-only']);
    const others = [leader, ...followers].map(({ name }) => name);
    links.change([server.name], others, { isCut: false });
    links.change(others, [server.name], { isCut: false });
    await ensemble.pass(2_000);
    expect(codes()).toEqual(['catching-up']);
  });
});
